package access

import (
	"encoding/base64"
	"testing"

	"eucad/api/service/servicetest"
)

func TestUnknownMembersAreRefused(t *testing.T) {
	t.Parallel()
	c := servicetest.New(t).Root
	for _, action := range []string{"kms:ListKeys", "ssm:DescribeParameters", "ssm:ListCommands", "ce:GetCostAndUsage",
		"servicequotas:ListServices", "secretsmanager:ListSecrets", "ec2-instance-connect:SendSSHPublicKey"} {
		c.JSON(action, `{"Newer": 1}`).Fails("SerializationException", "Newer")
	}
	c.REST("ebs", "POST", "/snapshots", `{"VolumeSize": 1, "Tags": [{"Key": "k", "Value": "v", "Newer": 1}]}`).
		Fails("ValidationException", "Newer")
}

// Without its constraints, a grant would allow more than its author meant.
func TestGrantWithMisspeltConstraints(t *testing.T) {
	t.Parallel()
	c := servicetest.New(t).Root
	key := `{"KeyId": "` + c.JSON("kms:CreateKey", "{}").OK().Field("KeyId") + `"`
	grant := key + `, "GranteePrincipal": "arn:aws:iam::` + c.Account + `:root", "Operations": ["Decrypt"], `
	for member, rest := range map[string]string{
		"Constraint":             `"Constraint": {"EncryptionContextEquals": {"a": "b"}}}`,
		"EncryptionContextEqual": `"Constraints": {"EncryptionContextEqual": {"a": "b"}}}`,
	} {
		c.JSON("kms:CreateGrant", grant+rest).Fails("SerializationException", member)
	}
	c.JSON("kms:ListGrants", key+"}").OK(`"Grants":[]`)
	c.JSON("kms:CreateGrant", grant+`"Constraints": {"EncryptionContextEquals": {"a": "b"}}}`).OK()
}

func TestMembersThatNarrowAnAnswer(t *testing.T) {
	t.Parallel()
	c := servicetest.New(t).Root
	const quota = `{"ServiceCode": "ec2", "QuotaCode": "L-1216C47A", "ContextId": `
	c.JSON("servicequotas:GetServiceQuota", quota+`"*"}`).OK()
	c.JSON("servicequotas:GetServiceQuota", quota+`"i-1"}`).Fails("IllegalArgumentException", "ContextId")
	cost := `{"TimePeriod": {"Start": "2026-01-01", "End": "2026-01-02"}, "Granularity": "DAILY",
		"Metrics": ["UsageQuantity"], "BillingViewArn": "arn:aws:billing::` + c.Account + `:billingview/`
	c.JSON("ce:GetCostAndUsage", cost+`primary"}`).OK()
	c.JSON("ce:GetCostAndUsage", cost+`custom-1"}`).Fails("ResourceNotFoundException", "primary")
}

func TestUnsignedPageTokensAreRefused(t *testing.T) {
	t.Parallel()
	c := servicetest.New(t).Root
	do(c, "ListUsers Marker="+base64.RawURLEncoding.EncodeToString([]byte("from:b"))).Fails("ValidationError", "token")
	c.JSON("servicequotas:ListServices", `{"NextToken": "ebs"}`).Fails("InvalidPaginationTokenException")
	c.JSON("servicequotas:ListServiceQuotas", `{"ServiceCode": "ec2", "NextToken": "L-1216C47A"}`).
		Fails("InvalidPaginationTokenException")
}

package access

import (
	"strings"
	"testing"

	"eucad/api/service/servicetest"
)

func TestValidationErrorsQuoteNoSecret(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	const role = "sts:AssumeRole RoleArn arn:aws:iam::123456789012:role/r RoleSessionName job "
	for _, request := range []string{
		"iam:DeleteAccessKey AccessKeyId", "sts:GetAccessKeyInfo AccessKeyId", role + "ExternalId", role + "TokenCode",
		"iam:EnableMFADevice UserName u SerialNumber 123456789 AuthenticationCode1 123456 AuthenticationCode2",
		"iam:UploadServerCertificate ServerCertificateName c PrivateKey k CertificateBody b CertificateChain",
		"iam:CreateLoginProfile UserName u Password",
	} {
		words := strings.Fields(request + " hunter2€")
		if r := s.Root.Query(words[0], words[1:]...).Fails("ValidationError"); strings.Contains(r.Body, "hunter2") {
			t.Errorf("%s: %s", request, r.Body)
		}
	}
}

func TestRulesBeyondTheModel(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	long := strings.Repeat("x", 60)
	for code, requests := range map[string][]string{
		"": {"iam:UpdateAccountPasswordPolicy MaxPasswordAge 0 PasswordReusePrevention 0",
			"iam:ListPolicies Scope Local PathPrefix /a"},
		"ValidationError": {
			"iam:GetPolicy PolicyArn " + long, "sts:AssumeRole RoleSessionName job RoleArn " + long,
			"iam:UpdateAccessKey Status Expired AccessKeyId " + s.Root.KeyID,
			"iam:CreateVirtualMFADevice VirtualMFADeviceName " + strings.Repeat(long, 4),
			"iam:CreateVirtualMFADevice VirtualMFADeviceName d Path /!/",
			"iam:CreateServiceLinkedRole AWSServiceName autoscaling.amazonaws.com CustomSuffix " + long,
		},
		"UnsupportedOperation": {"iam:SimulatePrincipalPolicy ActionNames.member.1 s3:GetObject " +
			"PolicyExclusionList.member.1.PolicyType inline PolicySourceArn " + long},
	} {
		for _, request := range requests {
			words := strings.Fields(request)
			s.Root.Query(words[0], words[1:]...).Fails(code)
		}
	}
}

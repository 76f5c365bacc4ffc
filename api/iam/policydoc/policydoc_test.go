package policydoc

import (
	"fmt"
	"strings"
	"testing"

	"eucad/api/policy"
)

// document puts a statement on line 3, after a valid one.
func document(first, statement string) string {
	return "{\"Version\": \"2012-10-17\", \"Statement\": [\n{\"Effect\": \"Allow\", " + first +
		"},\n{\"Effect\": \"Allow\", " + statement + "}]}"
}

func expect(t *testing.T, parse func(string) (*policy.Policy, error), text, want string) {
	t.Helper()
	_, err := parse(text)
	if want == "" && err != nil || want != "" &&
		(err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "line 3")) {
		t.Errorf("%s\nerror = %v, want %q", text, err, want)
	}
}

func TestSizeCountsExcessivePadding(t *testing.T) {
	if indented, padded := Size("{\n    }"), Size("{"+strings.Repeat(" ", 7998)+"}"); indented != 2 || padded != 1000 {
		t.Errorf("sizes = %d and %d, want 2 and 1000", indented, padded)
	}
}

const anything = `"Action": "*", "Resource": "*"`

func TestIdentity(t *testing.T) {
	for statement, want := range map[string]string{
		`"NotAction": "iam:*", "NotResource": "arn:aws:s3:::b"`:             "",
		anything + `, "Principal": "*"`:                                     "should not specify a principal",
		`"Action": ["s3:ListObjects", "s3:ListBucket"], "Resource": "*"`:    "",
		`"NotAction": ["s3:ListObjects", "s3:ListBucket"], "Resource": "*"`: "matches no action",
		`"Action": "*"`:                     "must contain resources",
		`"Action": "*", "Resource": []`:     "must contain resources",
		`"Action": [], "Resource": "*"`:     "Missing required field Action",
		`"NotAction": "*", "Resource": "*"`: "can never apply",
		`"Action": "*", "NotResource": "*"`: "can never apply",
		anything + `, "Sid": "€"`:           "U+00FF",
	} {
		expect(t, Identity, document(anything, statement), want)
	}
	for action, want := range map[string]string{
		"EC2:runinstances": "", "ec2:Describe*": "", "s3:*Object": "", "s3:?etObject": "", "*:*": "",
		"ec2:CreateTransitGateway": "", "dynamodb:Anything": "", "execute-api:Invoke": "",
		"ec2:RunInstance": "matches no action", "ec2:Descibe*": "matches no action",
		"RunInstances": "a service and a name", "ec2:": "a service and a name", "ec*:Run*": "a service and a name",
		"ec2: RunInstances": "a service and a name",
	} {
		expect(t, Identity, document(anything, `"Resource": "*", "Action": "`+action+`"`), want)
	}
	for resource, want := range map[string]string{
		"arn:aws:s3:::b/${aws:username}/*": "", "arn:*:ec2:*:*:instance/*": "", "arn:aws:logs:*": "",
		"arn:aws:iam::${aws:PrincipalAccount}:user/*": "", "arn:aws:iam::aws:policy/*": "",
		"arn:aws:iam:*:*:role/a":                          "",
		"arn:aws:s3:us-east-1:111122223333:accesspoint/a": "", "arn:aws:apigateway:us-east-1::/restapis": "",
		"bucket": "ARN format", "bucket/*": "ARN format", "arn:aws:s3::bucket": "ARN format", "": "ARN format",
		"arn:aws-cn:s3:::b": "partition", "arn:aws:s3:::": "no resource", "arn:aws:ec2:*:123:instance/*": "12 digits",
		"arn:aws:s3:us-east-1::b": "region", "arn:aws:iam:us-east-1:111122223333:role/a": "region",
	} {
		expect(t, Identity, document(anything, `"Action": "*", "Resource": "`+resource+`"`), want)
	}
}

const trustEC2 = `"Action": "sts:AssumeRole", "Principal": {"Service": "ec2.amazonaws.com"}`

func TestTrust(t *testing.T) {
	const assume = `"Action": "sts:AssumeRole", `
	for statement, want := range map[string]string{
		assume + `"Principal": {"AWS": ["*", "111122223333", "arn:aws:iam::111122223333:role/a/b"]}`: "",
		assume + `"Principal": {"AWS": "arn:aws:sts::111122223333:assumed-role/a/b"}`:                "",
		assume + `"Principal": {"Federated": "arn:aws:iam::111122223333:oidc-provider/a.test/id"}`:   "",
		assume + `"Principal": {"AWS": "arn:aws:iam::111122223333:group/a"}`:                         "Invalid",

		assume + `"Principal": {"AWS": "alice"}`:               "Invalid principal",
		assume + `"Principal": {"Federated": "*"}`:             "Invalid principal",
		assume + `"Principal": {"CanonicalUser": "a"}`:         "Invalid principal",
		assume + `"NotPrincipal": {"AWS": "*"}`:                "prohibited field NotPrincipal",
		trustEC2 + `, "Resource": "*"`:                         "prohibited field Resource",
		`"Action": "sts:AssumeRole"`:                           "Missing required field Principal",
		`"Action": "s3:*", "Principal": {"AWS": "*"}`:          "only specify STS actions",
		`"Action": "sts:AsumeRole", "Principal": {"AWS": "*"}`: "matches no action",
		assume + `"Principal": "*"`:                            "a type of principal",
		trustEC2 + `, "Sid": "a b"`:                            "alpha-numeric",
	} {
		expect(t, Trust, document(trustEC2, statement), want)
	}
}

func TestSharedProviders(t *testing.T) {
	const github, refused = "token.actions.githubusercontent.com", "not scoped to all"
	for _, tt := range []struct{ provider, operator, claim, values, want string }{
		{github, "StringEquals", "aud", `"sts.amazonaws.com"`, refused},
		{github, "StringLike", "sub", `"*"`, refused},
		{github, "StringLike", "sub", `["repo:a/b:*", "?*"]`, refused},
		{github, "StringNotEquals", "sub", `"repo:a/b"`, refused},
		{github, "StringLike", "sub", `"repo:a/*"`, ""},
		{github, "ForAnyValue:StringEquals", "job_workflow_ref", `"a/b"`, ""},
		{github + "/enterprise", "StringEquals", "aud", `"a"`, ""},
		{"gitlab.com", "StringEquals", "aud", `"a"`, refused},
		{"api.pulumi.com/oidc", "StringEquals", "sub", `"a"`, refused},
		{"api.pulumi.com/oidc", "StringEquals", "aud", `"a"`, ""},
	} {
		expect(t, Trust, document(trustEC2, fmt.Sprintf(`"Action": "sts:AssumeRole*", "Condition": {%q: {"%s:%s": %s}},
			"Principal": {"Federated": "arn:aws:iam::111122223333:oidc-provider/%[2]s"}`,
			tt.operator, tt.provider, tt.claim, tt.values)), tt.want)
	}
}

func FuzzParse(f *testing.F) {
	f.Add(document(anything, `"Action": "ec2:Describe?*", "Resource": "arn:aws:s3:::b/${aws:username}/*"`))
	f.Add(document(trustEC2, trustEC2))
	f.Fuzz(func(t *testing.T, text string) {
		_, identityErr := Identity(text)
		_, trustErr := Trust(text)
		if identityErr == nil && trustErr == nil {
			t.Errorf("%q is both an identity policy and a trust policy", text)
		}
	})
}

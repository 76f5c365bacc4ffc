package storage

import (
	"fmt"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
	"eucad/store/cloud"
)

const allowAll = `"Effect": "Allow", "Action": "secretsmanager:*", "Resource": "*"`

func TestIdentityPolicies(t *testing.T) {
	s := newSecretsSite(t)
	create(s.Root, "app", "Tags", tag("team", "blue")).OK()
	create(s.Root, "other", "SecretString", "hidden").OK()
	secretsPut(s.Root, "app", 2).OK()
	user := func(name, rest string) *servicetest.Client {
		return s.Root.AddUser(name, servicetest.Policy(`"Effect": "Allow", `+rest,
			`"Effect": "Allow", "Action": "secretsmanager:BatchGetSecretValue", "Resource": "*"`))
	}
	named := user("named", `"Action": ["secretsmanager:Get*", "secretsmanager:Create*"],
		"Resource": "arn:aws:secretsmanager:*:*:secret:app*-??????"`)
	secretsGet(named, "app").OK("value-2")
	secretsGet(named, "app2").Fails(secretsNotFound)
	secretsGet(named, "other").Fails(secretsDenied, "resource: other because")
	secretsGet(named, "none").Fails(secretsDenied, "resource: none because")
	create(named, "app2", "Tags", tag("a", "b")).Fails(secretsDenied, "TagResource")
	create(named, "app2").OK()
	r := secretsCall(named, "BatchGetSecretValue", "", "SecretIdList", []string{"app", "app3", "other"})
	if r.OK("value-2", secretsNotFound, secretsDenied); strings.Contains(r.Body, "hidden") {
		t.Errorf("a batch has a value that is denied: %s", r.Body)
	}
	secretsCall(named, "BatchGetSecretValue", "", "Filters", filter("name", "a")).Fails(secretsDenied, "ListSecrets")
	secretsCall(s.Root, "BatchGetSecretValue", "", "Filters", filter("name", "a"), "MaxResults", 1).
		OK("value-2", "NextToken")
	secretsCall(s.Root, "BatchGetSecretValue", "").Fails(invalidParameter)

	tagged := user("tagged", `"Action": "*", "Resource": "*", "Condition": {"StringEquals":
		{"secretsmanager:ResourceTag/team": "blue", "secretsmanager:VersionStage": "AWSCURRENT"}}`)
	secretsGet(tagged, "app").OK("value-2")
	secretsGet(tagged, "app", "VersionId", version(1)).Fails(secretsDenied)
	secretsGet(tagged, "other").Fails(secretsDenied)
}

func TestResourcePolicies(t *testing.T) {
	s := newSecretsSite(t)
	arn := create(s.Root, "a").OK().Field("ARN")
	to := func(principal string) string { return allowAll + `, "Principal": {"AWS": "` + principal + `"}` }
	set := func(statement string) *servicetest.Response {
		return secretsCall(s.Root, "PutResourcePolicy", "a", "ResourcePolicy", servicetest.Policy(statement),
			"BlockPublicPolicy", true)
	}
	annARN, lockout := "arn:aws:iam::"+s.Root.Account+":user/ann", strings.Replace(to("*"), "Allow", "Deny", 1)
	for _, bad := range []string{"{", allowAll, to("ann"), to(annARN)} {
		set(bad).Fails("MalformedPolicyDocumentException")
	}
	set(to("*")).Fails("PublicPolicyException")
	ann := s.Root.AddUser("ann")
	for statement, want := range map[string]string{to("*"): "BROAD", lockout: "LOCKOUT", to(annARN): `Passed":true`} {
		secretsCall(s.Root, "ValidateResourcePolicy", "a", "ResourcePolicy", servicetest.Policy(statement)).OK(want)
	}
	secretsGet(ann, "a").Fails(secretsDenied)
	set(to(annARN)).OK()
	secretsGet(ann, "a").OK("value-1")
	s.Root.Query("iam:UpdateUser", "UserName", "ann", "NewUserName", "anna").OK()
	secretsCall(s.Root, "GetResourcePolicy", "a").OK("user/anna")
	secretsGet(s.Root.AddUser("ann"), "a").Fails(secretsDenied)
	set(lockout).OK()
	secretsGet(s.Root, "a").Fails(secretsDenied, "explicit deny")
	secretsCall(s.Root, "DeleteResourcePolicy", "a").OK()
	secretsCall(s.Root, "GetResourcePolicy", "a").OK(arn)

	secretsGet(s.Other, arn).Fails(secretsDenied)
	secretsGet(s.Other, arn+"x").Fails(secretsDenied)
	set(to(s.Other.Account)).OK()
	secretsGet(s.Other, arn).Fails(invalidRequest, "default KMS service key")
	secretsPut(s.Other, arn, 2).Fails(invalidRequest)
	key := s.Root.JSON("kms:CreateKey", `{}`).OK().Field("Arn")
	secretsCall(s.Root, "UpdateSecret", "a", "KmsKeyId", key).OK()
	secretsGet(s.Other, arn).Fails(secretsDenied, "Access to KMS")
	s.Root.JSON("kms:CreateGrant", fmt.Sprintf(`{"KeyId": %q, "GranteePrincipal": "arn:aws:iam::%s:root",
		"Operations": ["Decrypt"], "Constraints": {"EncryptionContextEquals": {"SecretARN": %q, "SecretVersionId": %q}}}`,
		key, s.Other.Account, arn, version(1))).OK()
	secretsGet(s.Other, arn).OK("value-1")
	secretsGet(s.Other.AddUser("bob"), arn).Fails(secretsDenied)
	s.changeAccount(func(a *cloud.Account) { a.Suspended = true })
	secretsGet(s.Other, arn).Fails(secretsDenied, "suspended")
}

func TestKeys(t *testing.T) {
	c := newSecretsSite(t).Root
	key := c.JSON("kms:CreateKey", `{}`).OK().Field("Arn")
	user := c.AddUser("ann", servicetest.Policy(allowAll))
	create(c, "a", "KmsKeyId", "alias/none").Fails("EncryptionFailure")
	create(user, "a", "KmsKeyId", key).Fails(secretsDenied, "Access to KMS")
	create(c, "a", "KmsKeyId", key).OK()
	secretsCall(user, "UpdateSecret", "a", "KmsKeyId", "").OK()
	secretsGet(user, "a").Fails(secretsDenied) // a change of the key is no way around its policy
	secretsCall(c, "ListSecretVersionIds", "a").OK(key)

	create(c, "b", "KmsKeyId", key).OK()
	secretsCall(c, "UpdateSecret", "a", "KmsKeyId", "alias/aws/secretsmanager").OK()
	c.JSON("kms:DisableKey", `{"KeyId": "`+key+`"}`).OK()
	secretsGet(user, "a").OK("value-1")
	secretsGet(c, "b").Fails("DecryptionFailure", "Disabled")
	secretsPut(c, "b", 2).Fails("EncryptionFailure")
}

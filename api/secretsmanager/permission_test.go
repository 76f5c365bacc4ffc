package secretsmanager_test

import (
	"fmt"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
	"eucad/store/cloud"
)

const allowAll = `"Effect": "Allow", "Action": "secretsmanager:*", "Resource": "*"`

func TestIdentityPolicies(t *testing.T) {
	s := newSite(t)
	create(s.Root, "app", "Tags", tag("team", "blue")).OK()
	create(s.Root, "other", "SecretString", "hidden").OK()
	put(s.Root, "app", 2).OK()
	user := func(name, rest string) *servicetest.Client {
		return s.Root.AddUser(name, servicetest.Policy(`"Effect": "Allow", `+rest,
			`"Effect": "Allow", "Action": "secretsmanager:BatchGetSecretValue", "Resource": "*"`))
	}
	named := user("named", `"Action": ["secretsmanager:Get*", "secretsmanager:Create*"],
		"Resource": "arn:aws:secretsmanager:*:*:secret:app*-??????"`)
	get(named, "app").OK("value-2")
	get(named, "app2").Fails(notFound)
	get(named, "other").Fails(denied, "resource: other because")
	get(named, "none").Fails(denied, "resource: none because")
	create(named, "app2", "Tags", tag("a", "b")).Fails(denied, "TagResource")
	create(named, "app2").OK()
	r := call(named, "BatchGetSecretValue", "", "SecretIdList", []string{"app", "app3", "other"})
	if r.OK("value-2", notFound, denied); strings.Contains(r.Body, "hidden") {
		t.Errorf("a batch has a value that is denied: %s", r.Body)
	}
	call(named, "BatchGetSecretValue", "", "Filters", filter("name", "a")).Fails(denied, "ListSecrets")
	call(s.Root, "BatchGetSecretValue", "", "Filters", filter("name", "a"), "MaxResults", 1).OK("value-2", "NextToken")
	call(s.Root, "BatchGetSecretValue", "").Fails(invalidParameter)

	tagged := user("tagged", `"Action": "*", "Resource": "*", "Condition": {"StringEquals":
		{"secretsmanager:ResourceTag/team": "blue", "secretsmanager:VersionStage": "AWSCURRENT"}}`)
	get(tagged, "app").OK("value-2")
	get(tagged, "app", "VersionId", version(1)).Fails(denied)
	get(tagged, "other").Fails(denied)
}

func TestResourcePolicies(t *testing.T) {
	s := newSite(t)
	arn := create(s.Root, "a").OK().Field("ARN")
	to := func(principal string) string { return allowAll + `, "Principal": {"AWS": "` + principal + `"}` }
	set := func(statement string) *servicetest.Response {
		return call(s.Root, "PutResourcePolicy", "a", "ResourcePolicy", servicetest.Policy(statement),
			"BlockPublicPolicy", true)
	}
	annARN, lockout := "arn:aws:iam::"+s.Root.Account+":user/ann", strings.Replace(to("*"), "Allow", "Deny", 1)
	for _, bad := range []string{"{", allowAll, to("ann"), to(annARN)} {
		set(bad).Fails("MalformedPolicyDocumentException")
	}
	set(to("*")).Fails("PublicPolicyException")
	ann := s.Root.AddUser("ann")
	for statement, want := range map[string]string{to("*"): "BROAD", lockout: "LOCKOUT", to(annARN): `Passed":true`} {
		call(s.Root, "ValidateResourcePolicy", "a", "ResourcePolicy", servicetest.Policy(statement)).OK(want)
	}
	get(ann, "a").Fails(denied)
	set(to(annARN)).OK()
	get(ann, "a").OK("value-1")
	s.Root.Query("iam:UpdateUser", "UserName", "ann", "NewUserName", "anna").OK()
	call(s.Root, "GetResourcePolicy", "a").OK("user/anna")
	get(s.Root.AddUser("ann"), "a").Fails(denied)
	set(lockout).OK()
	get(s.Root, "a").Fails(denied, "explicit deny")
	call(s.Root, "DeleteResourcePolicy", "a").OK()
	call(s.Root, "GetResourcePolicy", "a").OK(arn)

	get(s.Other, arn).Fails(denied)
	get(s.Other, arn+"x").Fails(denied)
	set(to(s.Other.Account)).OK()
	get(s.Other, arn).Fails(invalidRequest, "default KMS service key")
	put(s.Other, arn, 2).Fails(invalidRequest)
	key := s.Root.JSON("kms:CreateKey", `{}`).OK().Field("Arn")
	call(s.Root, "UpdateSecret", "a", "KmsKeyId", key).OK()
	get(s.Other, arn).Fails(denied, "Access to KMS")
	s.Root.JSON("kms:CreateGrant", fmt.Sprintf(`{"KeyId": %q, "GranteePrincipal": "arn:aws:iam::%s:root",
		"Operations": ["Decrypt"], "Constraints": {"EncryptionContextEquals": {"SecretARN": %q, "SecretVersionId": %q}}}`,
		key, s.Other.Account, arn, version(1))).OK()
	get(s.Other, arn).OK("value-1")
	get(s.Other.AddUser("bob"), arn).Fails(denied)
	s.changeAccount(func(a *cloud.Account) { a.Suspended = true })
	get(s.Other, arn).Fails(denied, "suspended")
}

func TestKeys(t *testing.T) {
	c := newSite(t).Root
	key := c.JSON("kms:CreateKey", `{}`).OK().Field("Arn")
	user := c.AddUser("ann", servicetest.Policy(allowAll))
	create(c, "a", "KmsKeyId", "alias/none").Fails("EncryptionFailure")
	create(user, "a", "KmsKeyId", key).Fails(denied, "Access to KMS")
	create(c, "a", "KmsKeyId", key).OK()
	call(user, "UpdateSecret", "a", "KmsKeyId", "").OK()
	get(user, "a").Fails(denied) // a change of the key is no way around its policy
	call(c, "ListSecretVersionIds", "a").OK(key)

	create(c, "b", "KmsKeyId", key).OK()
	call(c, "UpdateSecret", "a", "KmsKeyId", "alias/aws/secretsmanager").OK()
	c.JSON("kms:DisableKey", `{"KeyId": "`+key+`"}`).OK()
	get(user, "a").OK("value-1")
	get(c, "b").Fails("DecryptionFailure", "Disabled")
	put(c, "b", 2).Fails("EncryptionFailure")
}

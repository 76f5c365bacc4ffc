package model

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"
)

// A rewind revives revoked policies, so they must grant nothing to other accounts until the operator confirms it.
func TestHoldStopsSharing(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	c.eucad("account", "create", "bob")
	c.bob = c.account("bob")
	grants := a.shareWith(c.bob)
	c.wantGrants(grants, true)
	backup := c.backUpStore()
	for _, g := range grants {
		g.revoke()
	}
	c.wantGrants(grants, false)

	c.wantParts(c.rewind(backup), "are held: admin.")
	c.wantAccess(map[string]*account{"bob": c.bob}, true)
	c.wantGrants(grants, false)
	c.eucad("restore", "--confirm", "--yes")
	c.wantGrants(grants, true)
}

// shareWith gives another account access to a new resource of each service with resource policies in the store, except
// for those of resourceGrants.
func (a *account) shareWith(other *account) []grant {
	c := a.c
	policy := func(action, resource string) string {
		return fmt.Sprintf(`{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": %q, %s
			"Principal": {"AWS": "arn:aws:iam::%s:root"}}]}`, action, resource, other.Account)
	}
	tryJSON := func(service, target, members string, args ...any) bool {
		_, err := other.rest(service, "POST", "/", fmt.Appendf(nil, "{"+members+"}", args...), "X-Amz-Target="+target)
		return c.allowed(err)
	}

	key := a.createSharedKey(other)

	topic := "TopicArn=" + a.arnOf("sns", "shared")
	c.must(a.trySNS("CreateTopic", "Name=shared"))
	c.must(a.trySNS("AddPermission", topic, "Label=other", "AWSAccountId.member.1="+other.Account,
		"ActionName.member.1=Publish", "ActionName.member.2=GetTopicAttributes"))

	var secret struct{ ARN string }
	c.must(json.Unmarshal([]byte(a.secrets("CreateSecret", `"Name": "shared", "SecretString": "text"`)), &secret))
	a.secrets("PutResourcePolicy", fmt.Sprintf(`"SecretId": "shared", "ResourcePolicy": %q`,
		policy("secretsmanager:DescribeSecret", `"Resource": "*",`)))

	bus := a.arnOf("events", "event-bus/default")
	c.must(a.tryJSON(nil, "events:PutPermission",
		`"StatementId": "other", "Action": "events:PutEvents", "Principal": %q`, other.Account))

	role := firstElement(a.iam("CreateRole", "RoleName=shared", "AssumeRolePolicyDocument="+policy("sts:AssumeRole", "")),
		"Arn")
	user := other.addAdministrator("user") // a root user cannot assume a role
	assume := url.Values{"Action": {"AssumeRole"}, "Version": {"2011-06-15"}, "RoleArn": {role},
		"RoleSessionName": {"test"}}

	return []grant{
		{"key policy", key, func() bool {
			return tryJSON("kms", "TrentService.Encrypt", `"KeyId": %q, "Plaintext": "eA=="`, key)
		}, func() {
			own := strings.ReplaceAll(policy("kms:*", `"Resource": "*",`), other.Account, a.Account)
			a.call("kms", "POST", "/", fmt.Appendf(nil, `{"KeyId": %q, "Policy": %q}`, key, own),
				"X-Amz-Target=TrentService.PutKeyPolicy")
		}},
		{"topic policy", topic, func() bool {
			return c.allowed(other.trySNS("Publish", topic, "Message=text")) ||
				c.allowed(other.trySNS("GetTopicAttributes", topic))
		}, func() { c.must(a.trySNS("RemovePermission", topic, "Label=other")) }},
		{"secret policy", secret.ARN, func() bool {
			return tryJSON("secretsmanager", "secretsmanager.DescribeSecret", `"SecretId": %q`, secret.ARN)
		}, func() { a.secrets("DeleteResourcePolicy", `"SecretId": "shared"`) }},
		{"event bus policy", bus, func() bool {
			var out struct{ FailedEntryCount int }
			return c.allowed(other.tryJSON(&out, "events:PutEvents",
				`"Entries": [{"EventBusName": %q, "Source": "test", "DetailType": "test", "Detail": "{}"}]`, bus)) &&
				out.FailedEntryCount == 0
		}, func() { c.must(a.tryJSON(nil, "events:RemovePermission", `"StatementId": "other"`)) }},
		{"trust policy", role, func() bool {
			_, err := user.rest("sts", "POST", "/", []byte(assume.Encode()), "Content-Type=application/x-www-form-urlencoded")
			return c.allowed(err)
		}, func() { a.iam("DeleteRole", "RoleName=shared") }},
	}
}

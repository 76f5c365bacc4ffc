package model

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"eucad/scripts/tier"
	"eucad/store/sql/postgres/pgtest"
)

func TestRewindHoldsAccounts(t *testing.T) { testRewindHoldsAccounts(t, newCloud) }

func TestRewindHoldsAccountsInPostgres(t *testing.T) {
	tier.Require(t, tier.Postgres)
	testRewindHoldsAccounts(t, func(t testing.TB) *cloud { return newCloudIn(t, pgtest.URL(t)) })
}

func newCloudIn(t testing.TB, database string) *cloud {
	c := newCloud(t)
	c.front.args = append(c.front.args, "--database", database)
	return c
}

// rewind leaves the holds in place.
func (c *cloud) rewind(args ...string) string {
	c.t.Helper()
	c.front.stop(syscall.SIGTERM)
	out := c.eucad(append([]string{"restore", "--rewind"}, args...)...)
	c.start(c.front)
	c.awaitLead()
	return out
}

func testRewindHoldsAccounts(t *testing.T, prepare func(testing.TB) *cloud) {
	t.Parallel()
	c := prepare(t).boot()
	c.eucad("account", "create", "idle")
	c.eucad("account", "create", "dave")
	idle, dave := c.account("idle"), c.account("dave")
	dave.secrets("CreateSecret", `"Name": "password", "SecretString": "leaked"`)
	grants := slices.Concat(c.keyGrants(dave), c.userGrants(), c.resourceGrants())
	c.wantGrants(grants, true)
	backup := c.eucad("backup", "--to", c.path("backups"))
	for _, g := range grants {
		g.revoke()
	}
	c.wantGrants(grants, false)
	idle.ec2("DescribeVpcs")

	for range 2 {
		c.wantParts(c.rewind(backup), "are held: admin, carol, dave.")
		c.wantGrants(grants, false)
		c.wantAccess(map[string]*account{"idle": idle, "bob": c.bob}, true)
	}
	c.wantError("account resume admin", "eucad restore --confirm admin")
	c.wantError("restore --confirm", "iam:DetachUserPolicy", "ec2:RevokeSecurityGroupIngress", "DeleteAccount", "--yes")
	if out := c.eucad("restore", "--confirm", "--dry-run", "dave"); strings.Contains(out, "DetachUserPolicy") {
		t.Errorf("the undone calls of dave include another account's:\n%s", out)
	}
	c.eucad("restore", "--confirm", "--yes", "dave")
	c.wantGrants(grants[:1], true)
	c.wantGrants(grants[1:], false)
	c.eucad("restore", "--confirm", "--yes")
	c.wantGrants(grants, true)
	c.wantError("restore --confirm --yes", "No restore awaits")
	c.await("the deleted volume is recreated", func() error { _, err := c.try("check", "--deep"); return err })
}

func TestRewindToATime(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	backup := c.backUpStore()
	put := func(value string) (moment string) {
		a.putSecret("secret", value)
		c.awaitLog()
		time.Sleep(2 * time.Second) // a piece has the time at which it was cut, and an option whole seconds
		return time.Now().Format(time.RFC3339)
	}
	right, wrong := put("right"), put("wrong")
	a.call("s3", "PUT", "/bucket/newer", []byte("stays"))
	c.restoreAndStart("--rewind", right, backup)
	a.wantSecret("secret", "right")
	a.wantObjectData("/bucket/newer", []byte("stays"))

	c.restoreAndStart(backup, "--rewind", wrong) // the abandoned branch
	a.wantSecret("secret", "wrong")
	c.front.stop(syscall.SIGTERM)
	c.wantError("restore --rewind 2020-01-01T00:00:00Z "+backup, "does not reach back")
	c.wantError("restore --rewind yesterday "+backup, "not a past time")
}

func TestBackupWithoutItsLogHoldsAll(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	backup := c.backUpStore()
	c.loseStore()
	c.wantParts(c.eucad("restore", backup), "all are held: admin.")
	c.start(c.front)
	c.wantAccess(map[string]*account{"admin": a}, false)
	c.eucad("restore", "--confirm", "--yes")
	c.wantAccess(map[string]*account{"admin": a}, true)
}

// A grant is an access that can be revoked.
type grant struct {
	name   string
	id     string
	works  func() bool
	revoke func()
}

func (c *cloud) wantGrants(grants []grant, want bool) {
	c.t.Helper()
	for _, g := range grants {
		if got := g.works(); got != want {
			c.t.Errorf("%s (%s): has access = %t, want %t", g.name, g.id, got, want)
		}
	}
}

// keyGrants returns what the operator revokes.
func (c *cloud) keyGrants(leaked *account) []grant {
	c.eucad("account", "create", "carol")
	carol, disabled := c.account("carol"), c.admin.addRootKey()
	image, _ := c.importImage("image", randomDisk(1))
	c.admin.ec2("DisableImageBlockPublicAccess")
	c.admin.ec2("ModifyImageAttribute", "ImageId="+image, "LaunchPermission.Add.1.Group=all")
	carol.launch(image)
	return []grant{
		{"leaked key", leaked.AccessKeyID, func() bool {
			_, err := leaked.rest("secretsmanager", "POST", "/", []byte(`{"SecretId": "password"}`),
				"X-Amz-Target=secretsmanager.GetSecretValue")
			return c.allowed(err)
		}, func() {
			c.eucad("account", "key", "disable", leaked.AccessKeyID)
			c.eucad("account", "key", "delete", "--yes", leaked.AccessKeyID)
		}},
		{"disabled key", disabled.AccessKeyID, disabled.hasAccess, func() {
			c.eucad("account", "key", "disable", disabled.AccessKeyID)
		}},
		{"deleted account", carol.Account, carol.hasAccess,
			func() { c.eucad("account", "delete", "--now", "--yes", "carol") }},
	}
}

// userGrants returns what admin revokes through IAM.
func (c *cloud) userGrants() []grant {
	a := c.admin
	deleted, detached := a.addAdministrator("deleted"), a.addAdministrator("detached")
	denied := a.addAdministrator("denied")
	return []grant{
		{"deleted user", a.userID("deleted"), func() bool {
			return deleted.hasAccess()
		}, func() {
			a.iam("DeleteAccessKey", "UserName=deleted", "AccessKeyId="+deleted.AccessKeyID)
			a.iam("DetachUserPolicy", "UserName=deleted", administratorPolicy)
			a.iam("DeleteUser", "UserName=deleted")
		}},
		{"detached policy", a.userID("detached"), detached.hasAccess, func() {
			a.iam("DetachUserPolicy", "UserName=detached", administratorPolicy)
		}},
		{"newer Deny policy", a.userID("denied"), denied.hasAccess, func() {
			policy := a.iam("CreatePolicy", "PolicyName=deny", `PolicyDocument={"Version": "2012-10-17",
				"Statement": [{"Effect": "Deny", "Action": "*", "Resource": "*"}]}`)
			a.iam("AttachUserPolicy", "UserName=denied", "PolicyArn="+firstElement(policy, "Arn"))
		}},
	}
}

// resourceGrants returns the access that others have to admin's resources.
func (c *cloud) resourceGrants() []grant {
	a := c.admin
	queue := a.queueURL("shared")
	c.must(a.tryJSON(nil, "sqs:CreateQueue", `"QueueName": "shared"`))
	c.must(a.tryJSON(nil, "sqs:AddPermission",
		`"QueueUrl": %q, "Label": "bob", "AWSAccountIds": [%q], "Actions": ["ReceiveMessage"]`, queue, c.bob.Account))

	snapshot := a.putSnapshot(randomDisk(2), false)
	a.awaitSnapshot(snapshot, "completed")
	a.ec2("ModifySnapshotAttribute", "SnapshotId="+snapshot, "CreateVolumePermission.Add.1.Group=all")

	group := a.field("CreateSecurityGroup", "groupId", "GroupName=ssh", "GroupDescription=ssh")
	ssh := []string{"GroupId=" + group, "IpProtocol=tcp", "FromPort=22", "ToPort=22", "CidrIp=0.0.0.0/0"}
	a.ec2("AuthorizeSecurityGroupIngress", ssh...)

	a.topicStream("news")
	findSubscription := func() string {
		list := a.query("sns", "2010-03-31", "ListSubscriptionsByTopic", "TopicArn="+a.arnOf("sns", "news"))
		return firstElement(list, "SubscriptionArn")
	}
	subscription := findSubscription()

	return []grant{
		{"queue policy", a.arnOf("sqs", "shared"), func() bool {
			return c.allowed(c.bob.tryJSON(nil, "sqs:ReceiveMessage", `"QueueUrl": %q`, queue))
		}, func() {
			c.must(a.tryJSON(nil, "sqs:RemovePermission", `"QueueUrl": %q, "Label": "bob"`, queue))
		}},
		{"public snapshot", snapshot, func() bool {
			return len(c.bob.ec2("DescribeSnapshots", "Filter.1.Name=snapshot-id", "Filter.1.Value.1="+snapshot).
				Snapshots) > 0
		}, func() {
			a.ec2("ModifySnapshotAttribute", "SnapshotId="+snapshot, "CreateVolumePermission.Remove.1.Group=all")
		}},
		{"SSH rule", group, func() bool {
			return a.hasAccess() &&
				strings.Contains(fmt.Sprint(a.leaves("DescribeSecurityGroups", "GroupId.1="+group)), "fromPort=22")
		}, func() { a.ec2("RevokeSecurityGroupIngress", ssh...) }},
		{"subscription", subscription, func() bool { return a.hasAccess() && findSubscription() != "" }, func() {
			c.must(a.trySNS("Unsubscribe", "SubscriptionArn="+subscription))
		}},
	}
}

// allowed reports whether a call succeeded. Any error other than a refusal of the caller ends the test.
func (c *cloud) allowed(err error) bool {
	c.t.Helper()
	for _, code := range []string{"AuthFailure", "UnauthorizedOperation", "AccessDenied", "InvalidClientTokenId",
		"AuthorizationError", "Blocked"} {
		if err != nil && strings.Contains(err.Error(), code) {
			return false
		}
	}
	c.must(err)
	return true
}

func (a *account) hasAccess() bool {
	a.c.t.Helper()
	_, err := a.tryEC2("DescribeVpcs")
	return a.c.allowed(err)
}

// addRootKey returns a client with a key that the operator creates.
func (a *account) addRootKey() *account {
	a.c.t.Helper()
	root := *a
	a.c.must(json.Unmarshal([]byte(a.c.eucad("account", "key", "create", "--json", a.Name)), &root.Credentials))
	return &root
}

const administratorPolicy = "PolicyArn=arn:aws:iam::aws:policy/AdministratorAccess"

// addAdministrator returns a new IAM user who may do anything.
func (a *account) addAdministrator(name string) *account {
	a.c.t.Helper()
	a.iam("CreateUser", "UserName="+name)
	a.iam("AttachUserPolicy", "UserName="+name, administratorPolicy)
	user, key := *a, a.iam("CreateAccessKey", "UserName="+name)
	user.AccessKeyID, user.SecretAccessKey = firstElement(key, "AccessKeyId"), firstElement(key, "SecretAccessKey")
	return &user
}

func (a *account) userID(name string) string {
	return firstElement(a.iam("GetUser", "UserName="+name), "UserId")
}

func (a *account) iam(action string, params ...string) []byte {
	a.c.t.Helper()
	return a.query("iam", "2010-05-08", action, params...)
}

// query calls an action of a Query API. Its parameters are NAME=VALUE.
func (a *account) query(service, version, action string, params ...string) []byte {
	a.c.t.Helper()
	form := url.Values{"Action": {action}, "Version": {version}}
	for _, p := range params {
		name, value, _ := strings.Cut(p, "=")
		form.Set(name, value)
	}
	return a.call(service, "POST", "/", []byte(form.Encode()), "Content-Type=application/x-www-form-urlencoded")
}

package integration

import (
	"bytes"
	"context"
	"encoding/base64"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"eucad/api/cloudformation/cfntest"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
)

const allowStacks = `"Effect": "Allow", "Action": "cloudformation:*", "Resource": "*"`

func TestStackActsAsItsCaller(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		user := c.Root.AddUser("u", servicetest.Policy(allowStacks, `"Effect": "Allow", "Action": "ssm:*",
			"Resource": "arn:aws:ssm:*:*:parameter/mine*",
			"Condition": {"ForAnyValue:StringEquals": {"aws:CalledVia": "cloudformation.amazonaws.com"}}`))
		c.StackOf(user, "a").Create(valueTemplate("mine", "1"))
		user.JSON("ssm:GetParameter", `{"Name": "mine"}`).Fails("AccessDeniedException")

		s := c.StackOf(user, "b")
		s.Start("CreateStack", valueTemplate("other", "1")).OK()
		s.Expect("ROLLBACK_COMPLETE", "user/u is not authorized")
		expectValue(c, "other", "")

		c.Root.JSON("ssm:PutParameter", `{"Name": "private", "Type": "String", "Value": "x"}`).OK()
		s = c.StackOf(user, "c")
		s.Start("CreateStack", valueTemplate("mine2", "'{{resolve:ssm:private}}'")).Fails("AccessDenied")
		s.Call("CreateStack", "--TemplateURL="+c.Upload(valueTemplate("mine2", "1"))).Fails("ValidationError", "S3 error")
		topic := "arn:aws:sns:test-1:" + user.Account + ":t"
		s.Start("CreateStack", valueTemplate("mine2", "1"), "--NotificationARNs.member.1="+topic).
			Fails("AccessDenied", "sns:Publish")

		s.Start("CreateStack", valueTemplate("mine2", "1", waitsAfterValue)).OK()
		awaitResource(s, "Gate", "CREATE_IN_PROGRESS")
		c.Root.Query("iam:DeleteAccessKey", "UserName", "u", "AccessKeyId", user.KeyID).OK()
		c.Root.Query("iam:DeleteUserPolicy", "UserName", "u", "PolicyName", "policy1").OK()
		c.Root.Query("iam:DeleteUser", "UserName", "u").OK()
		s.Caller = c.Root
		s.Call("SignalResource", "--LogicalResourceId=Gate", "--UniqueId=i", "--Status=FAILURE").OK()
		s.Expect("ROLLBACK_FAILED", "deleted or revoked")
		s.Delete()
		expectValue(c, "mine2", "")
	})
}

func TestServiceRole(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		role := func(name, trusted string) string {
			arn := c.Root.Query("iam:CreateRole", "RoleName", name, "AssumeRolePolicyDocument", servicetest.Policy(
				`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "`+trusted+`.amazonaws.com"}`)).
				Field("Arn")
			c.Root.Query("iam:PutRolePolicy", "RoleName", name, "PolicyName", "p", "PolicyDocument",
				servicetest.Policy(`"Effect": "Allow", "Action": "ssm:*", "Resource": "*"`)).OK()
			return "--RoleARN=" + arn
		}
		good, untrusting := role("good", "cloudformation"), role("untrusting", "ec2")
		plain := c.Root.AddUser("plain", servicetest.Policy(allowStacks))
		passing := c.Root.AddUser("passing", servicetest.Policy(allowStacks,
			`"Effect": "Allow", "Action": "iam:PassRole", "Resource": "*"`))
		c.StackOf(plain, "s").Start("CreateStack", valueTemplate("p", "1"), good).Fails("AccessDenied", "iam:PassRole")
		c.StackOf(passing, "s").Start("CreateStack", valueTemplate("p", "1"), untrusting).
			Fails("ValidationError", "cannot be assumed")
		c.StackOf(passing, "s").Create(valueTemplate("p", "1"), good)
		expectValue(c, "p", "1")

		s := c.Stack("s") // the role also limits the root user
		s.Start("UpdateStack", valueTemplate("p", "1", "\n  Queue: {Type: AWS::SQS::Queue}")).OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE", "assumed-role/good")
	})
}

func changeAccount(c *cfntest.Cloud, change func(*cloud.Account)) {
	c.Must(c.Write(c.T.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, c.Root.Account)
		if change(&a); err != nil {
			return err
		}
		return store.Accounts.Put(ctx, tx, a)
	}))
}

func TestQuotas(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		nesting := "Resources: {Child: {Type: 'AWS::CloudFormation::Stack', Properties: {TemplateURL: '" +
			c.Upload(valueTemplate("q", "1")) + "'}}}"
		changeAccount(c, func(a *cloud.Account) { a.Limits.Set = map[string]int64{"stacks": 1, "change-sets": 1} })
		c.Root.Query("cloudformation:DescribeAccountLimits").OK("StackLimit", "<Value>1</Value>")
		first, second := c.Stack("first").Create(valueTemplate("p", "1")), c.Stack("second")
		second.Start("CreateStack", nesting).Fails("LimitExceededException")
		first.Start("CreateChangeSet", valueTemplate("p", "2"), "--ChangeSetName=a").OK()
		first.Start("CreateChangeSet", valueTemplate("p", "3"), "--ChangeSetName=b").Fails("LimitExceededException")

		// A deleted stack and its change sets do not count, but a nested stack does.
		first.Delete()
		second.Start("CreateChangeSet", nesting, "--ChangeSetName=a", "--ChangeSetType=CREATE").OK()
		second.Call("ExecuteChangeSet", "--ChangeSetName=a").OK()
		second.Expect("ROLLBACK_COMPLETE", "LimitExceededException")
		expectValue(c, "q", "")
	})
}

func TestSuspensionPausesAStack(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		suspend := func(suspended bool) { changeAccount(c, func(a *cloud.Account) { a.Suspended = suspended }) }
		s := c.Stack("s")
		s.Start("CreateStack", valueTemplate("p", "1", strings.Replace(waitsAfterValue, "PT1H", "PT10S", 1))).OK()
		awaitResource(s, "Gate", "CREATE_IN_PROGRESS")
		suspend(true)
		time.Sleep(time.Minute)
		c.Must(c.Write(c.T.Context(), func(ctx context.Context, tx store.Tx) error {
			names, err := tx.Column(ctx, `SELECT id FROM ssm_parameter`)
			if len(names) != 1 {
				c.T.Errorf("a suspended account's stack has rolled back: its parameters are %v", names)
			}
			return err
		}))
		suspend(false)
		s.Expect("ROLLBACK_COMPLETE")
	})
}

type lockedBuffer struct {
	sync.Mutex
	bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.Lock()
	defer b.Unlock()
	return b.Buffer.Write(p)
}

func TestSecretsStayHidden(t *testing.T) {
	const hidden, stored = "hidden-b6f1c0", "stored-93e7aa"
	var dir string
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		var seen lockedBuffer
		api := c.API().(*service.Handler)
		api.Log = slog.New(slog.NewTextHandler(&seen, &slog.HandlerOptions{Level: slog.LevelDebug}))
		done := api.Done
		api.Done = func(r *http.Request, req *query.Request, took time.Duration) { // what the audit trail gets
			for _, value := range req.Plain() {
				seen.Write([]byte(value + "\n"))
			}
			seen.Write([]byte(req.Refusal + strings.Join(req.Changed, " ") + "\n"))
			done(r, req, took)
		}
		c.Root.JSON("secretsmanager:CreateSecret", `{"Name": "in", "ClientRequestToken": "`+strings.Repeat("a", 32)+
			`", "SecretString": "{\"k\": \"`+stored+`\"}"}`).OK()
		child := c.Upload(`Parameters: {Plain: {Type: String}}
Resources: {Copy: {Type: 'AWS::SecretsManager::Secret', Properties: {Name: copy, SecretString: !Ref Plain}}}`)
		template := `Parameters: {Password: {Type: String, NoEcho: true}}
Resources:
  Value:
    Type: AWS::SecretsManager::Secret
    Properties:
      Name: out
      SecretString: !Join [" ", [!Ref Password, {"Fn::Base64": !Ref Password}, "{{resolve:secretsmanager:in:SecretString:k}}"]]
  Child: {Type: AWS::CloudFormation::Stack, Properties: {TemplateURL: ` + child + `, Parameters: {Plain: !Ref Password}}}`
		encoded := base64.StdEncoding.EncodeToString([]byte(hidden))
		s := c.Stack("s").Create(template, "Password="+hidden)
		c.Root.JSON("secretsmanager:GetSecretValue", `{"SecretId": "out"}`).OK(hidden + " " + encoded + " " + stored)
		c.Root.JSON("secretsmanager:GetSecretValue", `{"SecretId": "copy"}`).OK(hidden)

		// EC2 quotes these values in its errors, and the audit trail has parameters of this kind.
		for _, value := range []string{"!Ref Password", "'{{resolve:secretsmanager:in:SecretString:k}}'"} {
			s.Start("UpdateStack", template+"\n  Bad: {Type: AWS::EC2::RouteTable, Properties: {VpcId: "+value+"}}",
				"--Parameters.member.1.ParameterKey=Password", "--Parameters.member.1.UsePreviousValue=true").OK()
			s.Expect("UPDATE_ROLLBACK_COMPLETE", "****")
		}
		s.Start("CreateChangeSet", template, "Password=other-value", "--ChangeSetName=c").OK()
		s.Drift()
		shown := s.Call("DescribeChangeSet", "--ChangeSetName=c", "--IncludePropertyValues=true").OK("****").Body
		for _, s := range []*cfntest.Stack{s, c.Stack(s.PhysicalID("Child"))} {
			for _, action := range []string{"DescribeStacks", "DescribeStackEvents", "DescribeEvents",
				"DescribeStackResources", "DescribeStackResourceDrifts", "GetTemplate"} {
				shown += s.Call(action).OK().Body
			}
		}
		seen.Lock()
		places := map[string]string{"a response": shown, "the log or the audit trail": seen.String()}
		seen.Unlock()
		c.Must(filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
			if err == nil && d.Type().IsRegular() {
				b, _ := os.ReadFile(name)
				places[name] = string(b)
			}
			return nil // temporary files come and go
		}))
		for place, text := range places {
			for _, secret := range []string{hidden, encoded, stored} {
				if i := strings.Index(text, secret); i >= 0 {
					c.T.Errorf("%s has a secret: %q", place, text[max(0, i-100):i+len(secret)])
				}
			}
		}
	}, func(o *sim.Options) { dir = o.Config.Dir })
}

package integration

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"eucad/api/cloudformation/cfntest"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/scripts/tier"
)

func TestBucket(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		const template = `
Resources:
  Bucket:
    Type: AWS::S3::Bucket
    Properties: {Tags: [{Key: team, Value: a}], SETTINGS}
Outputs:
  Domain: {Value: !GetAtt Bucket.DomainName}
  Website: {Value: !GetAtt Bucket.WebsiteURL}`
		s := c.Stack("Test").Create(strings.Replace(template, "SETTINGS", `PublicAccessBlockConfiguration: {},
      LifecycleConfiguration: {Rules: [{Id: a, Status: Enabled, Prefix: tmp/, ExpirationInDays: 1}]}`, 1))
		name := s.PhysicalID("Bucket")
		if out := s.Outputs(); out["Domain"] != name+".cloud.test:8773" ||
			out["Website"] != "https://"+name+".s3-website.cloud.test:8773" {
			t.Errorf("the bucket %s has the names %v", name, out)
		}
		s3 := func(method, path, body string) *servicetest.Response {
			return c.Root.REST("s3", method, "/"+name+path, body)
		}
		s3("GET", "?lifecycle=", "").OK("<Filter><Prefix>tmp/</Prefix></Filter>", "<Days>1</Days>")

		tag := func(key, value string) string {
			return "<Tagging><TagSet><Tag><Key>" + key + "</Key><Value>" + value + "</Value></Tag></TagSet></Tagging>"
		}
		s3("PUT", "?tagging=", s3("GET", "?tagging=", "").Body).OK()
		s3("PUT", "?tagging=", tag("aws:cloudformation:stack-name", "other")).Fails("InvalidTag")
		s3("DELETE", "?tagging=", "").OK()
		s3("PUT", "?tagging=", tag("manual", "b")).OK()
		s.Update(strings.NewReplacer("SETTINGS", "AbacStatus: Disabled", "Value: a", "Value: c").Replace(template))
		s3("GET", "?tagging=", "").OK("<Key>manual</Key>", "<Value>c</Value>", "stack-name</Key><Value>Test</Value>")
		s3("GET", "?lifecycle=", "").Fails("NoSuchLifecycleConfiguration")
		s3("GET", "?publicAccessBlock=", "").OK("<BlockPublicPolicy>true<")

		// The first setting succeeds, and the second does not.
		s.Start("UpdateStack", strings.NewReplacer("SETTINGS", `PublicAccessBlockConfiguration: {},
      LoggingConfiguration: {DestinationBucketName: missing}`, "Value: a", "Value: c").Replace(template)).OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE", "InvalidTargetBucketForLogging")
		s3("GET", "?publicAccessBlock=", "").OK("<BlockPublicPolicy>true<")

		s3("PUT", "/object", "data").OK()
		s.Call("DeleteStack").OK()
		s.Expect("DELETE_FAILED", "BucketNotEmpty")
		s3("DELETE", "/object", "").OK()
		s.Delete()
		s3("GET", "", "").Fails("NoSuchBucket")
	}, func(o *sim.Options) { o.Config.Endpoint = "https://cloud.test:8773" })
}

func TestGeneratedSecret(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		const template = `
Parameters: {Length: {Type: Number}, Description: {Type: String}}
Resources:
  Secret:
    Type: AWS::SecretsManager::Secret
    Properties:
      Name: db
      Description: !Ref Description
      GenerateSecretString: {SecretStringTemplate: '{"user": "ann"}', GenerateStringKey: password,
        PasswordLength: !Ref Length, ExcludePunctuation: true}
`
		password := func(length int) string {
			var value struct{ User, Password string }
			var out struct{ SecretString string }
			c.Must(json.Unmarshal([]byte(c.Root.JSON("secretsmanager:GetSecretValue", `{"SecretId": "db"}`).OK().Body), &out))
			c.Must(json.Unmarshal([]byte(out.SecretString), &value))
			if value.User != "ann" || !regexp.MustCompile(fmt.Sprintf(`^\w{%d}$`, length)).MatchString(value.Password) {
				t.Fatalf("the secret is %s, want a password of %d characters", out.SecretString, length)
			}
			return value.Password
		}
		s := c.Stack("test").Create(template, "Length=20", "Description=a")
		first := password(20)
		if s.Update(template, "Length=20", "Description=b"); password(20) != first {
			t.Error("a new description has changed the password")
		}
		const failing = `  Fails: {Type: AWS::SQS::Queue, DependsOn: Secret, Properties: {DelaySeconds: 9999}}`
		s.Start("UpdateStack", template+failing, "Length=30", "Description=b").OK()
		if s.Expect("UPDATE_ROLLBACK_COMPLETE"); password(20) != first {
			t.Error("the rollback has not restored the password")
		}
		s.Update(template, "Length=30", "Description=b")
		second := password(30)
		shown := s.Call("DescribeStackEvents").OK().Body
		files, _ := os.ReadFile(c.StoreFile()) // with the audit trail; PostgreSQL has no file
		log, _ := os.ReadFile(c.StoreFile() + "-wal")
		if all := shown + string(files) + string(log); strings.Contains(all, first) || strings.Contains(all, second) {
			t.Error("a password is in the events, or unsealed in the store")
		}
	})
}

func TestAccessKeyAndManagedPolicy(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		const template = `
Parameters: {Queue: {Type: String}}
Resources:
  User: {Type: AWS::IAM::User}
  Key: {Type: AWS::IAM::AccessKey, Properties: {UserName: !Ref User}}
  Policy:
    Type: AWS::IAM::ManagedPolicy
    Properties:
      Users: [!Ref User]
      PolicyDocument: {Statement: {Effect: Allow, Action: sqs:CreateQueue, Resource: !Sub "arn:aws:sqs:*:*:${Queue}"}}
  Secret: {Type: AWS::SecretsManager::Secret, Properties: {Name: key, SecretString: !GetAtt Key.SecretAccessKey}}`
		s := c.Stack("test").Create(template, "Queue=q0")
		for i := 1; i <= 6; i++ { // IAM keeps five versions
			s.Update(template, fmt.Sprint("Queue=q", i))
		}
		user := &servicetest.Client{Site: c.Site, Account: c.Root.Account, KeyID: s.PhysicalID("Key"),
			Secret: c.Root.JSON("secretsmanager:GetSecretValue", `{"SecretId": "key"}`).OK().Field("SecretString")}
		user.JSON("sqs:CreateQueue", `{"QueueName": "q6"}`).OK()
		if r := user.JSON("sqs:CreateQueue", `{"QueueName": "q5"}`); !strings.Contains(r.Code(), "AccessDenied") {
			t.Errorf("an old version of the policy is in force: %s", r.Body)
		}
		if strings.Contains(s.Call("DescribeStackEvents").OK().Body, user.Secret) {
			t.Error("the secret key is in the events")
		}
		s.Delete()
	})
}

func TestLoginProfileRollsBackDespiteThePasswordPolicy(t *testing.T) {
	tier.Require(t, tier.Long) // passwords are slow to hash
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		c.Root.Query("iam:UpdateAccountPasswordPolicy", "PasswordReusePrevention", "5").OK()
		const template = `
Parameters: {Password: {Type: String, NoEcho: true}}
Resources:
  User: {Type: AWS::IAM::User, Properties: {UserName: ann, LoginProfile: {Password: !Ref Password}}}
`
		s := c.Stack("test").Create(template, "Password=First-password-1")
		const failing = `  Fails: {Type: AWS::SQS::Queue, DependsOn: User, Properties: {DelaySeconds: 9999}}`
		s.Start("UpdateStack", template+failing, "Password=Second-password-2").OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE").ExpectInSync()
		c.Root.Query("iam:UpdateLoginProfile", "UserName", "ann", "Password", "First-password-1").
			Fails("PasswordPolicyViolation")
		s.Delete()
		c.Root.Query("iam:GetUser", "UserName", "ann").Fails("NoSuchEntity")
	})
}

func TestMessagingResetsRemovedPropertiesAndDetectsDrift(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		text, err := os.ReadFile("testdata/types/messaging.yaml")
		c.Must(err)
		s := c.Stack("test").Create(string(text), "Version=1").Update(string(text), "Version=2")
		id := s.PhysicalID
		queue := `{"QueueUrl": "` + id("Queue") + `"`
		for _, tt := range []struct {
			got        *servicetest.Response
			has, lacks string
		}{
			{c.Root.JSON("sqs:GetQueueAttributes", queue+`, "AttributeNames": ["All"]}`), `"DelaySeconds":"0"`, "Redrive"},
			{c.Root.JSON("sqs:ListQueueTags", queue+"}"), "Key2", "Key1"},
			{c.Root.Query("sns:GetTopicAttributes", "TopicArn", id("Topic")), "V2", "First"},
			{c.Root.Query("sns:ListSubscriptionsByTopic", "TopicArn", id("Topic")), ":old<", "Dead"},
			{c.Root.JSON("events:DescribeRule", `{"Name": "orders", "EventBusName": "old"}`), "ENABLED", "first"},
			{c.Root.JSON("events:DescribeEventBus", `{"Name": "old"}`), "444455556666", "PrincipalOrgID"},
			{c.Root.JSON("logs:DescribeLogGroups", "{}"), id("Group"), "retentionInDays"},
		} {
			if body := tt.got.OK(tt.has).Body; strings.Contains(body, tt.lacks) {
				t.Errorf("%s is still in %s", tt.lacks, body)
			}
		}
		c.Root.JSON("sqs:SetQueueAttributes", queue+`, "Attributes": {"VisibilityTimeout": "1", "Policy": ""}}`).OK()
		c.Root.Query("sns:Unsubscribe", "SubscriptionArn", id("Subscription")).OK()
		c.Root.JSON("events:RemoveTargets", `{"Rule": "orders", "EventBusName": "old", "Ids": ["log"]}`).OK()
		c.Root.JSON("logs:DeleteLogStream", `{"logGroupName": "`+id("Group")+`", "logStreamName": "main"}`).OK()
		expectDrifted(c, s, "Queue MODIFIED", "QueuePolicy MODIFIED", "Rule MODIFIED", "Stream DELETED",
			"Subscription DELETED")
		s.Delete()
	})
}

func TestDriftOfPoliciesAndBuckets(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		s := c.Stack("test").Create(`
Resources:
  Group: {Type: AWS::IAM::Group, Properties: {GroupName: g,
    ManagedPolicyArns: [arn:aws:iam::aws:policy/ReadOnlyAccess]}}
  Policy:
    Type: AWS::IAM::GroupPolicy
    Properties:
      {GroupName: !Ref Group, PolicyName: p,
       PolicyDocument: {Statement: {Effect: Allow, Action: "s3:*", Resource: "*"}}}
  Bucket:
    Type: AWS::S3::Bucket
    Properties: {BucketName: data, PublicAccessBlockConfiguration: {BlockPublicPolicy: true}}
  Parameter: {Type: AWS::SSM::Parameter, Properties: {Name: p, Type: String, Value: a}}
  Key: {Type: AWS::KMS::Key, Properties: {EnableKeyRotation: true}}`)
		c.Root.Query("iam:AttachGroupPolicy", "GroupName", "g", "PolicyArn",
			"arn:aws:iam::aws:policy/AdministratorAccess").OK()
		c.Root.Query("iam:PutGroupPolicy", "GroupName", "g", "PolicyName", "p", "PolicyDocument",
			servicetest.Policy(`"Effect": "Allow", "Action": "*", "Resource": "*"`)).OK()
		c.Root.REST("s3", "DELETE", "/data?publicAccessBlock=", "").OK()
		c.Root.JSON("ssm:PutParameter", `{"Name": "p", "Value": "b", "Overwrite": true}`).OK()
		c.Root.JSON("ssm:RemoveTagsFromResource",
			`{"ResourceType": "Parameter", "ResourceId": "p", "TagKeys": ["aws:cloudformation:stack-id"]}`,
		).Fails("ValidationException")
		c.Root.JSON("kms:DisableKeyRotation", `{"KeyId": "`+s.PhysicalID("Key")+`"}`).OK()
		expectDrifted(c, s, "Bucket MODIFIED", "Group MODIFIED", "Key MODIFIED", "Parameter MODIFIED", "Policy MODIFIED")
	})
}

func expectDrifted(c *cfntest.Cloud, s *cfntest.Stack, want ...string) {
	c.T.Helper()
	var got []string
	for _, d := range s.Drift() {
		got = append(got, d.Name+" "+d.Status)
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		c.T.Errorf("drift = %q, want %q", got, want)
	}
}

func TestUnservedValuesOfDataTypesAreRefused(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		c.Stack("test").Start("CreateStack", `
Resources:
  A: {Type: AWS::SNS::Topic, Properties: {Subscription: [{Protocol: sms, Endpoint: f}]}}
  B: {Type: AWS::Events::Rule, Properties: {Targets: [{Id: a, Arn: "arn:aws:states:test-1:1:stateMachine:m"}]}}
  C: {Type: AWS::KMS::Key, Properties: {KeySpec: ECC_SECG_P256K1, PendingWindowInDays: 1}}
  D: {Type: AWS::SSM::Parameter, Properties: {Type: SecureString, Value: a}}
  E: {Type: AWS::S3::Bucket, Properties: {AccelerateConfiguration: {AccelerationStatus: Enabled}}}
  F: {Type: AWS::Logs::LogGroup, Properties: {RetentionInDays: 2}}`).Fails("ValidationError", "sms", "stateMachine",
			"ECC_SECG_P256K1", "from 7 to 30", "String or StringList", "AccelerationStatus", "RetentionInDays")
	})
}

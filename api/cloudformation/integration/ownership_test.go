package integration

import (
	"strings"
	"testing"

	"eucad/api/cloudformation/cfntest"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
)

// existing declares resources whose create calls would succeed, or overwrite, if they were made again.
const existing = `
  Bucket: {Type: AWS::S3::Bucket, Properties: {BucketName: taken}}
  Queue: {Type: AWS::SQS::Queue, Properties: {QueueName: taken}}
  Topic: {Type: AWS::SNS::Topic, Properties: {TopicName: taken}}
  Role: {Type: AWS::IAM::Role, Properties: {RoleName: taken, AssumeRolePolicyDocument: {Statement: {Effect: Allow,
    Action: sts:AssumeRole, Principal: {Service: ec2.amazonaws.com}}}}}
  Group: {Type: AWS::Logs::LogGroup, Properties: {LogGroupName: taken}}
  Rule: {Type: AWS::Events::Rule, Properties: {Name: taken, ScheduleExpression: rate(1 day)}}
  Parameter: {Type: AWS::SSM::Parameter, Properties: {Name: taken, Type: String, Value: MARK}}
  Secret: {Type: AWS::SecretsManager::Secret, Properties: {Name: taken, SecretString: MARK}}
---
  BucketPolicy: {Type: AWS::S3::BucketPolicy, Properties: {Bucket: taken, PolicyDocument: {Statement: [{Sid: MARK,
    Effect: Deny, Principal: "*", Action: s3:PutObject, Resource: "arn:aws:s3:::taken/*"}]}}}
  QueuePolicy: {Type: AWS::SQS::QueuePolicy, Properties: {Queues: [taken], PolicyDocument: {Statement: [{Sid: MARK,
    Effect: Deny, Principal: "*", Action: sqs:SendMessage, Resource: "*"}]}}}
  TopicPolicy: {Type: AWS::SNS::TopicPolicy, Properties: {Topics: ["arn:aws:sns:HERE:taken"], PolicyDocument: {
    Statement: [{Sid: MARK, Effect: Deny, Principal: "*", Action: sns:Publish, Resource: "*"}]}}}
  Subscription: {Type: AWS::SNS::Subscription, Properties: {TopicArn: "arn:aws:sns:HERE:taken", Protocol: sqs,
    Endpoint: "arn:aws:sqs:HERE:taken"}}
  RolePolicy: {Type: AWS::IAM::RolePolicy, Properties: {RoleName: taken, PolicyName: taken, PolicyDocument: {
    Version: 2012-10-17, Statement: [{Sid: MARK, Effect: Deny, Action: "*", Resource: "*"}]}}}
  Stream: {Type: AWS::Logs::LogStream, Properties: {LogGroupName: taken, LogStreamName: taken}}
  Filter: {Type: AWS::Logs::MetricFilter, Properties: {LogGroupName: taken, FilterName: taken, FilterPattern: MARK,
    MetricTransformations: [{MetricName: a, MetricNamespace: a, MetricValue: "1"}]}}
  LogsPolicy: {Type: AWS::Logs::ResourcePolicy, Properties: {PolicyName: taken, PolicyDocument: '{"Statement": [{
    "Sid": "MARK", "Effect": "Deny", "Principal": "*", "Action": "logs:PutLogEvents", "Resource": "*"}]}'}}
  BusPolicy: {Type: AWS::Events::EventBusPolicy, Properties: {StatementId: taken, Statement: {Effect: Deny,
    Principal: "*", Action: events:PutEvents, Resource: "arn:aws:events:HERE:event-bus/MARK"}}}
  SecretPolicy: {Type: AWS::SecretsManager::ResourcePolicy, Properties: {SecretId: taken, ResourcePolicy: {
    Statement: [{Sid: MARK, Effect: Deny, Principal: "*", Action: secretsmanager:PutSecretValue, Resource: "*"}]}}}
`

func TestExistingResourcesSurviveAFailedCreate(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		fill := func(text, mark string) string {
			return "Resources:" + strings.NewReplacer("MARK", mark, "HERE", "us-east-1:"+c.Root.Account).Replace(text)
		}
		parents, children, _ := strings.Cut(existing, "---")
		owners := []*cfntest.Stack{
			c.Stack("parents").Create(fill(parents, "first")), c.Stack("children").Create(fill(children, "first"))}
		before := c.Inventory(c.Root)
		s := c.Stack("second")
		s.Start("CreateStack", fill(parents+children, "second")).OK()
		s.Expect("ROLLBACK_COMPLETE")
		for _, owner := range owners {
			for name := range owner.ExpectInSync().Resources() {
				if !hasFailed(s, name, "already exists") {
					t.Errorf("%s did not fail because it exists:\n%s", name, s.Events().Failures())
				}
			}
		}
		c.ExpectInventory(before)
	}, func(o *sim.Options) { o.Config.Region = "us-east-1" }) // where CreateBucket succeeds for the bucket's owner
}

func hasFailed(s *cfntest.Stack, name, reason string) bool {
	for _, e := range s.Events().Failures() {
		if e.Name == name && strings.Contains(e.Reason, reason) {
			return true
		}
	}
	return false
}

func TestRollbackKeepsAForeignInlinePolicy(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		foreign := servicetest.Policy(`"Sid": "Foreign", "Effect": "Deny", "Action": "*", "Resource": "*"`)
		for _, name := range []string{"ann", "ben", "cay"} {
			c.Root.Query("iam:CreateUser", "UserName", name).OK()
		}
		c.Root.Query("iam:PutUserPolicy", "UserName", "cay", "PolicyName", "p", "PolicyDocument", foreign).OK()
		const template = `
Parameters: {Users: {Type: CommaDelimitedList}}
Resources:
  Policy:
    Type: AWS::IAM::Policy
    Properties:
      {PolicyName: p, Users: !Ref Users, PolicyDocument: {Statement: {Effect: Allow, Action: "s3:*", Resource: "*"}}}`
		s := c.Stack("test").Create(template, "Users=ann")
		s.Start("UpdateStack", template, "Users=ben,cay").OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE", "User/cay/p already exists")
		get := func(user string) *servicetest.Response {
			return c.Root.Query("iam:GetUserPolicy", "UserName", user, "PolicyName", "p")
		}
		get("ann").OK()
		get("ben").Fails("NoSuchEntity")
		s.Delete()
		get("ann").Fails("NoSuchEntity")
		get("cay").OK("Foreign")
	})
}

func TestStackLeavesARecreatedBucketAlone(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		s := c.Stack("test").Create(`Resources: {Bucket: {Type: AWS::S3::Bucket, Properties: {BucketName: data}}}`)
		c.Root.REST("s3", "DELETE", "/data", "").OK()
		c.Root.REST("s3", "PUT", "/data", "").OK()
		s.Delete()
		c.Root.REST("s3", "GET", "/data", "").OK()
	})
}

package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"eucad/api/cloudformation/cfntest"
	"eucad/api/service/servicetest"
)

// These parts of templates follow "Resources:".
const (
	// failsAfterValue fails when its step runs.
	failsAfterValue = `
  Broken: {Type: AWS::EC2::Subnet, DependsOn: Value, Properties: {VpcId: vpc-00000000000000000, CidrBlock: 10.0.0.0/24}}`

	// waitsAfterValue waits an hour for a signal.
	waitsAfterValue = `
  Gate: {Type: AWS::CloudFormation::WaitCondition, DependsOn: Value, CreationPolicy: {ResourceSignal: {Timeout: PT1H}}}`
)

// valueTemplate returns a template whose resource Value is an SSM parameter.
func valueTemplate(name, value string, more ...string) string {
	return fmt.Sprintf("Resources:\n  Value: {Type: AWS::SSM::Parameter, Properties: {Name: %s, Type: String, Value: %s}}%s",
		name, value, strings.Join(more, ""))
}

// expectValue checks an SSM parameter. With the value "", it must not exist.
func expectValue(c *cfntest.Cloud, name, want string) {
	c.T.Helper()
	if got := c.Root.JSON("ssm:GetParameter", `{"Name": "`+name+`"}`).Field("Value"); got != want {
		c.T.Fatalf("parameter %s = %q, want %q", name, got, want)
	}
}

func awaitResource(s *cfntest.Stack, name, status string) {
	s.Poll(name+" in "+status, func() bool { return s.Resources()[name].Status == status })
}

func TestRefusalListsAllProblems(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		before := c.Inventory(c.Root)
		child := c.Upload("Resources:\n  Table: {Type: AWS::DynamoDB::Table}")
		s := c.Stack("s")
		s.Start("CreateStack", "\ufeffResources:\r\n"+strings.ReplaceAll(`  Queue: {Type: AWS::SQS::Queue}
  Function: {Type: AWS::Serverless::Function}
  Vpc:
    Type: AWS::EC2::VPC
    Properties:
      Ipv4IpamPoolId: pool
      Colour: red
      Tags: [{Key: "aws:own", Value: x}]
  Child: {Type: AWS::CloudFormation::Stack, Properties: {TemplateURL: `+child+`}}
  Registry: {Type: AWS::ECR::Repository}
  Custom: {Type: Custom::Thing, Properties: {ServiceToken: "arn:aws:sqs:test-1:1:q"}}
Outputs:
  Out: {Value: !GetAtt Queue.Colour}`, "\n", "\r\n")).Fails("ValidationError",
			"line 3: Function: the type AWS::Serverless::Function is not supported",
			"line 7: Vpc (AWS::EC2::VPC): Ipv4IpamPoolId is not supported",
			"line 8: Vpc (AWS::EC2::VPC): Colour is not a property", "line 9:", "reserved prefix",
			"line 10: Child", "line 2: Table", "eucad cdk-template", "line 12:", "or an SNS topic", "line 14:")
		s.Call("DescribeStacks").Fails("ValidationError", "Stack with id s does not exist")
		c.Root.REST("s3", "DELETE", strings.TrimPrefix(child, "http://localhost"), "").OK()
		c.Root.REST("s3", "DELETE", "/templates", "").OK()
		c.ExpectInventory(before)
	})
}

func TestRequestsAreChecked(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		const role = `Resources:
  R: {Type: AWS::IAM::Role, Properties: {RoleName: r, AssumeRolePolicyDocument: {}}}`
		typed := "Parameters: {V: {Type: 'AWS::EC2::VPC::Id'}}\n" + valueTemplate("p", "!Ref V")
		s := c.Stack("s")
		s.Start("CreateStack", role, "--Capabilities.member.1=CAPABILITY_IAM").
			Fails("InsufficientCapabilitiesException", "CAPABILITY_NAMED_IAM")
		s.Start("CreateStack", role, "--ResourceTypes.member.1=AWS::EC2::*").Fails("ValidationError", "not allowed")
		s.Start("CreateStack", typed).Fails("ValidationError", "Parameters: [V] must have values")
		s.Start("CreateStack", typed, "V=vpc-00000000000000000").Fails("ValidationError", "does not exist")
		s.Start("CreateStack", valueTemplate("p", "1"), "X=1").Fails("ValidationError", "[X] do not exist")
		s.Call("CreateStack", "--TemplateURL=https://example.com/no/such").Fails("ValidationError", "its own S3")
		c.Stack("no_name").Start("CreateStack", valueTemplate("p", "1")).Fails("ValidationError", "stackName")

		id := s.Start("CreateStack", valueTemplate("p", "1"), "--ClientRequestToken=once").OK().Field("StackId")
		s.Start("CreateStack", valueTemplate("p", "1"), "--ClientRequestToken=once").OK(id)
		s.Start("CreateStack", valueTemplate("p", "1")).Fails("AlreadyExistsException")
		s.Expect("CREATE_COMPLETE")
		s.Start("UpdateStack", "# a comment\n"+valueTemplate("p", "1")).Fails("ValidationError", "No updates are to be")
		s.Start("UpdateStack", "Resources: {Value: {Type: 'AWS::SQS::Queue'}}").Fails("ValidationError", "resource type")
		c.StackOf(c.Other, id).Call("DescribeStacks").Fails("ValidationError", "does not exist")

		s.Call("UpdateTerminationProtection", "--EnableTerminationProtection=true").OK()
		s.Call("DeleteStack").Fails("ValidationError", "TerminationProtection")
		s.Call("UpdateTerminationProtection", "--EnableTerminationProtection=false").OK()
		s.Delete()
		expectValue(c, "p", "")
		c.Stack("s").Call("DescribeStacks").Fails("ValidationError")
		c.Root.Query("cloudformation:ListStacks", "StackStatusFilter.member.1", "DELETE_COMPLETE").OK(id)
	})
}

func TestRollbackKeepsTheReplacedResource(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		s := c.Stack("s").Create(valueTemplate("old", "1"))
		s.Start("UpdateStack", valueTemplate("new", "2", failsAfterValue)).OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE", "new physical resource", "failed to create: [Broken]")
		expectValue(c, "old", "1")
		expectValue(c, "new", "")
		s.Call("GetTemplate").OK("Name: old")

		s.Update(valueTemplate("new", "2"))
		expectValue(c, "old", "")
		expectValue(c, "new", "2")
	})
}

func TestRetentionPolicies(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		with := func(name, policies string, more ...string) string {
			return strings.Replace(valueTemplate(name, "1", more...), "{Type:", "{"+policies+", Type:", 1)
		}
		const retain = "DeletionPolicy: Retain, UpdateReplacePolicy: Retain"
		c.Stack("a").Create(with("a1", retain)).Update(with("a2", retain)).Delete().
			Expect("DELETE_COMPLETE", "DELETE_SKIPPED")
		expectValue(c, "a1", "1")
		expectValue(c, "a2", "1")

		for name, want := range map[string]string{"Retain": "1", "RetainExceptOnCreate": ""} {
			s := c.Stack(name)
			s.Start("CreateStack", with(name, "DeletionPolicy: "+name, failsAfterValue)).OK()
			s.Expect("ROLLBACK_COMPLETE")
			expectValue(c, name, want)
		}
	})
}

func TestFailedStacksCanBeRepaired(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		s := c.Stack("s")
		s.Start("CreateStack", valueTemplate("p", "1", failsAfterValue), "--DisableRollback=true").OK()
		s.Expect("CREATE_FAILED")
		s.Start("UpdateStack", valueTemplate("p", "1")).Fails("ValidationError", "non-terminal")
		s.Update(valueTemplate("p", "1"), "--DisableRollback=true")

		s.Start("UpdateStack", valueTemplate("p", "2", failsAfterValue), "--DisableRollback=true").OK()
		s.Expect("UPDATE_FAILED")
		expectValue(c, "p", "2")
		s.Call("RollbackStack").OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE")
		expectValue(c, "p", "1")

		gone := c.Stack("gone")
		gone.Start("CreateStack", valueTemplate("q", "1", failsAfterValue), "--OnFailure=DELETE").OK()
		gone.Expect("DELETE_COMPLETE")
		expectValue(c, "q", "")
	})
}

func TestCancelAndContinueRollback(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		const everything = `"Effect": "Allow", "Action": "*", "Resource": "*"`
		s := c.StackOf(c.Root.AddUser("u", servicetest.Policy(everything)), "s").Create(valueTemplate("p", "1"))
		s.Call("CancelUpdateStack").Fails("ValidationError")
		s.Start("UpdateStack", valueTemplate("p", "2", waitsAfterValue)).OK()
		awaitResource(s, "Gate", "CREATE_IN_PROGRESS")
		s.Call("DeleteStack").Fails("ValidationError", "UPDATE_IN_PROGRESS")

		// The stack loses a permission together with its caller.
		c.Root.Query("iam:PutUserPolicy", "UserName", "u", "PolicyName", "deny", "PolicyDocument",
			servicetest.Policy(`"Effect": "Deny", "Action": "ssm:PutParameter", "Resource": "*"`)).OK()
		s.Call("CancelUpdateStack").OK()
		s.Expect("UPDATE_ROLLBACK_FAILED", "creation cancelled", "ssm:PutParameter")
		expectValue(c, "p", "2")
		s.Call("ContinueUpdateRollback", "--ResourcesToSkip.member.1=Valeu").Fails("ValidationError", "Valeu")
		s.Call("ContinueUpdateRollback", "--ResourcesToSkip.member.1=Value").OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE", "skipped")

		// The next update makes up for what was skipped.
		c.StackOf(c.Root, "s").Update(valueTemplate("p", "1"))
		expectValue(c, "p", "1")
	})
}

func TestCreationCanBeInterrupted(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		s := c.Stack("deleted")
		s.Start("CreateStack", valueTemplate("p", "1", waitsAfterValue)).OK()
		awaitResource(s, "Gate", "CREATE_IN_PROGRESS")
		s.Delete()
		expectValue(c, "p", "")

		s = c.Stack("late")
		s.Start("CreateStack", valueTemplate("p", "1", waitsAfterValue), "--TimeoutInMinutes=1").OK()
		s.Expect("ROLLBACK_COMPLETE", "exceeded the specified timeout")
		expectValue(c, "p", "")
	})
}

func TestFailedDeletion(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		bucket := func(name string) string {
			return "\n  Bucket: {Type: AWS::S3::Bucket, Properties: {BucketName: " + name + "}}"
		}
		s := c.Stack("s").Create(valueTemplate("p", "1", bucket("first")))
		c.Root.REST("s3", "PUT", "/first/key", "kept").OK()
		s.Update(valueTemplate("p", "1", bucket("second"))).Expect("UPDATE_COMPLETE", "could not be deleted: [Bucket]")
		c.Root.REST("s3", "PUT", "/second/key", "kept").OK()
		s.Call("DeleteStack").OK()
		s.Expect("DELETE_FAILED", "failed to delete: [Bucket]")
		expectValue(c, "p", "")
		s.Call("DeleteStack", "--RetainResources.member.1=Buket").Fails("ValidationError", "Buket")
		s.Delete("--RetainResources.member.1=Bucket")
		c.Root.REST("s3", "GET", "/first/key", "").OK("kept")
		c.Root.REST("s3", "GET", "/second/key", "").OK("kept")
	})
}

func TestStackPolicy(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		const allow = `{"Effect": "Allow", "Action": "Update:*", "Principal": "*", "Resource": "*"}`
		s := c.Stack("s").Create(valueTemplate("p", "1"))
		s.Call("SetStackPolicy", `--StackPolicyBody={"Statement": [{}]}`).Fails("ValidationError", "Invalid stack policy")
		s.Call("SetStackPolicy", `--StackPolicyBody={"Statement": [`+allow+`, {"Effect": "Deny", "Principal": "*",
			"Action": ["Update:Replace", "Update:Delete"], "Resource": "*",
			"Condition": {"StringLike": {"ResourceType": "AWS::SSM::*"}}}]}`).OK()
		s.Update(valueTemplate("p", "2"))
		for _, template := range []string{valueTemplate("q", "3"), "Resources: {Q: {Type: 'AWS::SQS::Queue'}}"} {
			s.Start("UpdateStack", template).OK()
			s.Expect("UPDATE_ROLLBACK_COMPLETE", "Action denied by stack policy: Statement [#2]")
			expectValue(c, "p", "2")
		}
		s.Update(valueTemplate("q", "3"), `--StackPolicyDuringUpdateBody={"Statement": `+allow+`}`)
		expectValue(c, "p", "")
		s.Call("GetStackPolicy").OK("Deny")
	})
}

func TestExports(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		export := func(name, value string) string {
			return valueTemplate(name, value, "\nOutputs: {Out: {Value: !GetAtt Value.Value, Export: {Name: shared}}}")
		}
		importing := valueTemplate("copy", "!ImportValue shared")
		early := c.Stack("early")
		early.Start("CreateStack", importing).OK()
		early.Expect("ROLLBACK_COMPLETE", "No export named shared found")

		source, user := c.Stack("source").Create(export("p", "1")), c.Stack("user").Create(importing)
		expectValue(c, "copy", "1")
		c.Root.Query("cloudformation:ListImports", "ExportName", "shared").OK("user")
		if r := c.Other.Query("cloudformation:ListExports").OK(); r.Field("Name") != "" {
			c.T.Errorf("another account sees the export: %s", r.Body)
		}
		rival := c.Stack("rival")
		rival.Start("CreateStack", export("q", "2")).OK()
		rival.Expect("ROLLBACK_COMPLETE", "already exported by stack source")

		source.Call("DeleteStack").Fails("ValidationError", "in use by user")
		source.Start("UpdateStack", export("p", "2")).OK()
		source.Expect("UPDATE_ROLLBACK_COMPLETE", "cannot be updated as it is in use by user")
		expectValue(c, "p", "1")

		user.Update(valueTemplate("copy", "own"))
		source.Update(export("p", "2"))
		c.Root.Query("cloudformation:ListExports").OK("<Value>2</Value>")
		source.Delete()
	})
}

func TestDynamicReferencesInARollback(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		put := func(value string) {
			c.Root.JSON("ssm:PutParameter", `{"Name": "in", "Type": "String", "Overwrite": true, "Value": "`+value+`"}`).OK()
		}
		const reference = "'{{resolve:ssm:in}}'"
		put("1")
		s := c.Stack("s").Create(valueTemplate("p", reference))
		put("2")
		s.Start("UpdateStack", valueTemplate("p", reference, failsAfterValue)).OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE")
		expectValue(c, "p", "1")
		s.Call("UpdateStack", "--UsePreviousTemplate=true").OK()
		s.Expect("UPDATE_COMPLETE")
		expectValue(c, "p", "2")
	})
}

func TestDriftIsFound(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		const vpc = "\n  Vpc: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.0.0.0/16}}"
		s := c.Stack("s").Create(valueTemplate("p", "1", vpc))
		s.ExpectInSync()
		c.Root.JSON("ssm:PutParameter", `{"Name": "p", "Overwrite": true, "Value": "2"}`).OK()
		c.Root.Query("ec2:DeleteVpc", "VpcId", s.PhysicalID("Vpc")).OK()
		const want = "[{Value MODIFIED  [{/Value NOT_EQUAL 1 2}]} {Vpc DELETED  []}]"
		if got := fmt.Sprint(s.Drift()); got != want {
			c.T.Errorf("drift = %s, want %s", got, want)
		}
		s.Call("DescribeStacks").OK("DRIFTED")
		s.Call("DetectStackResourceDrift", "--LogicalResourceId=Value").OK("MODIFIED")
		s.Delete()
	})
}

// subscribedQueue returns the ARN of a new topic, and a function that returns the next message sent to it.
func subscribedQueue(c *cfntest.Cloud) (topic string, next func() string) {
	out := c.Stack("inbox").Create(`Resources:
  Queue: {Type: AWS::SQS::Queue}
  Topic: {Type: AWS::SNS::Topic}
  Policy:
    Type: AWS::SQS::QueuePolicy
    Properties:
      Queues: [!Ref Queue]
      PolicyDocument: {Statement: [{Effect: Allow, Principal: {Service: sns.amazonaws.com}, Action: "sqs:*", Resource: "*"}]}
  Subscription:
    Type: AWS::SNS::Subscription
    Properties: {TopicArn: !Ref Topic, Protocol: sqs, Endpoint: !GetAtt Queue.Arn, RawMessageDelivery: true}
Outputs: {Topic: {Value: !Ref Topic}, Queue: {Value: !Ref Queue}}`).Outputs()
	return out["Topic"], func() string {
		c.T.Helper()
		for range 100 {
			r := c.Root.JSON("sqs:ReceiveMessage", `{"QueueUrl": "`+out["Queue"]+`", "VisibilityTimeout": 40000}`).OK()
			if body := r.Field("Body"); body != "" {
				return unquote(c, body)
			}
			time.Sleep(100 * time.Millisecond)
		}
		c.T.Fatal("no message has arrived")
		return ""
	}
}

func TestNotifications(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		topic, next := subscribedQueue(c)
		s := c.Stack("s").Create(valueTemplate("p", "1"), "--NotificationARNs.member.1="+topic)
		var all string
		for range s.Events() {
			all += next()
		}
		for _, want := range []string{"StackId='" + s.ID + "'", "PhysicalResourceId='p'",
			"ResourceStatus='CREATE_COMPLETE'"} {
			if !strings.Contains(all, want) {
				c.T.Errorf("no notification has %s:\n%s", want, all)
			}
		}
	})
}

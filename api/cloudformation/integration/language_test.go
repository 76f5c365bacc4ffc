package integration

import (
	"net/http"
	"strings"
	"testing"

	"eucad/api/cloudformation/cfntest"
	"eucad/api/service/servicetest"
)

func producerTemplate(value string) string {
	return valueTemplate("source", value, "\nOutputs: {Out: {Value: !GetAtt Value.Value}}")
}

func consumerTemplate(arguments string, more ...string) string {
	return valueTemplate("copy", "!GetStackOutput {StackName: one, "+arguments+"}", more...)
}

func TestGetStackOutput(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		consumer := consumerTemplate("OutputName: Out, Region: !Ref AWS::Region")
		one := c.Stack("one").Create(producerTemplate("a"))
		two := c.Stack("two").Create(consumer)
		two.Start("UpdateStack", consumer).Fails("ValidationError", "No updates")
		one.Update(producerTemplate("b"))
		expectValue(c, "copy", "a")
		two.Update(consumer)
		expectValue(c, "copy", "b")

		two.Start("UpdateStack", consumerTemplate("OutputName: Out, Region: far-1")).Fails("ValidationError", "far-1")
		two.Start("UpdateStack", consumerTemplate("OutputName: Typo")).OK()
		two.Expect("UPDATE_ROLLBACK_COMPLETE", "has no output Typo")
		user := c.Root.AddUser("u",
			servicetest.Policy(`"Effect": "Allow", "Action": "cloudformation:CreateStack", "Resource": "*"`))
		c.StackOf(user, "three").Start("CreateStack", consumer).Fails("AccessDenied", "DescribeStacks")

		one.Delete() // a rollback must not need it
		two.Start("UpdateStack", valueTemplate("copy", "c", waitsAfterValue)).OK()
		awaitResource(two, "Gate", "CREATE_IN_PROGRESS")
		two.Call("CancelUpdateStack").OK()
		two.Expect("UPDATE_ROLLBACK_COMPLETE")
		expectValue(c, "copy", "b")
		two.Delete()
	})
}

func TestGetStackOutputOfAnotherAccount(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		id := c.StackOf(c.Other, "one").Create(producerTemplate("a")).Call("DescribeStacks").Field("StackId")
		through := func(role, principal, action string) string {
			arn := c.Other.Query("iam:CreateRole", "RoleName", role, "AssumeRolePolicyDocument", servicetest.Policy(
				`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {`+principal+`}`)).OK().Field("Arn")
			c.Other.Query("iam:PutRolePolicy", "RoleName", role, "PolicyName", "p", "PolicyDocument",
				servicetest.Policy(`"Effect": "Allow", "Action": "`+action+`", "Resource": "arn:*:*:*:*:stack/one/*"`)).OK()
			return consumerTemplate("OutputName: Out, RoleArn: '" + arn + "'")
		}
		us, describe := `"AWS": "`+c.Root.Account+`"`, "cloudformation:DescribeStacks"
		trusting := through("trusting", us, describe)
		admin := c.Root.AddUser("admin", servicetest.Policy(`"Effect": "Allow", "Action": "*", "Resource": "*"`))
		fails := func(s *cfntest.Stack, template, reason string) {
			s.Start("CreateStack", template).OK()
			s.Expect("ROLLBACK_COMPLETE", reason)
		}
		fails(c.Stack("a"), strings.Replace(consumerTemplate("OutputName: Out"), "StackName: one", "StackName: '"+id+"'", 1),
			"does not exist")
		fails(c.StackOf(admin, "b"), through("own", `"Service": "cloudformation.amazonaws.com"`, describe), "may not assume")
		fails(c.StackOf(c.Root.AddUser("plain", servicetest.Policy(allowStacks)), "c"), trusting, "may not assume")
		c.StackOf(admin, "d").Start("CreateStack", through("weak", us, "sqs:*")).Fails("AccessDenied")
		c.StackOf(admin, "e").Create(trusting)
		expectValue(c, "copy", "a")
	})
}

func TestRulesReadDefaultsOfVPC(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		out := c.Stack("vpc").Create(`Resources: {V: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.0.0.0/16}}}
Outputs: {V: {Value: !Ref V}, A: {Value: !GetAtt V.DefaultNetworkAcl}, G: {Value: !GetAtt V.DefaultSecurityGroup}}`).
			Outputs()
		c.Stack("s").Create(valueTemplate("p", "1", `
Parameters: {V: {Type: AWS::EC2::VPC::Id, Default: `+out["V"]+`}}
Rules:
  R:
    Assertions:
      - Assert: !Equals [!ValueOf [V, DefaultNetworkAcl], `+out["A"]+`]
      - Assert: !Contains [!ValueOfAll [AWS::EC2::VPC::Id, DefaultSecurityGroup], `+out["G"]+`]`))
	})
}

func TestTemplatesAsPeopleWriteThem(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		snippet := c.Upload(`A: &q {Type: AWS::SQS::Queue, Properties: {VisibilityTimeout: 1_200, DelaySeconds: 60.0}}
B: *q`)
		c.Root.REST("s3", http.MethodPut, "/templates/my%20stack.yaml",
			"# \xa9\nResources: {Fn::Transform: {Name: AWS::Include, Parameters: {Location: '"+snippet+"'}}}").OK()
		s := c.Stack("s")
		s.Call("CreateStack", "--TemplateURL=https://templates.s3.amazonaws.com/my+stack.yaml").OK()
		s.Expect("CREATE_COMPLETE").ExpectInSync()
		c.Root.JSON("sqs:GetQueueAttributes", `{"AttributeNames": ["All"], "QueueUrl": "`+s.PhysicalID("B")+`"}`).
			OK(`"VisibilityTimeout":"1200"`, `"DelaySeconds":"60"`)
		s.Call("GetTemplate", "--TemplateStage=Original").OK("©")
		s.Call("SetStackPolicy", "--StackPolicyBody={\n“Statement”: []}").Fails("ValidationError", "line 2")
		s.Call("SetStackPolicy", `--StackPolicyBody={"Statement": {"Efect": 1}}`).Fails("ValidationError", "Efect")
	})
}

func TestRefusalsNameTheWayAround(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		for resource, want := range map[string]string{
			"R: {Type: AWS::ApiGateway::RestApi}":  "AWS::Lambda::Url",
			"R: {Type: AWS::EFS::FileSystem}":      "NFS",
			"R: {Type: AWS::DocDB::DBCluster}":     "Run the database",
			"R: {Type: AWS::RDS::DBSecurityGroup}": "VPCSecurityGroups",
			"R: {Type: AWS::ECS::Cluster}":         "user data",
			"R: {Type: AWS::EC2::VPNGateway}":      "VPN server",
			"R: {Type: AWS::EC2::TransitGateway}":  "VPCPeeringConnection",
			"R: {Type: AWS::SQS::Queue\u200b}":     "invisible character U+200B",
		} {
			c.Stack("s").Start("CreateStack", "Resources:\n  "+resource).Fails("ValidationError", want)
		}
	})
}

func TestLikelyMistakesAreRefused(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		const reference, encodedReference = "{{resolve:secretsmanager:db}}", "inside Fn::Base64 is never resolved"
		first := valueTemplate("a", "1")
		twice := first + "\n" + valueTemplate("b", "2")
		s := c.Stack("s").Create(first)
		for template, want := range map[string]string{
			twice: "the key Resources is already in line 1",
			`{"Resources": {"A": {"Type": "AWS::SQS::Queue"}, "A": {"Type": "AWS::SNS::Topic"}}}`: "the key A",
			valueTemplate("a", "!Base64 'pw="+reference+"'"):                                      encodedReference,
		} {
			s.Start("UpdateStack", template).Fails("ValidationError", want)
			s.Start("CreateChangeSet", template, "--ChangeSetName=c").Fails("ValidationError", want)
			c.Root.Query("cloudformation:ValidateTemplate", "TemplateBody", template).Fails("ValidationError", want)
		}
		nested := "\n  Child: {Type: AWS::CloudFormation::Stack, Properties: {TemplateURL: '" + c.Upload(twice) + "'}}"
		included := "\n  Fn::Transform: {Name: AWS::Include, Parameters: {Location: '" +
			c.Upload("Q: {Type: AWS::SQS::Queue}\nQ: {Type: AWS::SNS::Topic}") + "'}}"
		s.Start("UpdateStack", first+nested).Fails("ValidationError", "the key Resources")
		s.Start("UpdateStack", first+included).Fails("ValidationError", "the key Q")
		s.Start("UpdateStack", "Parameters: {P: {Type: String}}\n"+valueTemplate("a", "{'Fn::Base64': !Ref P}"),
			"P="+reference).Fails("ValidationError", encodedReference)
		expectValue(c, "a", "1")
	})
}

func TestFindInMapHasADefaultWithoutTheTransform(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		c.Stack("s").Create("Mappings: {M: {a: {b: found}}}\n" +
			valueTemplate("v", "!FindInMap [M, a, other, DefaultValue: !Ref AWS::Region]"))
		expectValue(c, "v", "test-1")
	})
}

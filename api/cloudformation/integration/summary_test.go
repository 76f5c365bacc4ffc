package integration

import (
	"strings"
	"testing"

	"eucad/api/cloudformation/cfntest"
)

func TestTemplateSummary(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		const template = `Description: a role
Parameters: {Name: {Type: String, Default: r, NoEcho: true, AllowedValues: [r, s]}}
Resources:
  Role: {Type: AWS::IAM::Role, Properties: {RoleName: !Ref Name, AssumeRolePolicyDocument: {}}}`
		for _, action := range []string{"cloudformation:ValidateTemplate", "cloudformation:GetTemplateSummary"} {
			for _, source := range [][]string{{"TemplateBody", template}, {"TemplateURL", c.Upload(template)}} {
				c.Root.Query(action, source...).OK("<Description>a role<", "<ParameterKey>Name<", "<DefaultValue>r<",
					"<NoEcho>true<", "CAPABILITY_NAMED_IAM", "require capabilities: [AWS::IAM::Role]")
			}
			c.Root.Query(action).Fails("ValidationError", "Either Template URL or Template Body")
			c.Root.Query(action, "TemplateBody", `{"Resources": {`).Fails("ValidationError", "JSON not well-formed")
			c.Root.Query(action, "TemplateBody", "Resources: {}").Fails("ValidationError", "At least one Resources")
			c.Root.Query(action, "TemplateBody", valueTemplate("p", "!Ref Nothing")).
				Fails("ValidationError", "Unresolved resource dependencies [Nothing]")
			c.Root.Query(action, "TemplateBody", template+"\n  F: {Type: AWS::ECS::Cluster}").
				Fails("ValidationError", "line 5: F: the type AWS::ECS::Cluster is not supported")
		}

		s := c.Stack("s")
		s.Start("CreateChangeSet", valueTemplate("p", "1"), "--ChangeSetName=c", "--ChangeSetType=CREATE").OK()
		s.Call("GetTemplateSummary").Fails("ValidationError", "REVIEW_IN_PROGRESS")
		s.Call("ExecuteChangeSet", "--ChangeSetName=c").OK()
		s.Expect("CREATE_COMPLETE").Call("GetTemplateSummary").OK("<member>AWS::SSM::Parameter<", "2010-09-09")
	})
}

// Only the parameters decide whether a template with a conditional resource can be deployed.
func TestConditionLeavesAnUnservedTypeOut(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		template := "Parameters: {Cloud: {Type: String}}\nConditions: {OnAWS: !Equals [!Ref Cloud, aws]}\n" +
			valueTemplate("p", "1", "\n  F: {Type: AWS::ECS::Cluster, Condition: OnAWS}")
		c.Root.Query("cloudformation:ValidateTemplate", "TemplateBody", template).OK("Cloud")
		c.Root.Query("cloudformation:GetTemplateSummary", "TemplateBody", template).
			OK("<UnrecognizedResourceTypes>")

		s := c.Stack("s")
		r := s.Start("CreateStack", template).Fails("ValidationError", "[Cloud] must have")
		if strings.Contains(r.Body, "ECS") {
			c.T.Errorf("the refusal blames a resource that may be left out: %s", r.Body)
		}
		s.Start("CreateStack", template, "Cloud=aws").Fails("ValidationError", "line 5: F: the type AWS::ECS")
		s.Create(template, "Cloud=eucad")
		expectValue(c, "p", "1")
	})
}

func TestMissingDocumentOfAWSIsRefusedBeforeCreation(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		const template = `Resources:
  A: {Type: AWS::SSM::Association, Properties: {Name: AWS-UpdateSSMAgent, Targets: [{Key: InstanceIds, Values: ["*"]}]}}
  I:
    Type: AWS::EC2::Instance
    Properties: {ImageId: ami-12345678, SsmAssociations: [{DocumentName: AWS-RunPatchBaseline}]}`
		s := c.Stack("s")
		s.Start("CreateStack", template).Fails("ValidationError",
			"Name is AWS-UpdateSSMAgent, which is not supported", "package manager", "DocumentName is AWS-RunPatchBaseline")
		s.Call("DescribeStacks").Fails("ValidationError", "does not exist")
	})
}

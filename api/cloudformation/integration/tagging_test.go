package integration

import (
	"maps"
	"net/http"
	"strings"
	"testing"

	"eucad/api/cloudformation/cfntest"
	"eucad/api/service/servicetest"
	"eucad/store/cloud"
)

const tagged = `"FailedResourcesMap":{}`

func tagStack(c *cfntest.Cloud, id, pairs string) *servicetest.Response {
	c.T.Helper()
	return c.Root.JSON("tagging:TagResources", `{"ResourceARNList": ["`+id+`"], "Tags": {`+pairs+`}}`)
}

func overwriteParameter(c *cfntest.Cloud, name, value string) {
	c.T.Helper()
	c.Root.JSON("ssm:PutParameter",
		`{"Name": "`+name+`", "Type": "String", "Overwrite": true, "Value": "`+value+`"}`).OK()
}

// expectOnlyTagCalls checks what the engine has called since the injector was last armed.
func expectOnlyTagCalls(in *injector) {
	in.c.T.Helper()
	attempts, _ := in.arm(nil)
	for action := range attempts {
		if !isRead(action) && !strings.Contains(strings.ToLower(action), "tag") {
			in.c.T.Errorf("tagging has called %s", action)
		}
	}
}

// changeableInputs takes a value from each source that can change without an update of the stack.
const changeableInputs = `
Parameters:
  Image: {Type: 'AWS::SSM::Parameter::Value<AWS::EC2::Image::Id>', Default: image}
Resources:
  ByType: {Type: AWS::EC2::Instance, Properties: {ImageId: !Ref Image, InstanceType: t2.nano}}
  ByReference: {Type: AWS::EC2::Instance, Properties: {ImageId: '{{resolve:ssm:image}}', InstanceType: t2.nano}}
  BySecret: {Type: AWS::SSM::Parameter, Properties: {Type: String, Value: '{{resolve:secretsmanager:db}}'}}
  Group: {Type: AWS::EC2::SecurityGroup, Properties: {GroupDescription: !GetAtt ByType.PublicIp}}
`

func TestTaggingKeepsResolvedValues(t *testing.T) {
	simulateFaults(t, func(in *injector) {
		c := in.c
		setSecret := func(action, member, value string) {
			c.Root.JSON("secretsmanager:"+action, `{"`+member+`": "db", "SecretString": "`+value+
				`", "ClientRequestToken": "`+strings.Repeat(value, 11)+`"}`).OK()
		}
		setSecret("CreateSecret", "Name", "old")
		overwriteParameter(c, "image", c.Image)
		url := c.Upload(changeableInputs)
		text := changeableInputs + "  Child: {Type: AWS::CloudFormation::Stack, Properties: {TemplateURL: '" + url +
			"'}}\nOutputs: {Image: {Value: '{{resolve:ssm:image}}'}}"
		s := c.Stack("test").Create(text)
		child := c.Stack(s.PhysicalID("Child"))
		before, childBefore := s.Resources(), child.Resources()

		newer, _, err := c.AddImage(c.T.Context(), c.Root.Account, "newer", 1)
		c.Must(err)
		overwriteParameter(c, "image", newer.ID)
		setSecret("PutSecretValue", "SecretId", "new")
		c.Root.REST("s3", http.MethodPut, strings.TrimPrefix(url, "http://localhost"), valueTemplate("other", "x")).OK()
		c.Root.Query("ec2:StopInstances", "InstanceId.1", s.PhysicalID("ByType")).OK() // it loses its address
		s.Poll("the instance to stop", func() bool {
			return c.Root.Query("ec2:DescribeInstances", "InstanceId.1", s.PhysicalID("ByType")).Field("name") == "stopped"
		})
		expectUnchanged := func(status string) {
			c.T.Helper()
			s.Expect(status).Call("DescribeStacks").OK("<ResolvedValue>" + c.Image)
			expectOnlyTagCalls(in)
			expectSameIDs(c, "tagging", before, s.Resources())
			expectSameIDs(c, "tagging", childBefore, child.Resources())
			expectValue(c, s.PhysicalID("BySecret"), "old")
			if got := s.Outputs()["Image"]; got != c.Image {
				c.T.Errorf("the output has changed to %s", got)
			}
		}
		expectTag := func(key, want string) {
			c.T.Helper()
			if got := c.Root.Query("ec2:DescribeTags", "Filter.1.Name", "key", "Filter.1.Value.1", key, "Filter.2.Name",
				"resource-id", "Filter.2.Value.1", child.PhysicalID("ByReference")).OK().Field("value"); got != want {
				c.T.Errorf("the nested stack's instance has %s=%q, want %q", key, got, want)
			}
		}

		in.arm(nil)
		tagStack(c, s.PhysicalID("Child"), `"own": "c"`).OK(tagged)
		child.Expect("UPDATE_COMPLETE")
		tagStack(c, s.ID, `"team": "a"`).OK(tagged)
		expectUnchanged("UPDATE_COMPLETE")
		expectTag("team", "a")

		in.arm(func(action string, n int) error {
			if action == "ec2:CreateTags" && n == 5 {
				return cloud.Faultf("TagLimitExceeded", "The resource has too many tags.")
			}
			return nil
		})
		tagStack(c, s.ID, `"team": "b"`).OK(tagged)
		expectUnchanged("UPDATE_ROLLBACK_COMPLETE")
		expectTag("team", "a")

		c.Root.JSON("tagging:UntagResources", `{"ResourceARNList": ["`+s.ID+`"], "TagKeys": ["team"]}`).OK(tagged)
		expectUnchanged("UPDATE_COMPLETE")
		expectTag("team", "")
		expectTag("own", "c")

		c.Root.Query("ec2:StartInstances", "InstanceId.1", s.PhysicalID("ByType")).OK()
		if s.Update(text).PhysicalID("ByReference") == before["ByReference"].ID {
			c.T.Error("an ordinary update has ignored the new image")
		}
	})
}

func TestTaggingOnlyTagsEachType(t *testing.T) {
	t.Parallel()
	for _, f := range typeFixtures(t) {
		t.Run(f.name, func(t *testing.T) {
			simulateFaults(t, func(in *injector) {
				s := in.c.Stack("test").Create(f.text, f.args(in.c, 1)...)
				before := s.Resources()
				in.arm(nil)
				tagStack(in.c, s.ID, `"team": "a"`).OK(tagged)
				s.Expect("UPDATE_COMPLETE")
				expectOnlyTagCalls(in)
				sameID := func(a, b cfntest.Resource) bool { return a.ID == b.ID }
				if after := s.Resources(); !maps.EqualFunc(before, after, sameID) {
					t.Errorf("tagging has turned %v into %v", before, after)
				}
			})
		})
	}
}

func TestTaggingKeepsWhatARollbackHasSkipped(t *testing.T) {
	simulateFaults(t, func(in *injector) {
		c := in.c
		s := c.Stack("test").Create(valueTemplate("a", "old"))
		in.arm(func(action string, n int) error {
			if action == "ssm:PutParameter" && n > 1 {
				return cloud.Faultf(cloud.AccessDenied, "The call is denied.")
			}
			return nil
		})
		s.Start("UpdateStack", newFixture(c.T, "", valueTemplate("a", "new")).with(c, saboteur, map[string]any{
			"Type": "AWS::CloudFormation::WaitCondition", "DependsOn": "Value",
			"CreationPolicy": map[string]any{"ResourceSignal": map[string]any{"Timeout": "PT1S"}}})).OK()
		s.Expect("UPDATE_ROLLBACK_FAILED").Call("ContinueUpdateRollback", "--ResourcesToSkip.member.1=Value").OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE")
		in.arm(nil)
		tagStack(c, s.ID, `"team": "a"`).OK(tagged)
		s.Expect("UPDATE_COMPLETE")
		expectValue(c, "a", "new")
	})
}

// halfTaggedDevice returns a stack whose rollback has failed halfway through the tags of a virtual MFA device. An
// ordinary update would delete such a device, and create another.
func halfTaggedDevice(in *injector) *cfntest.Stack {
	s := in.c.Stack("test").Create(`Resources:
  Device: {Type: AWS::IAM::VirtualMFADevice, Properties: {Users: []}}
  Value: {Type: AWS::SSM::Parameter, DependsOn: Device, Properties: {Type: String, Value: x}}`,
		"--Tags.member.1.Key=team", "--Tags.member.1.Value=a")
	in.arm(func(action string, n int) error {
		if action == "ssm:AddTagsToResource" || action == "iam:TagMFADevice" && n == 2 {
			return cloud.Faultf(cloud.AccessDenied, "The call is denied.")
		}
		return nil
	})
	tagStack(in.c, s.ID, `"team": "b", "more": "c"`).OK(tagged)
	s.Expect("UPDATE_ROLLBACK_FAILED")
	expectOnlyTagCalls(in)
	return s
}

func TestRollbackOfTaggingRecreatesNothing(t *testing.T) {
	simulateFaults(t, func(in *injector) {
		s := halfTaggedDevice(in)
		s.Call("ContinueUpdateRollback").OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE")
		expectOnlyTagCalls(in)
		in.c.Root.Query("iam:ListMFADeviceTags", "SerialNumber", s.PhysicalID("Device")).OK("<Value>a<")
	})
}

func TestTaggingRefusesAnUnfinishedStack(t *testing.T) {
	simulateFaults(t, func(in *injector) {
		s := halfTaggedDevice(in)
		s.Call("ContinueUpdateRollback", "--ResourcesToSkip.member.1=Device").OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE")
		tagStack(in.c, s.ID, `"team": "b"`).OK("ValidationError", "Device", "Update the stack first")
	})
}

package browser

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
)

// fillStack adds a stack, and a change set that replaces one resource and modifies another.
func (s *site) fillStack() {
	const hostile = consoletest.Hostile
	template := `{"Description": ` + quote(hostile) + `,
  "Parameters": {
    "Note": {"Type": "String", "Description": ` + quote(hostile) + `},
    "Stage": {"Type": "String", "Default": "test", "AllowedValues": ["test", "live"]},
    "Password": {"Type": "String", "Default": "", "NoEcho": true}},
  "Resources": {
    "Jobs": {"Type": "AWS::SQS::Queue", "Properties": {"QueueName": {"Ref": "Stage"}}},
    "Setting": {"Type": "AWS::SSM::Parameter", "DeletionPolicy": "Retain",
      "Properties": {"Type": "String", "Value": "x", "Description": {"Ref": "Note"}}}},
  "Outputs": {"Note": {"Value": {"Ref": "Note"}, "Description": ` + quote(hostile) + `}}}`
	s.Root.Query("cloudformation:CreateStack", "StackName", "shop", "TemplateBody", template,
		"Parameters.member.1.ParameterKey", "Note", "Parameters.member.1.ParameterValue", hostile).OK()
	s.await(s.Root, ">CREATE_COMPLETE<", "cloudformation:DescribeStacks")
	s.Root.Query("cloudformation:CreateChangeSet", "StackName", "shop", "ChangeSetName", "go-live",
		"TemplateBody", template,
		"Parameters.member.1.ParameterKey", "Note", "Parameters.member.1.ParameterValue", "Open",
		"Parameters.member.2.ParameterKey", "Stage", "Parameters.member.2.ParameterValue", "live").OK()
}

func TestStackFromFile(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const template = "\uFEFFParameters:\r\n  Password: {Type: String, NoEcho: true}\r\nResources:\r\n" +
		"  Jobs: {Type: AWS::SQS::Queue}\r\n" +
		"  Ready:\r\n    Type: AWS::CloudFormation::WaitCondition\r\n    DependsOn: Jobs\r\n" +
		"    CreationPolicy: {ResourceSignal: {Timeout: PT1H}}\r\n"
	small, large := filepath.Join(t.TempDir(), "small.yaml"), filepath.Join(t.TempDir(), "large.yaml")
	s.Must(os.WriteFile(small, []byte(template), 0o600))
	s.Must(os.WriteFile(large, []byte(template+strings.Repeat("#", 51_200)), 0o600))

	s.login(s.Root.Account)
	s.Open("/stacks/create")
	s.Fill("Name", "shop")
	s.ChooseFiles("File", large)
	s.Await("[role=alert]", "Upload it to a bucket")
	s.ChooseFiles("File", small)
	s.Until(`document.querySelector("textarea").value.includes("Ready")`)
	s.Follow("Next")
	s.Fill("Password", "secret")
	s.Follow("Create")

	// The page is not loaded again from here on.
	s.Await("tbody tr:first-child", "Ready")
	s.Root.Query("cloudformation:SignalResource", "StackName", "shop", "LogicalResourceId", "Ready", "UniqueId", "test",
		"Status", "FAILURE").OK()
	s.Await("main > .heading", "ROLLBACK_COMPLETE")
	s.Await("main > .notice", "First failure: Ready")
	s.Check()
}

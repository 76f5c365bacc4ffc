package access

import (
	"time"

	"eucad/api/service"
	"eucad/api/service/servicetest"
)

const stackTemplate = `{"Description": "` + marker + `", "Resources": {"Target": {"Type": "AWS::CDK::Metadata"}}}`

func (f *fixture) addStack() {
	f.Root.Query("cloudformation:CreateStack", "StackName", "target", "TemplateBody", stackTemplate).OK()
	for f.Root.Query("cloudformation:DescribeStacks").OK().Field("StackStatus") != "CREATE_COMPLETE" {
		time.Sleep(10 * time.Millisecond)
	}
	f.Root.Query("cloudformation:CreateChangeSet", "StackName", "target", "ChangeSetName", "target",
		"UsePreviousTemplate", "true").OK()
}

// stackRequests name the stack also where the model does not require that.
func (f *fixture) stackRequests(s service.Service, m *model) (all []request) {
	values := map[string]string{"StackName": "target", "ChangeSetName": "target", "LogicalResourceId": "Target",
		"TemplateBody": `{"Resources": {"Other": {"Type": "AWS::CDK::Metadata"}}}`, "ExportName": "target",
		"StackPolicyBody":             `{"Statement": {"Effect": "Allow", "Principal": "*", "Action": "*", "Resource": "*"}}`,
		"EnableTerminationProtection": "true", "StackDriftDetectionId": "target", "Status": "SUCCESS", "UniqueId": "i"}
	for _, action := range s.Served() {
		var parameters []string
		for _, member := range m.Structs[action+"Input"] {
			if value := values[member.In]; value != "" && action+member.In != "GetTemplateSummaryTemplateBody" {
				parameters = append(parameters, member.In, value)
			}
		}
		name := "cloudformation:" + action
		all = append(all, request{name, func(c *servicetest.Client) *servicetest.Response {
			return c.Query(name, parameters...)
		}})
	}
	return all
}

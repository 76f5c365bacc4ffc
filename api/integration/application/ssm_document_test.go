package application

import (
	"encoding/json"
	"strings"
	"testing"

	"eucad/api/ssm/wire"
)

func scriptDocument(parameters, line string) string {
	return `schemaVersion: "2.2"
parameters: {` + parameters + `}
mainSteps:
- name: main
  action: aws:runShellScript
  inputs:
    runCommand:
    - # a comment
    - ` + line
}

func TestDocumentsThatWouldFailOnEachInstance(t *testing.T) {
	simulateAgents(t, func(s *agentSite) {
		const invalid = "InvalidDocumentContent"
		s.ssm("CreateDocument", yamlDocument, scriptDocument("", "echo Status: done")).Fails(invalid, "Line 9", "quotes")
		s.ssm("CreateDocument", yamlDocument, scriptDocument("", "echo {{ missing }}")).Fails(invalid, "Line 9", "'missing'")
		s.ssm("CreateDocument", `"Name": "echo", "Content": %q`, echoDocument("a")).Fails(invalid, "DocumentFormat")
		s.ssm("CreateDocument", yamlDocument,
			scriptDocument("", "docker ps --format '{{if .ID}}{{.ID}}{{end}}' {{ssm:/flags}}")).OK()
		s.ssm("UpdateDocument", `"Name": "echo", "Content": %q`, echoDocument("a")).Fails(invalid, "DocumentFormat")
	})
}

func TestDocumentKeepsScalarsAndOrder(t *testing.T) {
	simulateAgents(t, func(s *agentSite) {
		a := s.launch("web")
		s.ssm("CreateDocument", yamlDocument, scriptDocument(`ver: {type: String, default: 1.10, allowedValues: [1.10, 2]},
 all: {type: StringList, default: [3.20, x]}`, "echo {{ ver }}")).OK(`"DefaultValue":"1.10"`)
		s.ssm("SendCommand", webTargets+`, "DocumentName": "echo", "Parameters": {"ver": ["1.1"]}`).Fails("InvalidParameters")
		s.ssm("SendCommand", webTargets+`, "DocumentName": "echo"`).OK()
		job, err := json.Marshal(a.next().Job)
		for _, want := range []string{`{"all":["3.20","x"],"ver":"1.10"}`, `"allowedValues":["1.10","2"]`} {
			if !strings.Contains(string(job), want) {
				s.t.Errorf("the agent's job lacks %s: %s, %v", want, job, err)
			}
		}
		for name, want := range map[string]string{"echo": "ver all",
			"AWS-RunShellScript": "commands workingDirectory executionTimeout",
			"AWS-RunDocument":    "sourceType sourceInfo documentParameters"} {
			var out wire.DescribeDocumentOutput
			s.ssm("DescribeDocument", `"Name": %q`, name).Decode(&out)
			var got []string
			for _, p := range out.Document.Parameters {
				got = append(got, *p.Name)
			}
			if strings.Join(got, " ") != want {
				s.t.Errorf("%s has the parameters %v, want %s", name, got, want)
			}
		}
	})
}

// The agent would stop the job after one hour.
func TestTimeoutAboveTwoDaysIsRefused(t *testing.T) {
	simulateAgents(t, func(s *agentSite) {
		const in = webTargets + `, %q: "AWS-RunShellScript", "Parameters": {"commands": ["x"], "executionTimeout": [%q]}`
		for action, member := range map[string]string{"SendCommand": "DocumentName", "CreateAssociation": "Name"} {
			s.ssm(action, in, member, "259200").Fails("InvalidParameters", "172800")
			s.ssm(action, in, member, "172800").OK()
		}
		id := s.ssm("ListAssociations", "").Field("AssociationId")
		s.ssm("ListAssociationVersions", `"AssociationId": %q`, id).OK(`"AssociationVersion":"1"`, "172800")
		ssmCall(s.Other, "ListAssociationVersions", `"AssociationId": %q`, id).Fails("AssociationDoesNotExist")
	})
}

func TestInventoryIsEmpty(t *testing.T) {
	simulateAgents(t, func(s *agentSite) {
		s.ssm("ListInventoryEntries", `"InstanceId": "i-12345678", "TypeName": "AWS:Application"`).OK(`"Entries":[]`)
		s.ssm("GetInventory", "").OK(`"Entities":[]`)
		s.do("ec2:DescribeSnapshotTierStatus").OK("<snapshotTierStatusSet/>")
	})
}

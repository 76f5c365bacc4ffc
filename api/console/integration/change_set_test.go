package integration

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestChangeSetOfWebService(t *testing.T) {
	withStacks(t, func(t *testing.T, s stackSite) {
		example, err := os.ReadFile("../../../docs/examples/cloudformation/web-service.yaml")
		s.Must(err)
		// Simulated guests send no signals.
		template := strings.NewReplacer("WaitOnResourceSignals: true", "MaxBatchSize: 1",
			"    CreationPolicy:\n      ResourceSignal: {Count: 2, Timeout: PT15M}\n", "").Replace(string(example))
		image := s.Equip()
		form := s.draft("web", template).Has("Choose…", "("+image+")").Fill("Image", image)
		p := form.Press("Create")
		time.Sleep(5 * time.Minute)
		p = s.later(p).Has("web CREATE_COMPLETE")
		const rolling = "Servers replaces its 2 instances in a rolling update, 1 at a time. It keeps at least 2 in service."
		preview := s.later(p.Click("Update").Fill("Release", "2").Press("Preview changes")).
			Has(rolling, "Instances replaced 2", "LaunchTemplateData.UserData",
				`- echo "1 $id" >/www/index.html + echo "2 $id" >/www/index.html`,
				"LaunchTemplate.Version 1 → known after the update").Lacks("t2.nano", "SignalResource", "IyEv")
		preview.Click("Execute").Has(rolling, "Instances replaced 2")

		hidden := strings.Replace(template, "  Release:\n", "  Release:\n    NoEcho: true\n", 1)
		hidden = strings.Replace(hidden, "AutoScalingRollingUpdate:", "AutoScalingScheduledAction: {}\n#", 1)
		hidden = regexp.MustCompile(`(?m)^ +(MinInstances|MaxBatch|PauseTime|SuspendProcesses).*\n`).
			ReplaceAllString(hidden, "")
		s.later(p.Click("Update").Fill("Template", hidden).Fill("Release", "x7").Press("Preview changes")).
			Has("LaunchTemplateData.UserData It has a secret", "Servers has no rolling update policy").
			Lacks("x7", "Instances replaced")
	})
}

func TestListParametersKeepTheirOrder(t *testing.T) {
	withStacks(t, func(t *testing.T, s stackSite) {
		for _, name := range []string{"a", "b"} {
			s.Root.Query("ec2:CreateSecurityGroup", "GroupName", name, "GroupDescription", name).OK()
		}
		p := s.later(s.draft("list", `Parameters:
  Groups: {Type: "List<AWS::EC2::SecurityGroup::GroupName>", Default: "b,a"}
Resources:
  Setting: {Type: AWS::SSM::Parameter, Properties: {Type: String, Value: !Select [0, !Ref Groups]}}
`).Press("Create")).Has("list CREATE_COMPLETE")
		s.later(p.Click("Update").Press("Preview changes")).Has("didn't contain changes")
		b := s.Root.Query("ec2:DescribeSecurityGroups", "GroupName.1", "b").OK()
		s.later(p.Click("Update").Check("b ("+b.Field("groupId")+") in "+b.Field("vpcId"), false).Press("Preview changes")).
			Has("Value b → a")
	})
}

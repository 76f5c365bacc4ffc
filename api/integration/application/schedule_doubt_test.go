package application

import (
	"strings"
	"testing"
	"time"
)

// associate runs a script on the instances with the role web, on a schedule only.
func (s *agentSite) associate(schedule string) (id string) {
	s.t.Helper()
	return s.ssm("CreateAssociation", `"Name": "AWS-RunShellScript", "Parameters": {"commands": ["rm -r /data"]},
		"ApplyOnlyAtCronInterval": true, "ScheduleExpression": %q, `+webTargets, schedule).OK().Field("AssociationId")
}

func TestWrongClockStartsNoAssociation(t *testing.T) {
	simulateMishaps(t, func(s *mishapSite) {
		agents := newAgentSite(s.scalingSite)
		agent := agents.launch("web")
		agents.associate(s.now().Add(90 * day).Format("at(2006-01-02T15:04:05)"))
		agents.associate("cron(0 0 ? 6 * *)")
		restart := func(ahead time.Duration) {
			s.restartAhead(ahead)
			agent.Agent = s.Agent(agent.Instance)
			agent.connect()
			wait(2 * time.Minute)
		}
		restart(twoYears)
		agent.expectNothing()
		restart(0)
		agent.expectNothing()

		restart(91 * day)
		agent.expectNothing()
		s.operator("POST /deletions/resume") // the date is right
		wait(time.Minute)
		agents.ssm("ListCommands", "").OK("AWS-RunShellScript")
	})
}

func TestScheduleContinuesInAPause(t *testing.T) {
	simulateMishaps(t, func(s *mishapSite) {
		me := user{s.Root, s.t}
		queue := me.queue("q")
		for name, schedule := range map[string]string{"hourly": "cron(30 * * * ? *)", "wipe": "cron(0 0 1 6 ? 2000)"} {
			me.call("PutRule", "Name", name, "ScheduleExpression", schedule).OK()
			me.putTargets(name, target(queue)).OK()
		}
		s.restartAhead(twoYears)
		wait(time.Minute)
		me.expect(queue)
		wait(30 * time.Minute)
		me.expect(queue, "hourly", "hourly") // the first missed time, and the new one
		s.operator("POST /automation/hold")
		s.expectDoctor("also on hold", true)
	})
}

func TestSchedulesWaitForAHold(t *testing.T) {
	simulateMishaps(t, func(s *mishapSite) {
		agents, me := newAgentSite(s.scalingSite), user{s.Root, s.t}
		agent, queue := agents.launch("web"), me.queue("q")
		agents.associate(s.now().Add(time.Minute).Format("at(2006-01-02T15:04:05)"))
		me.call("PutRule", "Name", "r", "ScheduleExpression", "cron(2 0 * * ? *)").OK()
		me.putTargets("r", target(queue)).OK()
		s.operator("POST /automation/hold")
		wait(5 * time.Minute)
		agent.expectNothing()
		me.expect(queue)

		s.operator("POST /automation/release")
		wait(time.Minute)
		agents.ssm("ListCommands", "").OK("AWS-RunShellScript")
		me.expect(queue, "T00:02:00Z")
	})
}

func TestSuspensionDropsRunsDuringAHold(t *testing.T) {
	simulateMishaps(t, func(s *mishapSite) {
		me := user{s.Root, s.t}
		queue := me.queue("q")
		me.call("PutRule", "Name", "r", "ScheduleExpression", "cron(2 0 * * ? *)").OK()
		me.putTargets("r", target(queue)).OK()
		s.operator("POST /automation/hold")
		s.operator("POST /accounts/first/suspend")
		wait(5 * time.Minute)
		s.operator("POST /accounts/first/resume")
		s.operator("POST /automation/release")
		wait(time.Minute)
		me.expect(queue)
	})
}

// The runs belong to the background, where a hold shows them apart from the call.
func TestUpdateDocumentOnlyMarksAssociations(t *testing.T) {
	simulateMishaps(t, func(s *mishapSite) {
		agents := newAgentSite(s.scalingSite)
		agent := agents.launch("web")
		agents.ssm("CreateDocument", yamlDocument, echoDocument("one")).OK()
		agents.ssm("CreateAssociation", `"Name": "echo", "DocumentVersion": "$LATEST", `+webTargets).OK()
		agent.finish("Success", "")
		s.operator("POST /automation/hold")
		agents.ssm("UpdateDocument", yamlDocument, echoDocument("two")).OK()
		agents.ssm("UpdateDocument", yamlDocument, echoDocument("three")).OK()
		agent.expectNothing()
		s.operator("POST /automation/release")
		s.restartAhead(0)
		agent.Agent = s.Agent(agent.Instance)
		content := string(agent.connect().finish("Success", "").Job.DocumentContent)
		if !strings.Contains(content, "three") {
			s.t.Errorf("the latest version has not run: %s", content)
		}
	})
}

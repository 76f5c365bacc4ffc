package integration

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/api/ssm/agenttest"
	"eucad/roles/sim"
	"eucad/scripts/tier"
)

func withAWSNames(o *sim.Options) { o.Config.AWSNames = "regional" }

func (s *streamSite) connectAgent() (*agenttest.Agent, <-chan agenttest.Order) {
	s.Root.AddAgentRole()
	s.Root.Query("ec2:AssociateIamInstanceProfile", "InstanceId", s.ids[0], "IamInstanceProfile.Name", "agent").OK()
	return s.ConnectAgent(s.ids[0])
}

func TestShell(t *testing.T) {
	s := newStreamSite(t, 1, withAWSNames)
	b, path := s.Login(s.Root), "/instances/"+s.ids[0]+"/shell"
	b.Get(path).Has("No role").Lacks("No route")
	s.refused(b, path, "No role", false)
	agent, orders := s.connectAgent()
	b.Get(path).Has("aws ssm start-session")
	s.refused(s.Login(s.ReadOnlyUser()), path, "Not allowed", false)
	s.Login(s.Other).Get(path).Is(404)
	open := func() (socket, *agenttest.End, string) {
		c := s.present(b, path, s.ask(b, path).Ticket)
		id := (<-orders).Session.SessionID
		shell, err := agent.Accept(t.Context(), id)
		s.Must(err)
		io.WriteString(shell, "$ ")
		return c.expect("ready").expect("$ "), shell, id
	}

	c, shell, id := open()
	go io.Copy(shell, shell)
	pasted := strings.Repeat("0123456789", 500)
	c.send(pasted).expect(pasted)
	b.Get("/commands/sessions").Has("Connected").Select(id).Press("Terminate").Press("Terminate").Has("Terminated")
	c.endsWith(closeFinal, "ended")

	c, shell, _ = open()
	c.CloseNow()
	if _, err := io.ReadAll(shell); !strings.HasPrefix(fmt.Sprint(err), "closed") {
		t.Errorf("after the tab has closed, the shell gets %v", err)
	}
}

func TestCommandPages(t *testing.T) {
	s := newStreamSite(t, 1, withAWSNames)
	agent, orders := s.connectAgent()
	b := s.Login(s.Root)
	p := b.Get("/commands").Click("Run command").Fill("commands", "cd /\r\nls").Fill("Targets", "Role=web").Press("Run").
		Refused("Targets", "tag:KEY").Fill("Targets", s.ids[0]).Press("Run").Has("Pending")
	job := <-orders
	if got := fmt.Sprintf("%q", job.Job.Parameters["commands"]); got != `["cd /" "ls"]` {
		t.Errorf("the agent has received %s", got)
	}
	s.Must(agent.Reply(job.JobID, "Success", consoletest.Hostile))
	tier.WaitUntil(t, "the command has ended", func() bool {
		return s.Root.JSON("ssm:ListCommands", "{}").Field("Status") == "Success"
	})
	p.Click("Output").Has(consoletest.Hostile)

	document := b.Get("/commands/documents").Click("Create document").Fill("Name", "status").Press("Create").Has("uptime")
	document.Click("Edit").Fill("Content", "{").Press("Save").Refused("Content", "well-formed").
		Fill("Content", `{"schemaVersion": "2.2", "mainSteps": [{"name": "other", "action": "aws:runShellScript"}]}`).
		Press("Save").Has("Version 2", "other")
	association := b.Get("/commands/associations").Click("Create association").Fill("Document", "status").Changed().
		Fill("Targets", "*").Press("Create").Click("Edit").Fill("Schedule", "rate(1 day)").Press("Save").Has("rate(1 day)")
	b.Crawl("/commands")
	association.Click("Delete").Press("Delete").Has("No associations")
	document.Click("Delete").Press("Delete")
	s.Root.JSON("ssm:GetDocument", `{"Name": "status"}`).Fails("InvalidDocument")
}

package application

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/service/servicetest"
	"eucad/api/ssm/agenttest"
	"eucad/store/cloud"
)

// An agentSite launches instances whose SSM Agents the test plays.
type agentSite struct {
	*scalingSite
	vpc string
}

func newAgentSite(site *scalingSite) *agentSite {
	s := &agentSite{site, site.do("ec2:DescribeVpcs Filter.1.Name=is-default Filter.1.Value.1=true").Field("vpcId")}
	s.Root.AddAgentRole()
	s.tag(s.vpc, cloud.AWSNamesTag, cloud.AWSNamesRegional)
	return s
}

func simulateAgents(t *testing.T, test func(*agentSite)) {
	simulate(t, func(s *scalingSite) { test(newAgentSite(s)) })
}

func (s *agentSite) tag(id, key, value string) {
	s.do("ec2:CreateTags ResourceId.1=" + id + " Tag.1.Key=" + key + " Tag.1.Value=" + value).OK()
}

func ssmCall(c *servicetest.Client, action, format string, args ...any) *servicetest.Response {
	return c.JSON("ssm:"+action, "{"+fmt.Sprintf(format, args...)+"}")
}

func (s *agentSite) ssm(action, format string, args ...any) *servicetest.Response {
	return ssmCall(s.Root, action, format, args...)
}

type testAgent struct {
	*agenttest.Agent
	site   *agentSite
	orders <-chan agenttest.Order
}

const launchWithAgent = "ec2:RunInstances MinCount=1 MaxCount=1 IamInstanceProfile.Name=agent" + version + "1"

// launch returns the connected agent of a new instance that has the tag Role.
func (s *agentSite) launch(role string) *testAgent {
	id := s.change(launchWithAgent).Field("instanceId")
	s.tag(id, "Role", role)
	return (&testAgent{Agent: s.Agent(id), site: s}).connect()
}

func (a *testAgent) connect() *testAgent {
	a.site.t.Helper()
	// A pass of the dispatcher that overlaps the connection may send a job twice. The real agent drops the second.
	synctest.Wait()
	orders, err := a.Connect(a.site.t.Context())
	a.site.Must(err)
	a.orders = orders
	wait(time.Millisecond)
	return a
}

func (a *testAgent) disconnect() {
	a.Disconnect()
	wait(time.Millisecond)
}

func (a *testAgent) received() (all []agenttest.Order) {
	for wait(100 * time.Millisecond); len(a.orders) > 0; {
		all = append(all, <-a.orders)
	}
	return all
}

// next returns the only order that has arrived.
func (a *testAgent) next() agenttest.Order {
	a.site.t.Helper()
	all := a.received()
	if len(all) != 1 {
		a.site.t.Fatalf("%s has received %d orders, want 1", a.Instance, len(all))
	}
	return all[0]
}

func (a *testAgent) expectNothing() {
	a.site.t.Helper()
	if all := a.received(); len(all) > 0 {
		a.site.t.Fatalf("%s has received %s %s, want nothing", a.Instance, all[0].Type, all[0].JobID)
	}
}

// finish answers the next job.
func (a *testAgent) finish(status, output string) agenttest.Order {
	a.site.t.Helper()
	o := a.next()
	a.site.Must(a.Reply(o.JobID, status, output))
	wait(100 * time.Millisecond)
	return o
}

const (
	shellScript = `"DocumentName": "AWS-RunShellScript", "Parameters": {"commands": ["echo hush-input"]}, `
	webTargets  = `"Targets": [{"Key": "tag:Role", "Values": ["web"]}]`
)

func (a *testAgent) command(c *servicetest.Client) *servicetest.Response {
	return ssmCall(c, "SendCommand", shellScript+`"InstanceIds": [%q]`, a.Instance)
}

func (a *testAgent) send() string { return a.command(a.site.Root).OK().Field("CommandId") }

func (a *testAgent) expect(command, state string, texts ...string) {
	a.site.t.Helper()
	wait(100 * time.Millisecond)
	a.site.ssm("GetCommandInvocation", `"CommandId": %q, "InstanceId": %q`, command, a.Instance).
		OK(append(texts, `"StatusDetails":"`+state+`"`)...)
}

func (s *agentSite) operate(verb string) {
	adminCall(s.t, s.Site, "POST", "/accounts/"+s.Root.Account+"/"+verb, new(any))
}

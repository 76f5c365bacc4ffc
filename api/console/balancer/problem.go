package balancer

import (
	"fmt"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/module/elb"
)

// maxProblems is how many a page explains.
const maxProblems = 4

// judge gives the page of a load balancer or a target group its verdict, and a notice for each problem.
func (s Sources) judge(r *page.Request, p *ui.Page, arn string) elb.Report {
	report, err := s.examine(r, arn)
	if p.Status = verdictOf(arn, report.Verdict); err != nil {
		p.Body = append(p.Body, ui.Failed(err))
	}
	for i, problem := range report.Problems {
		if i == maxProblems {
			p.Body = append(p.Body, ui.Paragraph(fmt.Sprintf("%d more problems are not shown.", len(report.Problems)-i)))
			break
		}
		p.Body = append(p.Body, s.explain(r, problem))
	}
	return report
}

// explain returns a problem with its causes, and with the buttons that lead to a fix.
func (s Sources) explain(r *page.Request, p elb.Problem) ui.Notice {
	n := ui.Notice{Tone: verdict(p.Effect).Tone, Title: p.Text}
	seen := &reasons{r: r, visible: map[string]bool{}}
	for _, b := range p.Blocks {
		n.Items = append(n.Items, seen.block(b))
	}
	name := r.Value("name")
	switch p.Kind {
	case elb.NoListener:
		n.Actions = []ui.Action{addListenerButton(r)}
	case elb.ClosedPort:
		n.Actions = []ui.Action{r.Action("Allow clients",
			page.URL("/load-balancers/allow", "name", name, "port", fmt.Sprint(p.Port)), authorize), securityGroupsButton(r)}
	case elb.DeniedPort:
		n.Text = "Change the rule with aws ec2 replace-network-acl-entry, or choose other subnets."
		n.Actions = []ui.Action{subnetsButton(r)}
	case elb.NoRoute:
		n.Text = "Add the route on the subnet's page, or choose public subnets."
		n.Actions = []ui.Action{subnetsButton(r)}
	case elb.ExpiredCertificate:
		n.Text = "Replace the certificate, or edit the listener and choose another one."
		n.Actions = []ui.Action{{Label: "Open certificates", URL: "/certificates"}}
	case elb.NoTargets:
		if n.Actions = []ui.Action{registerButton(r, p.Group)}; isClassic(name) {
			n.Actions[0] = registerButton(r, name)
		}
	case elb.FailingTargets:
		if failing := s.diagnose(r, p.Group); failing.first.id != "" && p.Effect != elb.Starting {
			n.Text, n.Items = "For example, "+failing.first.id+":", failing.of(failing.first, failing.description).Items
		}
		if !isClassic(name) && !isGroup(name) {
			n.Actions = []ui.Action{{Label: "Open the target group", URL: Link(p.Group).URL}}
		}
	}
	return n
}

func addListenerButton(r *page.Request) ui.Action {
	return button(r, "Add listener", "/load-balancers/add-listener",
		either(r.Value("name"), "CreateLoadBalancerListeners", "CreateListener"))
}

// registerButton is for a target group or a Classic Load Balancer.
func registerButton(r *page.Request, name string) ui.Action {
	if isClassic(name) {
		return buttonFor(r, name, "Register instances", "/load-balancers/register", "RegisterInstancesWithLoadBalancer")
	}
	return buttonFor(r, name, "Register targets", "/target-groups/register", "RegisterTargets")
}

package balancer

import (
	"fmt"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"eucad/api/console/page"
	"eucad/api/console/resourcemap"
	"eucad/api/console/ui"
	classic "eucad/api/elb/wire"
)

// frame returns the page of a load balancer, with the lanes and the sections of its kind.
func (s Sources) frame(
	r *page.Request, lb Summary, draw func(*drawing) ([]resourcemap.Lane, error), sections ...ui.Component,
) *ui.Page {
	p := &ui.Page{Title: Link(lb.Name).Text, Parent: balancers, Live: true, Styles: []string{resourcemap.Styles},
		Actions: []ui.Action{button(r, "Delete", "/load-balancers/delete", "DeleteLoadBalancer").As(ui.Danger)}}
	report := s.judge(r, p, lb.ARN)
	if why := s.LogFailure(lb.ARN); why != "" && r.May(prefix+"DescribeLoadBalancerAttributes") {
		p.Body = append(p.Body, ui.Notice{Tone: ui.Warning, Title: "Access logs are not delivered", Text: why})
	}
	var addresses ui.Value
	for _, a := range report.Addrs {
		addresses.Items = append(addresses.Items, ui.Mono(a.String()))
	}
	var d ui.Details
	d.Add("DNS name", ui.Mono(lb.DNSName))
	d.Add("IP addresses", addresses)
	d.Add("Type", ui.Value{Text: lb.Type, Note: lb.Scheme})
	if lb.state != "" {
		d.Add("State of its nodes", ui.Text(lb.state))
	}
	d.Add("VPC", ui.Resource(lb.VpcID))
	d.Add("Zones", each(lb.Zones, ui.Text))
	d.Add("Subnets", each(lb.Subnets, ui.Resource))
	d.Add("Security groups", each(lb.SecurityGroups, ui.Resource))
	d.Add("Created", ui.Time(lb.created))
	d.Add("ARN", ui.Mono(lb.ARN))
	details := ui.Section{Title: "Details", Body: []ui.Component{d}, Actions: []ui.Action{subnetsButton(r)}}
	if len(lb.SecurityGroups) > 0 { // a Network Load Balancer that was created without any cannot get one
		details.Actions = append(details.Actions, securityGroupsButton(r))
	}
	p.Body = append(p.Body, mapSection(&drawing{r: r, report: report}, draw), details, charts(r, lb.ARN, ""))
	p.Body = append(append(p.Body, sections...), attributeSection(r), tagSection(r, balancers, lb.Name))
	return p
}

func (s Sources) detail(r *page.Request) (*ui.Page, error) {
	lb, err := named(r, readBalancers)
	if err != nil {
		return nil, err
	}
	return s.frame(r, summarize(lb), (*drawing).lanes), nil
}

func (s Sources) classicDetail(r *page.Request) (*ui.Page, error) {
	lb, err := named(r, readClassic)
	if err != nil {
		return nil, err
	}
	summary := summarizeClassic(r, lb)
	draw := func(d *drawing) ([]resourcemap.Lane, error) { return d.classicLanes(lb, summary.ARN), nil }
	return s.frame(r, summary, draw, s.instanceSection(r, summary),
		checkSection(r, classicCheckFields(lb.HealthCheck), balancers, "ConfigureHealthCheck"), policyCommands(lb)), nil
}

// policyCommands manages the policies that the map shows. It is nil if there are none.
func policyCommands(lb *classic.LoadBalancerDescription) ui.Component {
	name := " --load-balancer-name " + shellescape.Quote(*lb.LoadBalancerName)
	var commands []string
	for _, d := range lb.ListenerDescriptions {
		if len(d.PolicyNames) > 0 {
			commands = append(commands, fmt.Sprintf(
				"aws elb set-load-balancer-policies-of-listener%s --load-balancer-port %d --policy-names '[]'",
				name, *d.Listener.LoadBalancerPort))
		}
	}
	for _, d := range lb.BackendServerDescriptions {
		commands = append(commands, fmt.Sprintf(
			"aws elb set-load-balancer-policies-for-backend-server%s --instance-port %d --policy-names '[]'",
			name, *d.InstancePort))
	}
	if commands == nil {
		return nil
	}
	return ui.Box("Policies", ui.Code{Label: "Remove a port's policies", Text: strings.Join(commands, "\n")},
		ui.Code{Label: "Create a policy", Text: "aws elb create-load-balancer-policy" + name +
			" --policy-name NAME --policy-type-name TYPE"})
}

package home

import (
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/quota"
	"eucad/api/console/ui"
)

// maxShown is how many problems of one kind the page lists, so that an outage cannot hide the other kinds.
const maxShown = 10

// A problem is a resource that needs attention.
type problem struct {
	link, state ui.Value
	cause       string
}

// findings are the result of a check.
type findings struct {
	problems   []problem
	unexamined int // resources that the check has left out, because there are too many
}

func (f *findings) add(link, state ui.Value, cause string) {
	f.problems = append(f.problems, problem{link, state, cause})
}

// A check looks for problems among the resources of one kind.
type check struct {
	kind, plural string
	list         string // the URL of all of them
	permissions  []string
	run          func(*page.Request) (findings, error)
}

// checks returns them with what users notice first.
func (s Sources) checks(uses []quota.Use, usesErr error) []check {
	const elb = "elasticloadbalancing:"
	return []check{
		{"Web service", "web services", "/web-services", []string{"cloudformation:DescribeStacks"}, s.webServices},
		{"Load balancer", "load balancers", "/load-balancers",
			[]string{elb + "DescribeLoadBalancers", elb + "DescribeListeners", elb + "DescribeTargetHealth"}, s.balancers},
		{"Alarm", "alarms", "/alarms?state=In+alarm", []string{"cloudwatch:DescribeAlarms"}, alarms},
		{"Instance", "instances", "/instances", []string{"ec2:DescribeInstanceStatus"}, instances},
		{"Volume", "volumes", "/volumes", []string{"ec2:DescribeVolumeStatus"}, s.volumes},
		{"Auto Scaling group", "Auto Scaling groups", "/auto-scaling-groups",
			[]string{"autoscaling:DescribeAutoScalingGroups", "autoscaling:DescribeScalingActivities"}, groups},
		{"Stack", "stacks", "/stacks", []string{"cloudformation:ListStacks"}, stacks},
		{"Certificate", "certificates", "/certificates", []string{"acm:ListCertificates"}, certificates},
		{"Quota", "quotas", "/quotas?sort=-in-use", []string{quota.UsagePermission},
			func(*page.Request) (findings, error) { return nearlyUsed(uses), usesErr }},
	}
}

func (c *check) permitted(r *page.Request) bool {
	for _, action := range c.permissions {
		if !r.May(action) {
			return false
		}
	}
	return true
}

// attention runs the checks. It says which ones did not run, so that an empty table is never taken for more than it is.
func attention(r *page.Request, checks []check) ui.Component {
	t := ui.Table{Label: "Needs attention", Columns: []string{"Resource", "State", "Cause"}}
	var checked, denied []string
	for _, c := range checks {
		if !c.permitted(r) {
			denied = append(denied, c.plural)
			continue
		}
		switch found, err := c.run(r); {
		case ui.Denied(err): // a policy's conditions or resources can refuse what Request.May allows
			denied = append(denied, c.plural)
		case err != nil:
			t.Add("", ui.Link("All "+c.plural, c.list), ui.Badge("not checked", ui.Warning), ui.Text(ui.Failed(err).Text))
		default:
			checked = append(checked, c.plural)
			c.addRows(&t, found)
		}
	}
	section := ui.Box(t.Label)
	switch {
	case t.Rows != nil:
		section.Body = []ui.Component{t}
	case checked != nil:
		section.Body = []ui.Component{ui.Notice{Tone: ui.Good, Title: "No problems found",
			Text: "Checked: " + strings.Join(checked, ", ") + "."}}
	default:
		return nil
	}
	if denied != nil {
		section.Body = append(section.Body,
			ui.Paragraph("Not checked, because you lack the permissions: "+strings.Join(denied, ", ")+"."))
	}
	return section
}

func (c *check) addRows(t *ui.Table, found findings) {
	for _, p := range found.problems[:min(len(found.problems), maxShown)] {
		p.link.Note = strings.TrimSpace(c.kind + " " + p.link.Note)
		t.Add("", p.link, p.state, ui.Text(p.cause))
	}
	if len(found.problems) > maxShown {
		t.Add("", ui.Link("More "+c.plural, c.list), ui.Value{},
			ui.Textf("Only the first %d that need attention are shown here.", maxShown))
	}
	if found.unexamined > 0 {
		t.Add("", ui.Link("Other "+c.plural, c.list), ui.Badge("not checked", ui.Neutral),
			ui.Textf("There are too many to check them all, so %d were left out.", found.unexamined))
	}
}

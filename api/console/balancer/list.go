package balancer

import (
	"cmp"
	"strings"
	"time"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	classic "eucad/api/elb/wire"
	"eucad/api/elbv2/wire"
	"eucad/store/module/elb"
)

// A Summary is what load balancers of all kinds have.
type Summary struct {
	Name                              string // for Link
	ARN, Type, DNSName, Scheme, VpcID string
	Zones, Subnets, SecurityGroups    []string

	state, addressType string // a Classic Load Balancer has neither
	created            time.Time
}

func readBalancers(r *page.Request, arns ...string) ([]wire.LoadBalancer, error) {
	return r.All(&wire.DescribeLoadBalancersInput{LoadBalancerArns: arns},
		func(out *wire.DescribeLoadBalancersOutput) []wire.LoadBalancer { return out.LoadBalancers })
}

func readClassic(r *page.Request, names ...string) ([]classic.LoadBalancerDescription, error) {
	return r.All(&classic.DescribeLoadBalancersInput{LoadBalancerNames: names},
		func(out *classic.DescribeLoadBalancersOutput) []classic.LoadBalancerDescription {
			return out.LoadBalancerDescriptions
		})
}

func summarize(lb *wire.LoadBalancer) Summary {
	s := Summary{Name: *lb.LoadBalancerArn, ARN: *lb.LoadBalancerArn, Type: *lb.Type, DNSName: *lb.DNSName,
		Scheme: *lb.Scheme, VpcID: *lb.VpcId, SecurityGroups: lb.SecurityGroups, created: *lb.CreatedTime,
		state: *lb.State.Code, addressType: *lb.IpAddressType}
	for _, z := range lb.AvailabilityZones {
		s.Zones, s.Subnets = append(s.Zones, *z.ZoneName), append(s.Subnets, *z.SubnetId)
	}
	return s
}

func summarizeClassic(r *page.Request, lb *classic.LoadBalancerDescription) Summary {
	return Summary{Name: *lb.LoadBalancerName, Type: "classic", DNSName: *lb.DNSName, Scheme: *lb.Scheme,
		ARN:   elb.ARN(r.Site.Region, r.Session.Viewer.Account, "loadbalancer/"+*lb.LoadBalancerName),
		VpcID: *lb.VPCId, Zones: lb.AvailabilityZones, Subnets: lb.Subnets, SecurityGroups: lb.SecurityGroups,
		created: *lb.CreatedTime}
}

// state returns the badge of a target.
func state(name string) ui.Value {
	switch name {
	case "healthy", "InService":
		return ui.Badge(name, ui.Good)
	case "initial", "draining":
		return ui.Badge(name, ui.Busy)
	case "unhealthy", "OutOfService":
		return ui.Badge(name, ui.Bad)
	}
	return ui.State(name)
}

// load returns the page's load balancer.
func load(r *page.Request) (Summary, error) {
	if isClassic(r.Value("name")) {
		lb, err := named(r, readClassic)
		if err != nil {
			return Summary{}, err
		}
		return summarizeClassic(r, lb), nil
	}
	lb, err := named(r, readBalancers)
	if err != nil {
		return Summary{}, err
	}
	return summarize(lb), nil
}

// List returns the account's load balancers.
func List(r *page.Request) ([]Summary, error) {
	return page.Items(r, page.Collection[Summary]{Name: "load balancers", Table: "elb_load_balancer",
		Key:  func(x *Summary) (id, order string) { return x.ARN, x.order() },
		List: func([]string) ([]Summary, error) { return readAll(r) }})
}

func (s *Summary) order() string {
	if s.Type == "classic" {
		return "2" + strings.ToLower(s.Name)
	}
	return "1" + s.ARN
}

func readAll(r *page.Request) (all []Summary, _ error) {
	current, err1 := readBalancers(r)
	for i := range current {
		all = append(all, summarize(&current[i]))
	}
	older, err2 := readClassic(r)
	for i := range older {
		all = append(all, summarizeClassic(r, &older[i]))
	}
	return all, cmp.Or(err1, err2)
}

func (s Sources) list(r *page.Request) (*ui.Page, error) {
	all, err := List(r)
	if err != nil {
		return nil, err
	}
	create := r.Action("Create load balancer", "/load-balancers/create", prefix+"CreateLoadBalancer")
	t := ui.Table{Label: "Load balancers", Columns: []string{"Name", "Health", "Type", "Scheme", "DNS name", "Zones"},
		Empty: ui.Empty{Text: "No load balancers yet. Create one to spread traffic over several instances.",
			Actions: []ui.Action{create}}}
	for _, lb := range all {
		t.Add(lb.ARN, Link(lb.Name), ui.Value{}, ui.Text(lb.Type), ui.Text(lb.Scheme), ui.Mono(lb.DNSName),
			each(lb.Zones, ui.Text))
	}
	return &ui.Page{Title: "Load balancers", Live: true, Body: []ui.Component{s.withHealth(r, t, "Type")},
		Actions: []ui.Action{create.As(ui.Primary)}}, nil
}

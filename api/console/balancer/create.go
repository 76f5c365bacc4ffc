package balancer

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	classic "eucad/api/elb/wire"
	"eucad/api/elbv2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

// A creation makes a load balancer with its security group, target group and listener. If a step fails, the earlier
// ones are undone.
type creation struct {
	r  *page.Request
	lb Summary

	protocol         string // "" without a listener
	port, targetPort int64
	ownGroup         string // the new security group, if any
}

func create(r *page.Request) (page.Outcome, error) {
	c := &creation{r: r, protocol: r.Value("Protocol"),
		lb: Summary{Name: r.Value("Name"), Type: r.Value("Type"), Scheme: r.Value("Scheme"), VpcID: r.Value("VpcId"),
			Subnets: words(r, "Subnets"), SecurityGroups: lookup.PostedGroups(r), addressType: r.Value("IpAddressType")}}
	name, ports, steps := c.lb.Name, []string{"Port", "TargetPort"}, c.current
	if c.lb.Type == "classic" {
		ports, steps, c.protocol = []string{"Listener.LoadBalancerPort", "Listener.InstancePort"}, c.classic, "TCP"
	}
	for _, field := range ports { // several APIs get them, and each has other words for a mistake
		if n, err := strconv.ParseUint(r.Value(field), 10, 16); r.PostForm.Has(field) && (err != nil || n == 0) {
			return page.Outcome{}, page.Invalid(field, "Enter a port from 1 to 65535.")
		}
	}
	c.port, c.targetPort = query.Val(r.Int(ports[0])), query.Val(r.Int(ports[1]))
	err := steps()
	return page.Done(Link(c.lb.Name).URL, "Created %s.", name), err
}

// isNew reports whether the posted name is known to be unused. The APIs return an existing resource that has the same
// settings, and undoing must never delete that. It refuses a name that the input describe finds.
func isNew(r *page.Request, describe any, field, refusal string) (bool, error) {
	if r.Value("Name") == "" {
		return false, page.Invalid("Name", "Enter a name.")
	}
	err := r.Exec(describe)
	if err == nil {
		return false, page.Invalid(field, "%s", refusal)
	}
	return strings.HasSuffix(cloud.FaultCode(err), "NotFound"), nil
}

const nameInUse = "A load balancer with this name already exists."

func (c *creation) allowClients() (err error) {
	if c.protocol == "" || c.r.Value("Clients") == "" {
		return nil
	}
	c.ownGroup, err = allowClients(c.r, c.lb, c.protocol, c.port)
	if !slices.Contains(c.lb.SecurityGroups, c.ownGroup) {
		c.lb.SecurityGroups = append(c.lb.SecurityGroups, c.ownGroup)
	}
	return err
}

// register registers the chosen instances with a target group or a Classic Load Balancer.
func (c *creation) register(name string) error {
	ids := words(c.r, "Targets")
	if len(ids) == 0 {
		return nil
	}
	// The rules come first, because a target that fails its first check needs minutes to become healthy.
	if c.ownGroup != "" && c.r.Value("AllowTargets") != "" {
		if err := allowTargets(c.r, c.lb, c.ownGroup, c.protocol, c.targetPort, ids); err != nil {
			return page.InField("AllowTargets", err)
		}
	}
	return page.InField("Targets", registerTargets(c.r, name, &c.targetPort, ids))
}

func (c *creation) classic() error {
	unused, err := isNew(c.r, &classic.DescribeLoadBalancersInput{LoadBalancerNames: []string{c.lb.Name}},
		"Name", nameInUse)
	if err == nil {
		err = c.allowClients()
	}
	if err != nil {
		return err
	}
	err = c.r.Exec(&classic.CreateLoadBalancerInput{LoadBalancerName: &c.lb.Name, Scheme: c.r.Optional("Scheme"),
		Subnets: c.lb.Subnets, SecurityGroups: c.lb.SecurityGroups, Listeners: postedClassicListener(c.r)})
	if err != nil {
		return err
	}
	if unused {
		undoWith(c.r, Link(c.lb.Name), &classic.DeleteLoadBalancerInput{LoadBalancerName: &c.lb.Name})
	}
	return c.register(c.lb.Name)
}

// current creates an Application or Network Load Balancer.
func (c *creation) current() error {
	unused, err := isNew(c.r, &wire.DescribeLoadBalancersInput{Names: []string{c.lb.Name}}, "Name", nameInUse)
	if err == nil {
		err = c.allowClients()
	}
	if err != nil {
		return err
	}
	in := &wire.CreateLoadBalancerInput{Subnets: c.lb.Subnets, SecurityGroups: c.lb.SecurityGroups}
	out, err := c.r.Call[wire.CreateLoadBalancerOutput](c.r.Bind(in, "Name", "Scheme", "Type", "IpAddressType"))
	if err != nil {
		return err
	}
	c.lb = summarize(&out.LoadBalancers[0])
	if unused {
		undoWith(c.r, Link(c.lb.ARN), &wire.DeleteLoadBalancerInput{LoadBalancerArn: &c.lb.ARN})
	}
	if c.protocol == "" {
		return nil
	}
	group := c.r.Value("TargetGroup")
	if group == "" {
		if group, err = c.targetGroup(); err != nil {
			return err
		}
	}
	return createListener(c.r, c.lb.ARN, []wire.Action{{Type: new("forward"), TargetGroupArn: &group}})
}

// targetGroup creates one with the chosen instances. The load balancer ends TLS, so the targets need none.
func (c *creation) targetGroup() (string, error) {
	unused, err := isNew(c.r, &wire.DescribeTargetGroupsInput{Names: []string{c.r.Value("Name")}}, "TargetGroup",
		"A target group with this name already exists. Choose it, or give the load balancer another name.")
	if err != nil {
		return "", err
	}
	protocol := cmp.Or(map[string]string{"HTTPS": "HTTP", "TLS": "TCP"}[c.protocol], c.protocol)
	in := &wire.CreateTargetGroupInput{VpcId: &c.lb.VpcID, Protocol: &protocol, Port: &c.targetPort}
	out, err := c.r.Call[wire.CreateTargetGroupOutput](c.r.Bind(in, "Name", "HealthCheckPath"))
	if err != nil {
		return "", err
	}
	arn := *out.TargetGroups[0].TargetGroupArn
	if unused {
		undoWith(c.r, Link(arn), &wire.DeleteTargetGroupInput{TargetGroupArn: &arn})
	}
	return arn, c.register(arn)
}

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
	"eucad/store/cloud"
)

// A creation makes a load balancer with its security group, target group and listener. If a step fails, the earlier
// ones are undone.
type creation struct {
	r    *page.Request
	lb   Summary
	done undo

	protocol, port, targetPort string // protocol is "" without a listener
	ownGroup                   string // the new security group, if any
}

func create(r *page.Request) (page.Outcome, error) {
	c := &creation{r: r, protocol: r.Value("Protocol"), port: r.Value("Port"), targetPort: r.Value("TargetPort"),
		lb: Summary{Name: r.Value("Name"), Type: r.Value("Type"), Scheme: r.Value("Scheme"), VpcID: r.Value("VpcId"),
			Subnets: words(r, "Subnets"), SecurityGroups: lookup.PostedGroups(r), addressType: r.Value("IpAddressType")}}
	name, ports, steps := c.lb.Name, []string{"Port", "TargetPort"}, c.current
	if c.lb.Type == "classic" {
		ports, steps = []string{"Listeners.1.LoadBalancerPort", "Listeners.1.InstancePort"}, c.classic
		c.protocol, c.port, c.targetPort = "TCP", r.Value(ports[0]), r.Value(ports[1])
	}
	for _, field := range ports { // several APIs get them, and each has other words for a mistake
		if n, err := strconv.ParseUint(r.Value(field), 10, 16); r.PostForm.Has(field) && (err != nil || n == 0) {
			return page.Outcome{}, page.Invalid(field, "Enter a port from 1 to 65535.")
		}
	}
	err := steps()
	return page.Done(Link(c.lb.Name).URL, "Created %s.", name), c.done.after(r, err)
}

// isNew reports whether a name is known to be unused. The APIs return an existing resource that has the same settings,
// and undoing must never delete that. It refuses a name that is in use.
func (c *creation) isNew(action, parameter, field, refusal string) (bool, error) {
	err := c.r.Do(action, parameter, c.r.Value("Name"))
	if err == nil && c.r.Value("Name") != "" {
		return false, page.Invalid(field, "%s", refusal)
	}
	return strings.HasSuffix(cloud.FaultCode(err), "NotFound"), nil
}

const nameInUse = "A load balancer with this name already exists."

func (c *creation) allowClients() (err error) {
	if c.protocol == "" || c.r.Value("Clients") == "" {
		return nil
	}
	c.ownGroup, err = allowClients(c.r, &c.done, c.lb, c.protocol, c.port)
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
		if err := allowTargets(c.r, &c.done, c.lb, c.ownGroup, c.protocol, c.targetPort, ids); err != nil {
			return page.InField("AllowTargets", err)
		}
	}
	return page.InField("Targets", c.r.Do(either(name, "elb:RegisterInstancesWithLoadBalancer", "elbv2:RegisterTargets"),
		targetParams(name, c.targetPort, ids...)...))
}

func (c *creation) classic() error {
	isNew, err := c.isNew("elb:DescribeLoadBalancers", "LoadBalancerNames.1", "Name", nameInUse)
	if err == nil {
		err = c.allowClients()
	}
	if err != nil {
		return err
	}
	params := posted(c.r, classicListenerFields(c.r, &classic.Listener{}), "LoadBalancerName", c.lb.Name,
		"Scheme", c.lb.Scheme)
	page.Members(page.Members(params, "Subnets", c.lb.Subnets), "SecurityGroups", c.lb.SecurityGroups)
	if _, err := c.r.Query("elb:CreateLoadBalancer", params); err != nil {
		return err
	}
	if isNew {
		c.done.add("The load balancer", "elb:DeleteLoadBalancer", page.Params("LoadBalancerName", c.lb.Name))
	}
	return c.register(c.lb.Name)
}

// current creates an Application or Network Load Balancer.
func (c *creation) current() error {
	isNew, err := c.isNew("elbv2:DescribeLoadBalancers", "Names.1", "Name", nameInUse)
	if err == nil {
		err = c.allowClients()
	}
	if err != nil {
		return err
	}
	params := page.Params("Name", c.lb.Name, "Scheme", c.lb.Scheme, "Type", c.lb.Type, "IpAddressType", c.lb.addressType)
	page.Members(page.Members(params, "Subnets", c.lb.Subnets), "SecurityGroups", c.lb.SecurityGroups)
	out, err := page.Call[wire.CreateLoadBalancerOutput](c.r, "elbv2:CreateLoadBalancer", params)
	if err != nil {
		return err
	}
	if c.lb = summarize(&out.LoadBalancers[0]); isNew {
		c.done.add("The load balancer", "elbv2:DeleteLoadBalancer", page.Params("LoadBalancerArn", c.lb.ARN))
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
	_, err = c.r.Query("elbv2:CreateListener", posted(c.r, portFields(c.r, c.protocol, &wire.Listener{}),
		"LoadBalancerArn", c.lb.ARN, "Protocol", c.protocol, "DefaultActions.1.Type", "forward",
		"DefaultActions.1.TargetGroupArn", group))
	return err
}

// targetGroup creates one with the chosen instances. The load balancer ends TLS, so the targets need none.
func (c *creation) targetGroup() (string, error) {
	isNew, err := c.isNew("elbv2:DescribeTargetGroups", "Names.1", "TargetGroup",
		"A target group with this name already exists. Choose it, or give the load balancer another name.")
	if err != nil {
		return "", err
	}
	protocol := cmp.Or(map[string]string{"HTTPS": "HTTP", "TLS": "TCP"}[c.protocol], c.protocol)
	out, err := page.Call[wire.CreateTargetGroupOutput](c.r, "elbv2:CreateTargetGroup", page.Params(
		"Name", c.r.Value("Name"), "VpcId", c.lb.VpcID, "Protocol", protocol, "Port", c.targetPort,
		"HealthCheckPath", c.r.Value("HealthCheckPath")))
	if err != nil {
		return "", err
	}
	arn := *out.TargetGroups[0].TargetGroupArn
	if isNew {
		c.done.add("The target group", "elbv2:DeleteTargetGroup", page.Params("TargetGroupArn", arn))
	}
	return arn, c.register(arn)
}

package balancer

import (
	"crypto/rand"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	ec2 "eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

const duplicateRule = "InvalidPermission.Duplicate"

const authorize = "ec2:AuthorizeSecurityGroupIngress"

// The choices of the field Clients. Without one, no rule is added.
const usualClients, myAddress, otherClients = "usual", "mine", "other"

func mayAllow(r *page.Request) bool {
	return r.May(authorize) && r.May("ec2:CreateSecurityGroup") && r.May("ec2:DescribeSecurityGroups")
}

// clientFields asks whom a security group should admit. more are further choices.
func clientFields(r *page.Request, scheme string, more ...ui.Option) []ui.Field {
	f := ui.Field{Name: "Clients", Label: "Allow clients from", Type: ui.Select, Value: usualClients,
		Options: []ui.Option{{Value: usualClients, Label: "Anywhere"}},
		Help: "The rule goes into a security group of the load balancer's own, so it opens no instance. " +
			"That group allows all outbound traffic."}
	if scheme == "internal" {
		f.Options[0].Label = "This VPC"
	} else if r.UserAddress().Sources != nil {
		f.Options = append(f.Options, ui.Option{Value: myAddress, Label: "My address"})
	}
	f.Options = append(append(f.Options, ui.Option{Value: otherClients, Label: "Other addresses"}), more...)
	if lookup.Entered(r, f) != otherClients {
		return []ui.Field{f}
	}
	return []ui.Field{f, {Name: "ClientRanges", Label: "Addresses or ranges", Required: true,
		Help: "Separate them with spaces, for example 203.0.113.7 10.0.0.0/8."}}
}

// postedClients returns the ranges that clientFields has chosen.
func postedClients(r *page.Request, lb Summary) (ranges []string, _ error) {
	switch choice := r.Value("Clients"); {
	case choice == myAddress:
		ranges = strings.Fields(strings.Trim(fmt.Sprint(r.UserAddress().Sources), "[]"))
	case choice == otherClients:
		for _, word := range strings.Fields(strings.ReplaceAll(r.Value("ClientRanges"), ",", " ")) {
			p, _ := netip.ParsePrefix(word)
			if a, err := netip.ParseAddr(word); err == nil {
				p = netip.PrefixFrom(a, a.BitLen())
			}
			if !p.IsValid() {
				return nil, page.Invalid("ClientRanges", "%q is not an address or a range.", cloud.Clip(word))
			}
			ranges = append(ranges, p.Masked().String())
		}
	case choice != usualClients:
	case lb.Scheme == "internal":
		out, err := r.Call[ec2.DescribeVpcsOutput](&ec2.DescribeVpcsInput{VpcIds: []string{lb.VpcID}})
		if err != nil {
			return nil, page.InField("Clients", err)
		}
		for _, b := range out.Vpcs[0].CidrBlockAssociationSet {
			ranges = append(ranges, *b.CidrBlock)
		}
		for _, b := range out.Vpcs[0].Ipv6CidrBlockAssociationSet {
			ranges = append(ranges, *b.Ipv6CidrBlock)
		}
	case lb.addressType == "dualstack":
		ranges = []string{"0.0.0.0/0", "::/0"}
	default:
		ranges = []string{"0.0.0.0/0"}
	}
	if len(ranges) == 0 {
		return nil, page.Invalid("ClientRanges", "Enter an address or a range.")
	}
	return ranges, nil
}

// allowClients admits the posted clients to a listener, and returns the load balancer's own security group. It
// creates that if lb has none: a rule in a shared group would also open its other members.
func allowClients(r *page.Request, lb Summary, protocol string, port int64) (group string, _ error) {
	ranges, err := postedClients(r, lb)
	if err != nil {
		return "", err
	}
	name, description := "lb-"+Link(lb.Name).Text+"-", "Clients of the load balancer "+Link(lb.Name).Text
	if len(lb.SecurityGroups) > 0 {
		out, err := r.Call[ec2.DescribeSecurityGroupsOutput](&ec2.DescribeSecurityGroupsInput{GroupIds: lb.SecurityGroups})
		if err != nil {
			return "", err
		}
		for _, g := range out.SecurityGroups {
			if strings.HasPrefix(*g.GroupName, name) && query.Val(g.Description) == description {
				group = *g.GroupId
			}
		}
	}
	if group != "" {
		return group, addRules(r, group, false, protocol, port, ranges...)
	}
	out, err := r.Call[ec2.CreateSecurityGroupOutput](&ec2.CreateSecurityGroupInput{VpcId: &lb.VpcID,
		GroupName: new(name + strings.ToLower(rand.Text()[:6])), Description: &description})
	if err != nil {
		return "", err
	}
	undoWith(r, ui.Resource(*out.GroupId), &ec2.DeleteSecurityGroupInput{GroupId: out.GroupId})
	return *out.GroupId, addRules(r, *out.GroupId, true, protocol, port, ranges...)
}

// undoWith sends in if a later step of the form fails.
func undoWith(r *page.Request, what ui.Value, in any) {
	r.OnFailure(what, func() error { return r.Exec(in) })
}

// addRules allows traffic of a listener's protocol from ranges or groups. Rules that exist are no error.
// A later failure revokes the new ones, unless the group is new too, and is deleted with them.
func addRules(r *page.Request, group string, isNew bool, protocol string, port int64, sources ...string) error {
	protocols := map[string][]string{"UDP": {"udp"}, "TCP_UDP": {"tcp", "udp"}}[protocol]
	if protocols == nil {
		protocols = []string{"tcp"}
	}
	for _, source := range sources {
		var rule ec2.IpPermission
		switch {
		case strings.HasPrefix(source, "sg-"):
			rule.UserIdGroupPairs = []ec2.UserIdGroupPair{{GroupId: &source}}
		case strings.Contains(source, ":"):
			rule.Ipv6Ranges = []ec2.Ipv6Range{{CidrIpv6: &source}}
		default:
			rule.IpRanges = []ec2.IpRange{{CidrIp: &source}}
		}
		for _, protocol := range protocols {
			rule.IpProtocol, rule.FromPort, rule.ToPort = &protocol, &port, &port
			rules := []ec2.IpPermission{rule}
			switch err := r.Exec(&ec2.AuthorizeSecurityGroupIngressInput{GroupId: &group, IpPermissions: rules}); {
			case err == nil && !isNew:
				undoWith(r, ui.Textf("The rule for port %d in %s", port, group),
					&ec2.RevokeSecurityGroupIngressInput{GroupId: &group, IpPermissions: rules})
			case err != nil && cloud.FaultCode(err) != duplicateRule:
				return err
			}
		}
	}
	return nil
}

// allowTargets lets the load balancer's own security group reach instances. Those that share the group default with
// it need no rule.
func allowTargets(r *page.Request, lb Summary, own, protocol string, port int64, ids []string) error {
	instances, err := lookup.Instances(r, ec2.DescribeInstancesInput{InstanceIds: ids})
	if err != nil {
		return err
	}
	if protocol == "UDP" {
		protocol = "TCP_UDP" // health checks use TCP
	}
	opened := map[string]bool{}
	for _, i := range instances {
		if len(i.SecurityGroups) == 0 || slices.ContainsFunc(i.SecurityGroups, func(g ec2.GroupIdentifier) bool {
			return opened[*g.GroupId] || query.Val(g.GroupName) == "default" && slices.Contains(lb.SecurityGroups, *g.GroupId)
		}) {
			continue
		}
		group := *i.SecurityGroups[0].GroupId
		if err := addRules(r, group, false, protocol, port, own); err != nil {
			return err
		}
		opened[group] = true
	}
	return nil
}

// protocolOnPort returns that of the listener that the parameter port names.
func protocolOnPort(r *page.Request) (string, error) {
	if isClassic(r.Value("name")) {
		_, err := findClassicListener(r)
		return "TCP", err
	}
	listeners, err := listenersOf(r, r.Value("name"))
	if err != nil {
		return "", err
	}
	for _, l := range listeners {
		if fmt.Sprint(*l.Port) == r.Value("port") {
			return *l.Protocol, nil
		}
	}
	return "", page.ErrNotFound
}

func allowForm(r *page.Request) (*ui.Page, error) {
	lb, err := load(r)
	if err == nil {
		_, err = protocolOnPort(r)
	}
	return &ui.Page{Title: "Allow clients on port " + r.Value("port"), Parent: Link(r.Value("name")),
		Form: &ui.Form{Submit: "Allow", Permission: authorize, Dynamic: true, Fields: clientFields(r, lb.Scheme)}}, err
}

func allow(r *page.Request) (page.Outcome, error) {
	lb, err := load(r)
	if err != nil {
		return page.Outcome{}, err
	}
	protocol, err := protocolOnPort(r)
	if err != nil {
		return page.Outcome{}, err
	}
	group, err := allowClients(r, lb, protocol, query.Val(r.Int("port")))
	if err == nil && !slices.Contains(lb.SecurityGroups, group) {
		err = applyGroups(r, append(slices.Clip(lb.SecurityGroups), group))
	}
	return page.Done(Link(lb.Name).URL, "The security group %s now allows port %s.", group, r.Value("port")), err
}

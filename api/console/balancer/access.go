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
		out, err := page.Call[ec2.DescribeVpcsOutput](r, "ec2:DescribeVpcs", page.Params("VpcId.1", lb.VpcID))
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
func allowClients(r *page.Request, done *undo, lb Summary, protocol, port string) (group string, _ error) {
	ranges, err := postedClients(r, lb)
	if err != nil {
		return "", err
	}
	name, description := "lb-"+Link(lb.Name).Text+"-", "Clients of the load balancer "+Link(lb.Name).Text
	if len(lb.SecurityGroups) > 0 {
		out, err := page.Call[ec2.DescribeSecurityGroupsOutput](r, "ec2:DescribeSecurityGroups",
			page.Members(page.Params(), "GroupId", lb.SecurityGroups))
		if err != nil {
			return "", err
		}
		for _, g := range out.SecurityGroups {
			if strings.HasPrefix(*g.GroupName, name) && query.Val(g.Description) == description {
				group = *g.GroupId
			}
		}
	}
	if group == "" {
		out, err := page.Call[ec2.CreateSecurityGroupOutput](r, "ec2:CreateSecurityGroup", page.Params("VpcId", lb.VpcID,
			"GroupName", name+strings.ToLower(rand.Text()[:6]), "GroupDescription", description))
		if err != nil {
			return "", err
		}
		group = *out.GroupId
		done.add("The security group "+group, "ec2:DeleteSecurityGroup", page.Params("GroupId", group))
		done = new(undo) // its rules are deleted with it
	}
	return group, addRules(r, done, group, protocol, port, ranges...)
}

// addRules allows traffic of a listener's protocol from ranges or groups. Rules that exist are no error.
func addRules(r *page.Request, done *undo, group, protocol, port string, sources ...string) error {
	protocols := map[string][]string{"UDP": {"udp"}, "TCP_UDP": {"tcp", "udp"}}[protocol]
	if protocols == nil {
		protocols = []string{"tcp"}
	}
	for _, source := range sources {
		member := "IpRanges.1.CidrIp"
		if strings.HasPrefix(source, "sg-") {
			member = "Groups.1.GroupId"
		} else if strings.Contains(source, ":") {
			member = "Ipv6Ranges.1.CidrIpv6"
		}
		for _, protocol := range protocols {
			const rule = "IpPermissions.1."
			params := page.Params("GroupId", group, rule+"IpProtocol", protocol, rule+"FromPort", port, rule+"ToPort", port,
				rule+member, source)
			if _, err := r.Query(authorize, params); err == nil {
				done.add("The rule for port "+port+" in "+group, "ec2:RevokeSecurityGroupIngress", params)
			} else if cloud.FaultCode(err) != duplicateRule {
				return err
			}
		}
	}
	return nil
}

// allowTargets lets the load balancer's own security group reach instances. Those that share the group default with
// it need no rule.
func allowTargets(r *page.Request, done *undo, lb Summary, own, protocol, port string, ids []string) error {
	instances, err := lookup.InstancesP(r, page.Members(page.Params(), "InstanceId", ids))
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
		if err := addRules(r, done, group, protocol, port, own); err != nil {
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
	listeners, err := readListeners(r, "LoadBalancerArn", r.Value("name"))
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
	var done undo
	group, err := allowClients(r, &done, lb, protocol, r.Value("port"))
	if err == nil && !slices.Contains(lb.SecurityGroups, group) {
		err = applyGroups(r, append(slices.Clip(lb.SecurityGroups), group))
	}
	return page.Done(Link(lb.Name).URL, "The security group %s now allows port %s.", group, r.Value("port")),
		done.after(r, err)
}

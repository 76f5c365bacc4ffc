package instance

import (
	"crypto/rand"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

const (
	allowSSHName = "AllowSSH"
	sourcesName  = "SSHSources"

	sshGroupPrefix = "ssh-access-"
	sshPort        = 22
)

// sshFields offers to allow SSH from the user's address, if the user may create the group for that.
func sshFields(r *page.Request) []ui.Field {
	for _, action := range []string{"DescribeSubnets", "DescribeSecurityGroups", "CreateSecurityGroup",
		"AuthorizeSecurityGroupIngress", "RevokeSecurityGroupEgress"} {
		if !r.May("ec2:" + action) {
			return nil
		}
	}
	user := r.UserAddress()
	sources := ui.Field{Name: sourcesName, Label: "My address", Value: strings.Trim(fmt.Sprint(user.Sources), "[]"),
		Required: true, Help: "Your browser's address. You can enter other addresses or ranges, separated by spaces."}
	if user.ViaHost {
		sources.Help = "You reach instances from the cloud's host, whose connections come from an internal range. " +
			"Other instances can share it. To connect directly from another machine, enter its address."
	} else if user.Sources == nil {
		sources.Help = "A proxy hides your address, so enter it. The operator can list the proxy in --trusted-proxies."
	}
	allow := ui.Field{Name: allowSSHName, Label: "Allow SSH from my address", Type: ui.Checkbox, Value: "true",
		Help: "Adds a security group that opens only TCP port 22."}
	if lookup.Entered(r, allow) != "true" {
		return []ui.Field{allow}
	}
	return []ui.Field{allow, sources}
}

// parseSources returns the addresses and ranges in text, sorted.
func parseSources(text string) (sources []netip.Prefix, err error) {
	for word := range strings.FieldsSeq(strings.ReplaceAll(text, ",", " ")) {
		p, _ := netip.ParsePrefix(word)
		if a, err := netip.ParseAddr(word); err == nil {
			p = netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen())
		}
		if !p.IsValid() || p.Addr().IsLoopback() {
			return nil, page.Invalid(sourcesName, "%q is not an address or a range that can reach an instance.", word)
		}
		sources = append(sources, p.Masked())
	}
	if sources == nil {
		return nil, page.Invalid(sourcesName, "Enter the address from which to allow SSH.")
	}
	ui.SortFunc(sources, netip.Prefix.Compare)
	return slices.Compact(sources), nil
}

// rangesOf returns the address ranges of a rule, sorted.
func rangesOf(rule wire.IpPermission) (ranges []netip.Prefix) {
	add := func(cidr *string) {
		if p, err := netip.ParsePrefix(query.Val(cidr)); err == nil {
			ranges = append(ranges, p)
		}
	}
	for _, r := range rule.IpRanges {
		add(r.CidrIp)
	}
	for _, r := range rule.Ipv6Ranges {
		add(r.CidrIpv6)
	}
	ui.SortFunc(ranges, netip.Prefix.Compare)
	return ranges
}

func coversSSH(rule wire.IpPermission) bool {
	protocol := query.Val(rule.IpProtocol)
	return protocol == "-1" ||
		protocol == "tcp" && query.Val(rule.FromPort) <= sshPort && sshPort <= query.Val(rule.ToPort)
}

// isSSHGroup reports whether an earlier launch created g for these sources, and nobody has changed its rules.
func isSSHGroup(g wire.SecurityGroup, sources []netip.Prefix) bool {
	if !strings.HasPrefix(*g.GroupName, sshGroupPrefix) || len(g.IpPermissions) != 1 || len(g.IpPermissionsEgress) > 0 {
		return false
	}
	rule := g.IpPermissions[0]
	return coversSSH(rule) && query.Val(rule.FromPort) == sshPort && query.Val(rule.ToPort) == sshPort &&
		len(rule.UserIdGroupPairs)+len(rule.PrefixListIds) == 0 && slices.Equal(rangesOf(rule), sources)
}

// A destination is the network that a launch goes into.
type destination struct {
	subnet wire.Subnet          // any default subnet, if the launch names none
	groups []wire.SecurityGroup // all of the VPC
	chosen []string             // the launch's groups, or else the default group
}

func (s spec) destination(r *page.Request) (d destination, err error) {
	var subnets []wire.Subnet
	if s.subnet == "" {
		subnets, err = lookup.AllSubnets(r, "default-for-az", "true")
	} else {
		var out *wire.DescribeSubnetsOutput
		out, err = r.Call[wire.DescribeSubnetsOutput](&wire.DescribeSubnetsInput{SubnetIds: []string{s.subnet}})
		subnets = out.Subnets
	}
	if err != nil {
		return d, err
	} else if len(subnets) == 0 {
		return d, page.Invalid("SubnetId", "There is no default subnet. Choose a subnet, or create one.")
	}
	d.subnet, d.chosen = subnets[0], s.groups
	d.groups, err = page.Cached(r, "groups of "+*d.subnet.VpcId, cache.Tables("security_group"),
		func() ([]wire.SecurityGroup, error) { return lookup.AllGroups(r, *d.subnet.VpcId) })
	for _, g := range d.groups {
		if len(d.chosen) == 0 && *g.GroupName == "default" {
			d.chosen = []string{*g.GroupId}
		}
	}
	return d, err
}

// allowSSH returns the launch's groups, and one that allows SSH from its sources. A rule in one of the chosen groups
// would also open other instances.
func (s spec) allowSSH(r *page.Request) ([]string, error) {
	d, err := s.destination(r)
	if err != nil {
		return nil, err
	}
	for _, g := range d.groups {
		if isSSHGroup(g, s.sshSources) {
			return append(slices.DeleteFunc(d.chosen, func(id string) bool { return id == *g.GroupId }), *g.GroupId), nil
		}
	}
	id, err := createSSHGroup(r, *d.subnet.VpcId, s.sshSources)
	return append(d.chosen, id), page.InField(allowSSHName, err)
}

func createSSHGroup(r *page.Request, vpc string, sources []netip.Prefix) (string, error) {
	out, err := r.Call[wire.CreateSecurityGroupOutput](&wire.CreateSecurityGroupInput{VpcId: &vpc,
		GroupName: new(sshGroupPrefix + strings.ToLower(rand.Text()[:6])), Description: new("SSH, added at a launch")})
	if err != nil {
		return "", err
	}
	id := out.GroupId
	r.OnFailure(ui.Resource(*id), func() error { return r.Exec(&wire.DeleteSecurityGroupInput{GroupId: id}) })
	created, err := r.Call[wire.DescribeSecurityGroupsOutput](&wire.DescribeSecurityGroupsInput{GroupIds: []string{*id}})
	if err != nil {
		return "", err
	}
	// Its outbound rules would lift the limits of the instance's other groups.
	for _, rule := range created.SecurityGroups[0].IpPermissionsEgress {
		err := r.Exec(&wire.RevokeSecurityGroupEgressInput{GroupId: id, IpPermissions: rulesFor("-1", nil, rangesOf(rule))})
		if err != nil {
			return "", err
		}
	}
	return *id, r.Exec(&wire.AuthorizeSecurityGroupIngressInput{GroupId: id,
		IpPermissions: rulesFor("tcp", new(int64(sshPort)), sources)})
}

func rulesFor(protocol string, port *int64, ranges []netip.Prefix) (rules []wire.IpPermission) {
	for _, p := range ranges {
		rule := wire.IpPermission{IpProtocol: &protocol, FromPort: port, ToPort: port}
		if p.Addr().Is6() {
			rule.Ipv6Ranges = []wire.Ipv6Range{{CidrIpv6: new(p.String())}}
		} else {
			rule.IpRanges = []wire.IpRange{{CidrIp: new(p.String())}}
		}
		rules = append(rules, rule)
	}
	return rules
}

package elb

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A Block is something in the network that stops a connection.
type Block struct {
	Resource string `json:"resource"` // a security group, a network ACL or a VPC, possibly of a peered account
	Text     string `json:"text"`
}

const (
	protocolTCP, protocolUDP = 6, 17

	// Checks come from the ip_local_port_range that package linux gives a node.
	firstEphemeral, lastEphemeral = 1024, 65535
)

// An end is one side of a health check's connection.
type end struct {
	cloud.Interface
	addr netip.Addr
	role string // in texts
}

// Blocks returns what stops the TCP connections of a node to an address, according to the rows.
func Blocks(ctx context.Context, rx store.Rx, nodeID string, to netip.AddrPort) (blocks []Block, err error) {
	eni, ok, err := ec2.Interfaces.Find(ctx, rx, nodeID)
	if !ok {
		return nil, err
	}
	node, target := &end{eni, eni.PrivateIP, "load balancer"}, &end{addr: to.Addr(), role: "target"}
	if to.Addr().Is6() && len(eni.IPv6) > 0 {
		node.addr = eni.IPv6[0]
	}
	if target.Interface, ok, err = InterfaceOfTarget(ctx, rx, eni.VpcID, to.Addr()); !ok {
		return []Block{{eni.VpcID, "no network interface has the address " + to.Addr().String()}}, err
	}
	port := int(to.Port())
	for _, f := range []flow{{node, target, true, port, port}, {target, node, false, port, port}} {
		found, err := f.groupBlocks(ctx, rx)
		if err != nil {
			return nil, err
		}
		if blocks = append(blocks, found...); node.SubnetID == target.SubnetID { // ACLs apply at a subnet's edge
			continue
		}
		subnet, err := ec2.Subnets.Get(ctx, rx, f.at.AccountID, f.at.SubnetID)
		if err != nil {
			return nil, err
		}
		acl, err := ec2.Acls.Get(ctx, rx, f.at.AccountID, subnet.AclID)
		if err != nil {
			return nil, err
		}
		replies := flow{f.at, f.peer, !f.egress, firstEphemeral, lastEphemeral} // ACLs are stateless
		blocks = slices.Concat(blocks, f.aclBlocks(&acl), replies.aclBlocks(&acl))
	}
	return blocks, nil
}

// InterfaceOfTarget returns the interface that has an address in a VPC, or in one that is peered with it.
func InterfaceOfTarget(ctx context.Context, rx store.Rx, vpc string, ip netip.Addr) (cloud.Interface, bool, error) {
	if n, ok, err := ec2.InterfaceAt(ctx, rx, vpc, ip); ok || err != nil {
		return n, ok, err
	}
	peerings, err := ec2.PeeringsOfVpc(ctx, rx, vpc)
	for _, p := range peerings {
		if p.State != cloud.PeeringActive {
			continue
		}
		if n, ok, err := ec2.InterfaceAt(ctx, rx, p.Other(vpc).VpcID, ip); ok || err != nil {
			return n, ok, err
		}
	}
	return cloud.Interface{}, false, err
}

// A flow is the TCP packets for a range of ports that leave or reach one end.
type flow struct {
	at, peer    *end
	egress      bool
	first, last int
}

func (f flow) String() string {
	ports := fmt.Sprintf("port %d", f.first)
	if f.first != f.last {
		ports = fmt.Sprintf("replies on ports %d-%d", f.first, f.last)
	}
	if f.egress {
		return fmt.Sprintf("outbound TCP %s to %s", ports, f.peer.addr)
	}
	return fmt.Sprintf("inbound TCP %s from %s", ports, f.peer.addr)
}

// groupBlocks names all security groups of the interface if none allows f. An interface without any is not filtered.
func (f flow) groupBlocks(ctx context.Context, rx store.Rx) (blocks []Block, err error) {
	for _, id := range f.at.Groups {
		g, err := ec2.Groups.Get(ctx, rx, f.at.AccountID, id)
		if err != nil || slices.ContainsFunc(g.Rules, f.allowedBy) {
			return nil, err
		}
		blocks = append(blocks,
			Block{id, fmt.Sprintf("the %s's security group %s does not allow %s", f.at.role, id, f)})
	}
	return blocks, nil
}

func (f flow) allowedBy(r cloud.Rule) bool {
	hasPeer := func(p netip.Prefix) bool { return p.Contains(f.peer.addr) }
	return r.Egress == f.egress && covers(r.Protocol, r.From, r.To, protocolTCP, f.first) &&
		(hasPeer(r.CIDR) || slices.Contains(f.peer.Groups, r.GroupID) ||
			r.List != nil && slices.ContainsFunc(r.List.Prefixes, hasPeer))
}

// aclBlocks names the first entry that denies a port of f.
func (f flow) aclBlocks(acl *cloud.Acl) []Block {
	ports := []int{f.first} // and all at which the verdict can change
	for _, e := range acl.Entries {
		ports = append(ports, e.From, e.To+1)
	}
	for _, port := range ports {
		rule := denial(acl, f.egress, f.peer.addr, protocolTCP, port)
		if rule != "" && f.first <= port && port <= f.last {
			return []Block{{acl.ID,
				fmt.Sprintf("rule %s of the %s's network ACL %s denies %s", rule, f.at.role, acl.ID, f)}}
		}
	}
	return nil
}

// denial returns the number of the entry that denies a packet, or "" if the packet is allowed.
func denial(acl *cloud.Acl, egress bool, peer netip.Addr, protocol, port int) string {
	at := slices.IndexFunc(acl.Entries, func(e cloud.AclEntry) bool {
		return e.Egress == egress && e.CIDR.Contains(peer) && covers(e.Protocol, e.From, e.To, protocol, port)
	})
	switch {
	case at >= 0 && acl.Entries[at].Allow:
		return ""
	case at >= 0 && acl.Entries[at].Number < cloud.LastAclEntry:
		return fmt.Sprint(acl.Entries[at].Number)
	}
	return "*"
}

// covers reports whether a rule's protocol and range of ports match a packet.
func covers(ruleProtocol, from, to, protocol, port int) bool {
	return ruleProtocol < 0 || ruleProtocol == protocol && (from < 0 || from <= port && port <= to)
}

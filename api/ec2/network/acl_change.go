package network

import (
	"context"
	"net/netip"
	"strconv"
	"strings"

	"eucad/api/ec2/action"
	"eucad/api/ec2/group"
	"eucad/api/ec2/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

var aclChangeActions = action.Table[*Server]{
	"CreateNetworkAcl":             action.Write((*Server).createNetworkAcl),
	"CreateNetworkAclEntry":        action.Write((*Server).createNetworkAclEntry),
	"DeleteNetworkAcl":             action.Write((*Server).deleteNetworkAcl),
	"DeleteNetworkAclEntry":        action.Write((*Server).deleteNetworkAclEntry),
	"ReplaceNetworkAclAssociation": action.Write((*Server).replaceNetworkAclAssociation),
	"ReplaceNetworkAclEntry":       action.Write((*Server).replaceNetworkAclEntry),
}

// createNetworkAcl makes a network ACL that allows nothing, for no subnet yet.
func (s *Server) createNetworkAcl(
	ctx context.Context, tx store.Tx, in *wire.CreateNetworkAclInput,
) (*wire.CreateNetworkAclOutput, error) {
	tags, err := action.ReadTagSpecifications(ctx, in.TagSpecifications, "network-acl")
	if err != nil {
		return nil, err
	}
	v, err := action.Get(ctx, tx, ec2.Vpcs, *in.VpcId)
	if err != nil {
		return nil, err
	}
	a := cloud.NewAcl(v)
	if err := ec2.AddAcl(ctx, tx, a); err != nil {
		return nil, err
	}
	if err := tags.Put(ctx, tx, "network-acl", a.ID); err != nil {
		return nil, err
	}
	return &wire.CreateNetworkAclOutput{NetworkAcl: new(wireAcl(&a, tags["network-acl"])),
		ClientToken: in.ClientToken}, nil
}

// deleteNetworkAcl deletes a network ACL that no subnet is under.
func (s *Server) deleteNetworkAcl(
	ctx context.Context, tx store.Tx, in *wire.DeleteNetworkAclInput,
) (*wire.DeleteNetworkAclOutput, error) {
	a, err := action.Get(ctx, tx, ec2.Acls, *in.NetworkAclId)
	if err != nil {
		return nil, err
	}
	return nil, ec2.EndAcl(ctx, tx, a)
}

// replaceNetworkAclAssociation puts a subnet under another network ACL.
func (s *Server) replaceNetworkAclAssociation(
	ctx context.Context, tx store.Tx, in *wire.ReplaceNetworkAclAssociationInput,
) (*wire.ReplaceNetworkAclAssociationOutput, error) {
	if err := action.CheckIDs("aclassoc", *in.AssociationId); err != nil {
		return nil, err
	}
	a, err := action.Get(ctx, tx, ec2.Acls, *in.NetworkAclId)
	if err != nil {
		return nil, err
	}
	id, err := ec2.MoveSubnetAcl(ctx, tx, *in.AssociationId, a)
	return &wire.ReplaceNetworkAclAssociationOutput{NewAssociationId: &id}, err
}

// createNetworkAclEntry adds an entry whose number is free.
func (s *Server) createNetworkAclEntry(
	ctx context.Context, tx store.Tx, in *wire.CreateNetworkAclEntryInput,
) (*wire.CreateNetworkAclEntryOutput, error) {
	e, err := readEntry(&wire.ReplaceNetworkAclEntryInput{Egress: in.Egress, Protocol: in.Protocol,
		RuleAction: in.RuleAction, RuleNumber: in.RuleNumber, CidrBlock: in.CidrBlock, IcmpTypeCode: in.IcmpTypeCode,
		Ipv6CidrBlock: in.Ipv6CidrBlock, PortRange: in.PortRange})
	if err != nil {
		return nil, err
	}
	a, err := action.Get(ctx, tx, ec2.Acls, *in.NetworkAclId)
	if err != nil {
		return nil, err
	}
	if _, ok := a.Entry(e.Egress, e.Number); ok {
		return nil, cloud.Faultf("NetworkAclEntryAlreadyExists", "The network acl entry identified by %d already exists.",
			e.Number)
	}
	var have, more cloud.Tally
	for _, o := range a.Entries {
		if o.Egress == e.Egress && o.Number < cloud.LastAclEntry {
			have.Add(o.CIDR, nil)
		}
	}
	more.Add(e.CIDR, nil)
	limits, err := action.Limits(ctx, tx.Rx)
	if err == nil {
		err = limits.AllowEach(cloud.QuotaAclEntries, have, more)
	}
	if err != nil {
		return nil, err
	}
	a.Put(e)
	return nil, ec2.Acls.Put(ctx, tx, a)
}

// replaceNetworkAclEntry changes an entry.
func (s *Server) replaceNetworkAclEntry(
	ctx context.Context, tx store.Tx, in *wire.ReplaceNetworkAclEntryInput,
) (*wire.ReplaceNetworkAclEntryOutput, error) {
	e, err := readEntry(in)
	if err != nil {
		return nil, err
	}
	a, _, err := findEntry(ctx, tx, *in.NetworkAclId, e.Egress, e.Number)
	if err != nil {
		return nil, err
	}
	a.Put(e)
	return nil, ec2.Acls.Put(ctx, tx, a)
}

// deleteNetworkAclEntry takes an entry out.
func (s *Server) deleteNetworkAclEntry(
	ctx context.Context, tx store.Tx, in *wire.DeleteNetworkAclEntryInput,
) (*wire.DeleteNetworkAclEntryOutput, error) {
	if err := checkNumber(*in.RuleNumber); err != nil {
		return nil, err
	}
	a, at, err := findEntry(ctx, tx, *in.NetworkAclId, *in.Egress, *in.RuleNumber)
	if err != nil {
		return nil, err
	}
	a.Entries = append(a.Entries[:at:at], a.Entries[at+1:]...)
	return nil, ec2.Acls.Put(ctx, tx, a)
}

func findEntry(ctx context.Context, tx store.Tx, acl string, egress bool, number int64) (cloud.Acl, int, error) {
	a, err := action.Get(ctx, tx, ec2.Acls, acl)
	if err != nil {
		return a, 0, err
	}
	at, ok := a.Entry(egress, number)
	if !ok {
		way := "ingress"
		if egress {
			way = "egress"
		}
		err = cloud.Faultf("InvalidNetworkAclEntry.NotFound", "The %s network acl entry %d of %s does not exist", way, number,
			a.ID)
	}
	return a, at, err
}

func checkNumber(n int64) error {
	if n < 1 || n >= cloud.LastAclEntry {
		return action.Invalid("ruleNumber", strconv.FormatInt(n, 10), "The rule number must be from 1 to 32766.")
	}
	return nil
}

// readEntry reads what an entry of a network ACL is to be.
func readEntry(in *wire.ReplaceNetworkAclEntryInput) (e cloud.AclEntry, err error) {
	e = cloud.AclEntry{Number: *in.RuleNumber, Egress: *in.Egress, From: -1, To: -1}
	if err := checkNumber(e.Number); err != nil {
		return e, err
	}
	switch strings.ToLower(*in.RuleAction) {
	case "allow":
		e.Allow = true
	case "deny":
	default:
		return e, action.Invalid("ruleAction", *in.RuleAction, "It must be allow or deny.")
	}
	if e.Protocol, err = group.ParseProtocol(*in.Protocol); err != nil {
		return e, err
	}
	if e.CIDR, err = readPeers(in); err != nil {
		return e, err
	}
	switch e.Protocol {
	case group.TCP, group.UDP:
		if in.PortRange == nil || in.PortRange.From == nil || in.PortRange.To == nil {
			return e, action.Missing("portRange")
		}
		from, to := *in.PortRange.From, *in.PortRange.To
		if from == -1 && to == -1 {
			from, to = 0, 65535
		}
		if from < 0 || to > 65535 || from > to {
			return e, cloud.Faultf("InvalidParameterValue", "Invalid TCP/UDP port range (%d:%d)", from, to)
		}
		e.From, e.To = int(from), int(to)
	case group.ICMP, group.ICMPv6:
		if e.Protocol == group.ICMPv6 && e.CIDR.Addr().Is4() && in.IcmpTypeCode == nil {
			break // EC2 requires type and code of ICMPv6 only with an IPv6 range
		}
		if in.IcmpTypeCode == nil || in.IcmpTypeCode.Type == nil || in.IcmpTypeCode.Code == nil {
			return e, action.Missing("icmpTypeCode")
		}
		typ, code := *in.IcmpTypeCode.Type, *in.IcmpTypeCode.Code
		if typ < -1 || typ > 255 || code < -1 || code > 255 || typ == -1 && code != -1 {
			return e, cloud.Faultf("InvalidParameterValue",
				"ICMP type (%d) and code (%d) must be from 0 to 255, or -1 for all.", typ, code)
		}
		e.From, e.To = int(typ), int(code)
	}
	return e, nil
}

func readPeers(in *wire.ReplaceNetworkAclEntryInput) (netip.Prefix, error) {
	switch {
	case in.CidrBlock != nil && in.Ipv6CidrBlock != nil:
		return netip.Prefix{}, cloud.Faultf("InvalidParameterCombination",
			"Specify either cidrBlock or ipv6CidrBlock, not both.")
	case in.Ipv6CidrBlock != nil:
		return action.ParseIPv6CIDR("ipv6CidrBlock", *in.Ipv6CidrBlock)
	case in.CidrBlock == nil:
		return netip.Prefix{}, action.Missing("cidrBlock")
	}
	return action.ParseCIDR("cidrBlock", *in.CidrBlock)
}

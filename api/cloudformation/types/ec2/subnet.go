package ec2

import (
	"context"
	"strings"

	"eucad/api/cloudformation/resource"
)

const launchOptions = "PrivateDnsNameOptionsOnLaunch"

func subnet() *resource.Type {
	return standard("Subnet", "subnet", resource.Type{
		Created: "Subnet",
		Setters: []operation{{Do: setSubnet, Coded: "Ipv6CidrBlock AssignIpv6AddressOnCreation EnableDns64 " +
			"MapPublicIpOnLaunch" + below(launchOptions, privateDNSOptions)}},
		ReplaceIf: func(_ string, old, _ values) bool { return old.Bool("Ipv6Native") },
		Attributes: names{"SubnetId": "ID", "VpcId": "VpcId", "CidrBlock": "CidrBlock",
			"AvailabilityZone": "AvailabilityZone", "AvailabilityZoneId": "AvailabilityZoneId", "Ipv6CidrBlocks": "",
			"NetworkAclAssociationId": ""},
		Derive: func(ctx context.Context, s *resource.Step, item values) error {
			s.Attributes["Ipv6CidrBlocks"] = column(item.Maps(ipv6Blocks), "Ipv6CidrBlock")
			if s.Attributes.Has("NetworkAclAssociationId") {
				return nil
			}
			association, err := aclOfSubnet(ctx, s, s.ID)
			s.Attributes.Set("NetworkAclAssociationId", association["NetworkAclAssociationId"])
			return err
		},
		Actual: func(_ context.Context, s *resource.Step, item values) error {
			item["Ipv6CidrBlock"] = item.Get(ipv6Blocks + ".0.Ipv6CidrBlock")
			keepSpelling(s.New, item, "CidrBlock Ipv6CidrBlock")
			return nil
		},
		Refused: "BlockPublicAccessStates EnableLniAtDeviceIndex Ipv4IpamPoolId Ipv4NetmaskLength Ipv6IpamPoolId " +
			"Ipv6NetmaskLength OutpostArn",
	})
}

// setSubnet sets the attributes after the IPv6 block, because some need it and are lost with it.
func setSubnet(ctx context.Context, s *resource.Step) error {
	newBlock := s.Old != nil && s.Changed("Ipv6CidrBlock")
	if newBlock {
		if err := s.Once("block", func() error { return setSubnetBlock(ctx, s) }); err != nil {
			return err
		}
	}
	native, hostname := s.New.Bool("Ipv6Native"), "ip-name"
	if native {
		hostname = "resource-name"
	}
	for _, a := range []struct {
		path, member string
		initial      any
	}{
		{"MapPublicIpOnLaunch", "MapPublicIpOnLaunch.Value", false},
		{"AssignIpv6AddressOnCreation", "AssignIpv6AddressOnCreation.Value", native},
		{"EnableDns64", "EnableDns64.Value", false},
		{launchOptions + ".HostnameType", "PrivateDnsHostnameTypeOnLaunch", hostname},
		{launchOptions + ".EnableResourceNameDnsARecord", "EnableResourceNameDnsARecordOnLaunch.Value", false},
		{launchOptions + ".EnableResourceNameDnsAAAARecord", "EnableResourceNameDnsAAAARecordOnLaunch.Value", native},
	} {
		old, next := orElse(s.Old.Get(a.path), a.initial), orElse(s.New.Get(a.path), a.initial)
		if resource.Equal(old, next) && !(newBlock && s.New.Has(a.path)) {
			continue
		}
		in := values{"SubnetId": s.ID}
		in.Set(a.member, next)
		if err := s.Do(ctx, "ec2:ModifySubnetAttribute", in); err != nil {
			return err
		}
	}
	return nil
}

func orElse(value, otherwise any) any {
	if value == nil || value == "" {
		return otherwise
	}
	return value
}

func setSubnetBlock(ctx context.Context, s *resource.Step) error {
	item, err := describe(ctx, s, "Subnet", s.ID)
	actual, next := item.Map(ipv6Blocks+".0"), canonical(s.New.String("Ipv6CidrBlock"))
	if err != nil {
		return err
	}
	if actual != nil && actual.String("Ipv6CidrBlock") == next {
		return nil
	}
	if actual != nil && actual.String("Ipv6CidrBlock") == canonical(s.Old.String("Ipv6CidrBlock")) {
		off := values{"SubnetId": s.ID, "AssignIpv6AddressOnCreation": values{"Value": false}}
		if err = s.Do(ctx, "ec2:ModifySubnetAttribute", off); err == nil {
			err = s.Do(ctx, "ec2:DisassociateSubnetCidrBlock", pick(actual, "AssociationId"))
		}
	}
	if err != nil || next == "" {
		return err
	}
	return s.Do(ctx, "ec2:AssociateSubnetCidrBlock", values{"SubnetId": s.ID, "Ipv6CidrBlock": next})
}

func subnetBlock() *resource.Type {
	return &resource.Type{
		Create: operation{Action: "ec2:AssociateSubnetCidrBlock"}, ID: "Ipv6CidrBlockAssociation.AssociationId",
		Created: "Ipv6CidrBlockAssociation", Recreate: true,
		Get: func(ctx context.Context, s *resource.Step) (values, error) {
			item, err := describe(ctx, s, "Subnet", s.New.String("SubnetId"))
			return find(item.Maps(ipv6Blocks), "AssociationId", s.ID), err
		},
		Delete:     operation{Action: "ec2:DisassociateSubnetCidrBlock", ID: "AssociationId"},
		Attributes: names{"Id": "ID", "IpSource": "IpSource", "Ipv6AddressAttribute": "Ipv6AddressAttribute"},
		Actual:     spelled("Ipv6CidrBlock"), Affects: "SubnetId",
		Refused: "Ipv6IpamPoolId Ipv6NetmaskLength", Check: require("Ipv6CidrBlock"),
	}
}

func acl() *resource.Type {
	return standard("NetworkAcl", "network-acl", resource.Type{Attributes: names{"Id": "ID"}})
}

func aclEntry() *resource.Type {
	members, defaults := names{"Icmp": "IcmpTypeCode"}, values{"Egress": false}
	const key = "NetworkAclId RuleNumber Egress"
	return &resource.Type{
		Create: operation{Action: "ec2:CreateNetworkAclEntry", Members: members, Defaults: defaults,
			Prepare: func(_ context.Context, s *resource.Step, _ values) error {
				s.New["Egress"] = s.New.Bool("Egress") // for the ID
				return nil
			}},
		ID: "$NetworkAclId $RuleNumber $Egress",
		Setters: []operation{{Action: "ec2:ReplaceNetworkAclEntry", Keys: key, Members: members, Defaults: defaults,
			Properties: "CidrBlock Icmp Ipv6CidrBlock PortRange Protocol RuleAction"}},
		Get:        getACLEntry,
		Delete:     operation{Action: "ec2:DeleteNetworkAclEntry", Keys: key, Defaults: defaults},
		Attributes: names{"Id": "ID"},
	}
}

func getACLEntry(ctx context.Context, s *resource.Step) (values, error) {
	acl, err := describe(ctx, s, "NetworkAcl", s.New.String("NetworkAclId"))
	for _, item := range acl.Maps("Entries") {
		if item.Int("RuleNumber", 0) != s.New.Int("RuleNumber", -1) || item.Bool("Egress") != s.New.Bool("Egress") {
			continue
		}
		// EC2 drops ports and ICMP types that the protocol lacks, so they are compared only if it has kept them.
		item.Set("Icmp", item["IcmpTypeCode"])
		copyMembers(item, names{"CidrBlock": "CidrBlock", "Ipv6CidrBlock": "Ipv6CidrBlock"})
		keepSpelling(s.New, item, "CidrBlock Ipv6CidrBlock")
		if strings.EqualFold(item.String("RuleAction"), s.New.String("RuleAction")) {
			item["RuleAction"] = s.New["RuleAction"]
		}
		if s.New.Int("PortRange.From", 0) == -1 && resource.Equal(item["PortRange"], values{"From": "0", "To": "65535"}) {
			item["PortRange"] = s.New["PortRange"]
		}
		return item, nil
	}
	return nil, err
}

// aclOfSubnet returns a subnet's association, with the IsDefault and VpcId of its network ACL, or nil.
func aclOfSubnet(ctx context.Context, s *resource.Step, subnet string) (values, error) {
	acl, err := search(ctx, s, "NetworkAcl", "association.subnet-id", subnet)
	association := find(acl.Maps("Associations"), "SubnetId", subnet)
	if association != nil {
		association["IsDefault"], association["VpcId"] = acl["IsDefault"], acl["VpcId"]
	}
	return association, err
}

// aclAssociation is replaced like dhcpAssociation. It is identified by its subnet and its network ACL, because EC2
// changes the ID when a rollback restores it.
func aclAssociation() *resource.Type {
	get := func(ctx context.Context, s *resource.Step) (values, error) {
		item, err := aclOfSubnet(ctx, s, s.New.String("SubnetId"))
		if item.String("NetworkAclId") != s.New.String("NetworkAclId") {
			return nil, err
		}
		return item, nil
	}
	return &resource.Type{
		Create: operation{Coded: "NetworkAclId SubnetId", Do: associateACL},
		Get:    get, Attributes: names{"AssociationId": "ID"},
		Delete: operation{Do: func(ctx context.Context, s *resource.Step) error {
			item, err := get(ctx, s)
			if item == nil {
				return err
			}
			if s.Rollback {
				if _, err := moveSubnet(ctx, s, item, s.Attributes["previous"]); !resource.NotFound(err) {
					return err
				}
			}
			acl, err := search(ctx, s, "NetworkAcl", "vpc-id", item.String("VpcId"), "default", "true")
			if err == nil && !item.Bool("IsDefault") {
				_, err = moveSubnet(ctx, s, item, acl["NetworkAclId"])
			}
			return err
		}},
	}
}

func associateACL(ctx context.Context, s *resource.Step) error {
	subnet, acl := s.New.String("SubnetId"), s.New.String("NetworkAclId")
	previous, err := resource.Remember(s, "previous", func() (values, error) { return aclOfSubnet(ctx, s, subnet) })
	switch {
	case err != nil:
		return err
	case previous == nil:
		return resource.Failf("The subnet %s does not exist.", subnet)
	case previous.String("NetworkAclId") == acl && !previous.Bool("IsDefault"):
		return resource.Failf("%s is already associated with %s.", subnet, acl)
	}
	s.Attributes["previous"] = previous["NetworkAclId"]
	s.ID, err = moveSubnet(ctx, s, previous, acl)
	return err
}

func moveSubnet(ctx context.Context, s *resource.Step, association values, acl any) (string, error) {
	out, err := s.Write(ctx, "ec2:ReplaceNetworkAclAssociation",
		values{"AssociationId": association["NetworkAclAssociationId"], "NetworkAclId": acl})
	return out.String("NewAssociationId"), err
}

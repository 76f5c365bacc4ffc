package ec2

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
)

func vpc() *resource.Type {
	attribute := func(name string, initial bool) operation {
		return operation{Action: "ec2:ModifyVpcAttribute", ID: "VpcId", Properties: name,
			Members: names{name: name + ".Value"}, Defaults: values{name: initial}}
	}
	return standard("Vpc", "vpc", resource.Type{
		Created: "Vpc",
		Setters: []operation{attribute("EnableDnsSupport", true), attribute("EnableDnsHostnames", false)},
		Attributes: names{"VpcId": "ID", "CidrBlock": "CidrBlock", "CidrBlockAssociations": "", "Ipv6CidrBlocks": "",
			"DefaultNetworkAcl": "", "DefaultSecurityGroup": ""},
		Derive: deriveVPC, Actual: actualVPC,
		Refused: "InstanceTenancy=default Ipv4IpamPoolId Ipv4NetmaskLength", Check: require("CidrBlock"),
	})
}

func deriveVPC(ctx context.Context, s *resource.Step, item values) error {
	s.Attributes["CidrBlockAssociations"] = column(item.Maps("CidrBlockAssociationSet"), "AssociationId")
	s.Attributes["Ipv6CidrBlocks"] = column(item.Maps(ipv6Blocks), "Ipv6CidrBlock")
	if s.Attributes.Has("DefaultSecurityGroup") {
		return nil
	}
	acl, err := search(ctx, s, "NetworkAcl", "vpc-id", s.ID, "default", "true")
	if err != nil {
		return err
	}
	group, err := groupID(ctx, s, s.ID, "default")
	if err == nil {
		s.Attributes["DefaultNetworkAcl"], s.Attributes["DefaultSecurityGroup"] = acl["NetworkAclId"], group
	}
	return err
}

func actualVPC(ctx context.Context, s *resource.Step, item values) error {
	keepSpelling(s.New, item, "CidrBlock")
	for name := range pick(s.New, "EnableDnsSupport EnableDnsHostnames") {
		out, err := s.Read(ctx, "ec2:DescribeVpcAttribute", values{"VpcId": s.ID, "Attribute": "e" + name[1:]})
		if err != nil {
			return err
		}
		item[name] = out.Bool(name + ".Value")
	}
	return nil
}

const ipv6Blocks = "Ipv6CidrBlockAssociationSet"

func vpcBlock() *resource.Type {
	const properties = "VpcId CidrBlock AmazonProvidedIpv6CidrBlock Ipv6CidrBlockNetworkBorderGroup"
	return &resource.Type{
		Create: operation{Coded: properties, Do: func(ctx context.Context, s *resource.Step) error {
			out, err := s.Write(ctx, "ec2:AssociateVpcCidrBlock", pick(s.New, properties))
			s.ID = out.String("CidrBlockAssociation.AssociationId") + out.String("Ipv6CidrBlockAssociation.AssociationId")
			return err
		}},
		Get: func(ctx context.Context, s *resource.Step) (values, error) {
			v, err := describe(ctx, s, "Vpc", s.New.String("VpcId"))
			return find(append(v.Maps("CidrBlockAssociationSet"), v.Maps(ipv6Blocks)...), "AssociationId", s.ID), err
		},
		Delete:     operation{Action: "ec2:DisassociateVpcCidrBlock", ID: "AssociationId"},
		Attributes: names{"Id": "ID", "IpSource": "IpSource", "Ipv6AddressAttribute": "Ipv6AddressAttribute"},
		Actual:     spelled("CidrBlock"), Affects: "VpcId",
		Refused: "Ipv4IpamPoolId Ipv4NetmaskLength Ipv6CidrBlock Ipv6IpamPoolId Ipv6NetmaskLength Ipv6Pool",
	}
}

// spelled returns an Actual that only calls keepSpelling.
func spelled(list string) func(context.Context, *resource.Step, values) error {
	return func(_ context.Context, s *resource.Step, item values) error {
		keepSpelling(s.New, item, list)
		return nil
	}
}

// dhcpKeys has EC2's name for each property of a set of DHCP options.
var dhcpKeys = [][2]string{{"DomainName", "domain-name"}, {"DomainNameServers", "domain-name-servers"},
	{"NetbiosNameServers", "netbios-name-servers"}, {"NetbiosNodeType", "netbios-node-type"},
	{"NtpServers", "ntp-servers"}}

func dhcpOptions() *resource.Type {
	return &resource.Type{
		Create: operation{Action: "ec2:CreateDhcpOptions",
			Coded: "DomainName DomainNameServers NetbiosNameServers NetbiosNodeType NtpServers",
			Prepare: func(_ context.Context, s *resource.Step, in values) error {
				for _, key := range dhcpKeys {
					if list := s.New.Strings(key[0]); strings.Join(list, "") != "" {
						in["DhcpConfigurations"] = append(in.List("DhcpConfigurations"), values{"Key": key[1], "Values": list})
					}
				}
				return nil
			}},
		ID:   "DhcpOptions.DhcpOptionsId",
		Read: operation{Action: "ec2:DescribeDhcpOptions", ID: "DhcpOptionsIds"}, Item: "DhcpOptions.0",
		Delete: operation{Action: "ec2:DeleteDhcpOptions", ID: "DhcpOptionsId"},
		Tags:   tagging("dhcp-options"), Attributes: names{"DhcpOptionsId": "ID"},
		Refused: "Ipv6AddressPreferredLeaseTime",
	}
}

// dhcpAssociation is replaced by creating the new association first, which displaces the old one.
func dhcpAssociation() *resource.Type {
	const none = "default"
	current := func(ctx context.Context, s *resource.Step) (string, error) {
		v, err := describe(ctx, s, "Vpc", s.New.String("VpcId"))
		return v.String("DhcpOptionsId"), err
	}
	associate := func(ctx context.Context, s *resource.Step, options string) error {
		return s.Do(ctx, "ec2:AssociateDhcpOptions", values{"VpcId": s.New["VpcId"], "DhcpOptionsId": options})
	}
	return &resource.Type{
		Create: operation{Coded: "DhcpOptionsId VpcId", Do: func(ctx context.Context, s *resource.Step) error {
			options, vpc := s.New.String("DhcpOptionsId"), s.New.String("VpcId")
			previous, err := resource.Remember(s, "previous", func() (string, error) { return current(ctx, s) })
			if err != nil {
				return err
			}
			if previous == options && options != none {
				return resource.Failf("%s is already associated with %s.", vpc, options)
			}
			if err = associate(ctx, s, options); err == nil {
				s.ID, s.Attributes["previous"] = options+"|"+vpc, previous
			}
			return err
		}},
		Get: func(ctx context.Context, s *resource.Step) (values, error) {
			if options, err := current(ctx, s); options != s.New.String("DhcpOptionsId") {
				return nil, err
			}
			return pick(s.New, "DhcpOptionsId VpcId"), nil
		},
		Delete: operation{Do: func(ctx context.Context, s *resource.Step) error {
			if options, err := current(ctx, s); options != s.New.String("DhcpOptionsId") {
				return err
			}
			if s.Rollback {
				if err := associate(ctx, s, s.Attributes.String("previous")); !resource.NotFound(err) {
					return err
				}
			}
			return associate(ctx, s, none)
		}},
	}
}

func peering() *resource.Type {
	return standard("VpcPeeringConnection", "vpc-peering-connection", resource.Type{
		Create: operation{Coded: "VpcId PeerVpcId PeerOwnerId PeerRegion", Do: createPeering},
		Delete: operation{Do: func(ctx context.Context, s *resource.Step) error {
			if item, err := describe(ctx, s, "VpcPeeringConnection", s.ID); err != nil || peeringEnded(item) {
				return err
			}
			return s.Do(ctx, "ec2:DeleteVpcPeeringConnection", values{"VpcPeeringConnectionId": s.ID})
		}},
		Gone: peeringEnded, Attributes: names{"Id": "ID"},
		Actual: renamed(names{"VpcId": "RequesterVpcInfo.VpcId", "PeerVpcId": "AccepterVpcInfo.VpcId"}),
		// Accepting for another account needs its role, which no caller can assume here.
		Refused: "AssumeRoleRegion PeerRoleArn",
	})
}

var peeringEnded = has("Status.Code", "deleted rejected failed expired")

func createPeering(ctx context.Context, s *resource.Step) error {
	if cmp.Or(s.New.String("PeerOwnerId"), s.Account) != s.Account {
		return resource.Failf("A stack cannot peer with another account's VPC in this cloud.")
	}
	in := tagged(s, "vpc-peering-connection", pick(s.New, "VpcId PeerVpcId PeerRegion"))
	out, err := s.Write(ctx, "ec2:CreateVpcPeeringConnection", in)
	if err != nil {
		return err
	}
	item := out.Map("VpcPeeringConnection")
	if s.ID = item.String("VpcPeeringConnectionId"); peeringEnded(item) {
		return resource.Failf("%s", item.String("Status.Message"))
	}
	return s.Do(ctx, "ec2:AcceptVpcPeeringConnection", values{"VpcPeeringConnectionId": s.ID})
}

func flowLog() *resource.Type {
	const copied = "DeliverLogsPermissionArn DestinationOptions LogDestination LogDestinationType LogFormat " +
		"LogGroupName MaxAggregationInterval ResourceType TrafficType"
	return standard("FlowLog", "vpc-flow-log", resource.Type{
		Create: operation{Coded: copied + " ResourceId",
			Like: names{"DestinationOptions": "ec2:CreateFlowLogs.DestinationOptions"},
			Do: func(ctx context.Context, s *resource.Step) error {
				in := tagged(s, "vpc-flow-log", pick(s.New, copied))
				in["ResourceIds"] = s.New["ResourceId"]
				out, err := unsuccessful(ctx, s, "ec2:CreateFlowLogs", in, "Unsuccessful")
				s.ID = out.String("FlowLogIds.0")
				return err
			}},
		Delete: operation{Do: func(ctx context.Context, s *resource.Step) error {
			_, err := unsuccessful(ctx, s, "ec2:DeleteFlowLogs", values{"FlowLogIds": s.ID}, "Unsuccessful")
			return err
		}},
		Actual: func(_ context.Context, s *resource.Step, item values) error {
			if slices.Equal(strings.Fields(s.New.String("LogFormat")), strings.Fields(item.String("LogFormat"))) {
				item["LogFormat"] = s.New["LogFormat"]
			}
			return nil
		},
		Attributes: names{"Id": "ID"}, Refused: "DeliverCrossAccountRole",
		Check: func(p values) []resource.Problem {
			return slices.Concat(p.Only("ResourceType", "VPC Subnet NetworkInterface"),
				p.Only("LogDestinationType", "s3 cloud-watch-logs"), require("TrafficType")(p))
		},
	})
}

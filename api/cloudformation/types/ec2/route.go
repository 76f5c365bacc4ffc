package ec2

import (
	"context"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
)

func internetGateway() *resource.Type {
	return standard("InternetGateway", "internet-gateway", resource.Type{Attributes: names{"InternetGatewayId": "ID"}})
}

func egressGateway() *resource.Type {
	return standard("EgressOnlyInternetGateway", "egress-only-internet-gateway", resource.Type{
		Attributes: names{"Id": "ID"}, Actual: renamed(names{"VpcId": "Attachments.0.VpcId"}),
	})
}

func gatewayAttachment() *resource.Type {
	const key = "InternetGatewayId VpcId"
	return &resource.Type{
		Create: operation{Coded: key, Do: func(ctx context.Context, s *resource.Step) error {
			err := s.Do(ctx, "ec2:AttachInternetGateway", pick(s.New, key))
			if err == nil {
				s.ID, s.Attributes["AttachmentType"] = "IGW|"+s.New.String("VpcId"), "IGW"
			}
			return err
		}},
		Recreate: true,
		Get: func(ctx context.Context, s *resource.Step) (values, error) {
			gateway, err := describe(ctx, s, "InternetGateway", s.New.String("InternetGatewayId"))
			if find(gateway.Maps("Attachments"), "VpcId", s.New.String("VpcId")) == nil {
				return nil, err
			}
			return pick(s.New, key), nil
		},
		Delete: operation{Do: func(ctx context.Context, s *resource.Step) error {
			return resource.Ignore(s.Do(ctx, "ec2:DetachInternetGateway", pick(s.New, key)), "Gateway.NotAttached")
		}},
		Attributes: names{"AttachmentType": ""},
		Refused:    "VpnGatewayId", Check: require("InternetGatewayId"),
	}
}

func natGateway() *resource.Type {
	return standard("NatGateway", "natgateway", resource.Type{
		Created: "NatGateway", Gone: has("State", "deleted"),
		Attributes: names{"NatGatewayId": "ID", "EniId": "NatGatewayAddresses.0.NetworkInterfaceId"},
		Actual: renamed(names{"AllocationId": "NatGatewayAddresses.0.AllocationId",
			"PrivateIpAddress": "NatGatewayAddresses.0.PrivateIp"}),
		Refused: "AvailabilityMode=zonal AvailabilityZoneAddresses ConnectivityType=public MaxDrainDurationSeconds " +
			"SecondaryAllocationIds SecondaryPrivateIpAddressCount SecondaryPrivateIpAddresses VpcId " +
			"AutoProvisionZones AutoScalingIps RouteTableId",
		Check: require("AllocationId SubnetId"),
	})
}

func localGatewayAssociation() *resource.Type {
	const noun = "LocalGatewayRouteTableVpcAssociation"
	return standard(noun, "local-gateway-route-table-vpc-association", resource.Type{
		Created: noun, Attributes: names{noun + "Id": "ID", "LocalGatewayId": "LocalGatewayId", "State": "State"},
	})
}

func routeTable() *resource.Type {
	return standard("RouteTable", "route-table", resource.Type{Attributes: names{"RouteTableId": "ID"}})
}

func routeTableAssociation() *resource.Type {
	lookUp := func(ctx context.Context, s *resource.Step, path, value string) (values, error) {
		table, err := describe(ctx, s, "RouteTable", s.New.String("RouteTableId"))
		return find(table.Maps("Associations"), path, value), err
	}
	return &resource.Type{
		Create: operation{Action: "ec2:AssociateRouteTable"}, ID: "AssociationId", Recreate: true, Overwrites: true,
		Exists: func(ctx context.Context, s *resource.Step) (bool, error) {
			item, err := lookUp(ctx, s, "SubnetId", s.New.String("SubnetId"))
			return item != nil, err
		},
		Get: func(ctx context.Context, s *resource.Step) (values, error) {
			return lookUp(ctx, s, "RouteTableAssociationId", s.ID)
		},
		Delete:     operation{Action: "ec2:DisassociateRouteTable", ID: "AssociationId"},
		Attributes: names{"Id": "ID"},
	}
}

const (
	destinations = "DestinationCidrBlock DestinationIpv6CidrBlock DestinationPrefixListId"
	routeKey     = "RouteTableId " + destinations
	routeTargets = "GatewayId EgressOnlyInternetGatewayId InstanceId LocalGatewayId NatGatewayId NetworkInterfaceId " +
		"VpcPeeringConnectionId"
)

func route() *resource.Type {
	put := func(ctx context.Context, s *resource.Step, action string) error {
		err := s.Do(ctx, action, pick(s.New, routeKey+" "+routeTargets))
		return retryRace(s, err, "network gateway "+s.New.String("GatewayId")+" belong to different networks")
	}
	return &resource.Type{
		Create: operation{Coded: routeKey + " " + routeTargets, Do: func(ctx context.Context, s *resource.Step) error {
			err := put(ctx, s, "ec2:CreateRoute")
			if err == nil {
				s.ID, s.Attributes["CidrBlock"] = s.New.String("RouteTableId")+"|"+destination(s.New), destination(s.New)
			}
			return err
		}},
		Setters: []operation{{Coded: routeTargets, Do: func(ctx context.Context, s *resource.Step) error {
			return put(ctx, s, "ec2:ReplaceRoute")
		}}},
		Get: getRoute,
		Delete: operation{Do: func(ctx context.Context, s *resource.Step) error {
			return s.Do(ctx, "ec2:DeleteRoute", pick(s.New, routeKey))
		}},
		Attributes: names{"CidrBlock": ""},
		Refused:    "CarrierGatewayId CoreNetworkArn TransitGatewayId VpcEndpointId",
		Check: func(p values) []resource.Problem {
			return slices.Concat(exactlyOne(p, "", destinations), exactlyOne(p, "", routeTargets))
		},
	}
}

func destination(route values) (text string) {
	for name := range pick(route, destinations) {
		text = route.String(name)
	}
	return text
}

func getRoute(ctx context.Context, s *resource.Step) (values, error) {
	table, err := describe(ctx, s, "RouteTable", s.New.String("RouteTableId"))
	for _, route := range table.Maps("Routes") {
		if destination(route) != canonical(destination(s.New)) {
			continue
		}
		item := pick(s.New, routeKey)
		for name := range strings.FieldsSeq(routeTargets) {
			item[name] = route[name]
		}
		if item["GatewayId"] == nil && s.New.String("GatewayId") != "" { // it may name a NAT gateway
			item["GatewayId"] = route["NatGatewayId"]
		}
		return item, nil
	}
	return nil, err
}

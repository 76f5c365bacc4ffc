package permission

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"eucad/api/authz"
	"eucad/api/ec2/wire"
)

// parameterKinds has the kind of resource whose IDs a parameter holds; "" if that depends on the ID.
var parameterKinds = map[string]string{
	"AllocationId":                "elastic-ip",
	"CapacityReservationId":       "capacity-reservation",
	"DhcpOptionsId":               "dhcp-options",
	"EgressOnlyInternetGatewayId": "egress-only-internet-gateway",
	"ExportTaskId":                "export-image-task",
	"FleetId":                     "fleet",
	"FleetIds":                    "fleet",
	"FlowLogIds":                  "vpc-flow-log",
	"GroupId":                     "security-group",
	"HostIds":                     "dedicated-host",
	"ImageId":                     "image",
	"ImportTaskId":                "",
	"InstanceId":                  "instance",
	"InstanceIds":                 "instance",
	"Instances":                   "instance",
	"InternetGatewayId":           "internet-gateway",
	"NatGatewayId":                "natgateway",
	"NetworkAclId":                "network-acl",
	"NetworkInterfaceId":          "network-interface",
	"PrefixListId":                "prefix-list",
	"ResourceIds":                 "",
	"RouteTableId":                "route-table",
	"SnapshotId":                  "snapshot",
	"SpotFleetRequestId":          "spot-fleet-request",
	"SpotFleetRequestIds":         "spot-fleet-request",
	"SpotInstanceRequestIds":      "spot-instances-request",
	"SubnetId":                    "subnet",
	"VolumeId":                    "volume",
	"VpcEndpointIds":              "vpc-endpoint",
	"VpcId":                       "vpc",
	"VpcPeeringConnectionId":      "vpc-peering-connection",

	"LocalGatewayRouteTableId":               "local-gateway-route-table",
	"LocalGatewayRouteTableVpcAssociationId": "local-gateway-route-table-vpc-association",
}

// On returns the Rule of an action that is authorized on the resources whose IDs are in these parameters.
func On[In any](parameters ...string) Rule { return creates(reflect.TypeFor[In](), "", parameters) }

// Creates is On for an action that also creates a resource of that kind.
func Creates[In any](kind string, parameters ...string) Rule {
	return creates(reflect.TypeFor[In](), kind, parameters)
}

func creates(input reflect.Type, kind string, parameters []string) Rule {
	each := eachID(input, parameters)
	return newRule(input, func(_ context.Context, c *Checker, in any) {
		if kind != "" {
			c.New(kind, reflect.ValueOf(in).Elem().FieldByName("TagSpecifications").Interface().([]wire.TagSpecification))
		}
		each(in, func(kind, id string) { c.Existing(kind, id) })
	})
}

// Modifies is On for an action whose other parameters are attributes; see Checker.Modified.
func Modifies[In any](parameter string) Rule {
	each := eachID(reflect.TypeFor[In](), []string{parameter})
	return newRule(reflect.TypeFor[In](), func(_ context.Context, c *Checker, in any) {
		each(in, func(kind, id string) { c.Modified(kind, id, in, parameter) })
	})
}

// eachID returns a function that visits the IDs in parameters. A wrong name panics when the table is initialized.
func eachID(input reflect.Type, parameters []string) func(any, func(kind, id string)) {
	for _, name := range parameters {
		field, _ := input.FieldByName(name)
		if _, ok := parameterKinds[name]; !ok ||
			field.Type != reflect.TypeFor[*string]() && field.Type != reflect.TypeFor[[]string]() {
			panic(fmt.Sprintf("%s has no parameter %s that holds IDs of a known kind", input, name))
		}
	}
	return func(in any, visit func(kind, id string)) {
		for _, name := range parameters {
			switch v := reflect.ValueOf(in).Elem().FieldByName(name).Interface().(type) {
			case *string:
				if v != nil {
					visit(parameterKinds[name], *v)
				}
			case []string:
				for _, id := range v {
					visit(parameterKinds[name], id)
				}
			}
		}
	}
}

// Modified is Existing for a resource whose Attributes a request sets. It checks once for each, so that
// ec2:Attribute has a single value and an allowed attribute cannot bring others along.
func (c *Checker) Modified(kind, id string, in any, except ...string) {
	names, values := Attributes(in, except...)
	if len(names) == 0 {
		c.Existing(kind, id)
	}
	for _, name := range names {
		c.Existing(kind, id, append(values, Attribute(name))...)
	}
}

// Attribute returns the key ec2:Attribute. Its value is spelled like the parameter: "LaunchPermission".
func Attribute(name string) authz.Key {
	first := min(1, len(name))
	return Key("ec2:Attribute", strings.ToUpper(name[:first])+name[first:])
}

// Attributes returns the names of the parameters that are set in a request, apart from except, and a key
// ec2:Attribute/NAME for each that has a simple value. Lists, structures and user data have none.
func Attributes(in any, except ...string) (names []string, values authz.Keys) {
	request := reflect.ValueOf(in).Elem()
	for i := range request.NumField() {
		name, v := request.Type().Field(i).Name, request.Field(i)
		if v.IsZero() || name == "DryRun" || name == "ClientToken" || slices.Contains(except, name) {
			continue
		}
		names = append(names, name)
		switch v := v.Interface().(type) {
		case *string, *int64, *bool, *time.Time:
			values = append(values, Key("ec2:Attribute/"+name, v))
		case *wire.AttributeValue:
			values = append(values, Key("ec2:Attribute/"+name, v.Value))
		case *wire.AttributeBooleanValue:
			values = append(values, Key("ec2:Attribute/"+name, v.Value))
		}
	}
	return names, values
}

package audit

import (
	"path"
	"slices"
	"strings"
)

// created says, by action, which kind of ID the action creates and where CloudTrail
// puts it in responseElements.
var created = map[string]struct{ prefix, path string }{
	"AllocateAddress":            {"eipalloc-", "allocationId"},
	"CopyImage":                  {"ami-", "imageId"},
	"CopySnapshot":               {"snap-", "snapshotId"},
	"CreateDhcpOptions":          {"dopt-", "dhcpOptions.dhcpOptionsId"},
	"CreateImage":                {"ami-", "imageId"},
	"CreateInternetGateway":      {"igw-", "internetGateway.internetGatewayId"},
	"CreateKeyPair":              {"key-", "keyPairId"},
	"CreateLaunchTemplate":       {"lt-", "CreateLaunchTemplateResponse.launchTemplate.launchTemplateId"},
	"CreateNatGateway":           {"nat-", "CreateNatGatewayResponse.natGateway.natGatewayId"},
	"CreateNetworkAcl":           {"acl-", "networkAcl.networkAclId"},
	"CreateNetworkInterface":     {"eni-", "networkInterface.networkInterfaceId"},
	"CreateRouteTable":           {"rtb-", "routeTable.routeTableId"},
	"CreateSecurityGroup":        {"sg-", "groupId"},
	"CreateSnapshot":             {"snap-", "snapshotId"},
	"CreateSubnet":               {"subnet-", "subnet.subnetId"},
	"CreateVolume":               {"vol-", "volumeId"},
	"CreateVpc":                  {"vpc-", "vpc.vpcId"},
	"CreateVpcEndpoint":          {"vpce-", "CreateVpcEndpointResponse.vpcEndpoint.vpcEndpointId"},
	"CreateVpcPeeringConnection": {"pcx-", "vpcPeeringConnection.vpcPeeringConnectionId"},
	"ImportKeyPair":              {"key-", "keyPairId"},
	"RegisterImage":              {"ami-", "imageId"},
}

// responseElements returns the IDs that CloudTrail would report for a successful call,
// or nil. They are taken from the changed resources, never from the response, which may
// hold secrets.
func (e *Event) responseElements() map[string]any {
	if e.Error != "" || e.Source != "ec2.amazonaws.com" {
		return nil
	}
	switch e.Name {
	case "RunInstances", "StartInstances", "StopInstances", "TerminateInstances":
		var items []any
		for _, id := range e.changedIDs("i-") {
			items = append(items, map[string]any{"instanceId": id})
		}
		if items == nil {
			return nil
		}
		return nest("instancesSet.items", items)
	}
	c, ok := created[e.Name]
	if !ok {
		return nil
	}
	ids := e.changedIDs(c.prefix)
	for _, value := range e.Parameters { // such as the source of a copy
		ids = slices.DeleteFunc(ids, func(id string) bool { return id == value })
	}
	if len(ids) != 1 {
		return nil
	}
	return nest(c.path, ids[0])
}

func (e *Event) changedIDs(prefix string) (ids []string) {
	for _, r := range e.Resources {
		if id := path.Base(r.ARN); strings.HasPrefix(id, prefix) {
			ids = append(ids, id)
		}
	}
	return ids
}

// nest returns objects that hold the value at a dotted path.
func nest(dotted string, value any) map[string]any {
	key, rest, more := strings.Cut(dotted, ".")
	if more {
		value = nest(rest, value)
	}
	return map[string]any{key: value}
}

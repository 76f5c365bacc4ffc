package ec2

import (
	"context"
	"slices"

	"eucad/api/cloudformation/resource"
	"eucad/store/cloud"
)

const modifyInterface = "ec2:ModifyNetworkInterfaceAttribute"

// The codes with which EC2 refuses to delete an interface, and to detach it while its instance changes state.
const stillAttached, instanceBusy = "InvalidParameterValue", "IncorrectState"

func networkInterface() *resource.Type {
	attribute := func(name string, initial any) operation {
		return operation{Action: modifyInterface, ID: "NetworkInterfaceId", Properties: name,
			Members: names{name: name + ".Value"}, Defaults: values{name: initial}}
	}
	setters := []operation{attribute("Description", ""), attribute("SourceDestCheck", true),
		{Coded: "GroupSet", Do: setInterfaceGroups}}
	for _, k := range addressKinds {
		setters = append(setters, operation{Coded: below(k.list, k.member+" "+k.flag) + k.count, Do: k.set})
	}
	return standard("NetworkInterface", "network-interface", resource.Type{
		Create: operation{Members: names{"GroupSet": "Groups"}}, Created: "NetworkInterface",
		Setters: append(setters, operation{Coded: "EnablePrimaryIpv6", Do: setPrimaryIPv6}),
		ReplaceIf: func(property string, old, next values) bool {
			if property == "EnablePrimaryIpv6" {
				return old.Bool(property) && !next.Bool(property)
			}
			return property == "PrivateIpAddresses" && !resource.Equal(primaryAddress(old), primaryAddress(next))
		},
		Delete: operation{Do: func(ctx context.Context, s *resource.Step) error {
			err := s.Do(ctx, "ec2:DeleteNetworkInterface", values{"NetworkInterfaceId": s.ID})
			if cloud.FaultCode(err) == stillAttached {
				return resource.Retry(err)
			}
			return err
		}},
		Attributes: names{"Id": "ID", "VpcId": "VpcId", "PrimaryPrivateIpAddress": "PrivateIpAddress",
			"PrimaryIpv6Address": "", "SecondaryPrivateIpAddresses": ""},
		Derive: func(_ context.Context, s *resource.Step, item values) error {
			s.Attributes["SecondaryPrivateIpAddresses"] = addressKinds[0].of(item)
			s.Attributes["PrimaryIpv6Address"] = find(item.Maps("Ipv6Addresses"), "IsPrimaryIpv6", "true").String("Ipv6Address")
			return nil
		},
		Actual: actualInterface,
		Refused: "ConnectionTrackingSpecification InterfaceType=interface PublicIpDnsHostnameTypeSpecification " +
			"PublicIpDnsNameOptions",
	})
}

func primaryAddress(p values) any {
	for _, a := range p.Maps("PrivateIpAddresses") {
		if a.Bool("Primary") {
			return a["PrivateIpAddress"]
		}
	}
	return p["PrivateIpAddress"]
}

func actualInterface(_ context.Context, s *resource.Step, item values) error {
	item["Tags"], item["EnablePrimaryIpv6"] = item["TagSet"], item.Bool("Ipv6Addresses.0.IsPrimaryIpv6")
	if len(s.New.List("GroupSet")) > 0 {
		item["GroupSet"] = column(item.Maps("Groups"), "GroupId")
	}
	for _, k := range addressKinds {
		actual := k.of(item)
		item[k.count] = len(actual)
		var list []any
		for _, declared := range s.New.Maps(k.list) {
			address := canonical(declared.String(k.member))
			if i := slices.Index(actual, any(address)); i >= 0 {
				actual = slices.Delete(actual, i, i+1)
			} else if address != item.String("PrivateIpAddress") {
				continue
			}
			list = append(list, declared)
		}
		if item[k.list] = list; !s.New.Has(k.count) {
			item[k.list] = append(list, objects(actual, k.member)...)
		}
	}
	return nil
}

func setInterfaceGroups(ctx context.Context, s *resource.Step) error {
	ids, err := groupIDs(ctx, s, s.Attributes.String("VpcId"), s.New.Strings("GroupSet"))
	if err != nil {
		return err
	}
	return s.Do(ctx, modifyInterface, values{"NetworkInterfaceId": s.ID, "Groups": ids})
}

// setPrimaryIPv6 has nothing to turn off: that replaces the interface, and a rollback cannot do it.
func setPrimaryIPv6(ctx context.Context, s *resource.Step) error {
	if !s.New.Bool("EnablePrimaryIpv6") {
		return nil
	}
	return s.Do(ctx, modifyInterface, values{"NetworkInterfaceId": s.ID, "EnablePrimaryIpv6": true})
}

// An addressKind is a kind of addresses or prefixes of an interface, which a template either lists or counts.
type addressKind struct{ list, member, count, actions, flag string }

var addressKinds = []addressKind{
	{"PrivateIpAddresses", "PrivateIpAddress", "SecondaryPrivateIpAddressCount", "PrivateIpAddresses", "Primary"},
	{"Ipv4Prefixes", "Ipv4Prefix", "Ipv4PrefixCount", "PrivateIpAddresses", ""},
	{"Ipv6Addresses", "Ipv6Address", "Ipv6AddressCount", "Ipv6Addresses", ""},
	{"Ipv6Prefixes", "Ipv6Prefix", "Ipv6PrefixCount", "Ipv6Addresses", ""},
}

// of returns those that properties or a description list, without the primary IPv4 address.
func (k addressKind) of(p values) []any {
	list := []any{}
	for _, a := range p.Maps(k.list) {
		if !a.Bool("Primary") {
			list = append(list, canonical(a.String(k.member)))
		}
	}
	return list
}

func (k addressKind) set(ctx context.Context, s *resource.Step) error {
	item, err := describe(ctx, s, "NetworkInterface", s.ID)
	if err != nil {
		return err
	}
	old, next, actual := k.of(s.Old), k.of(s.New), k.of(item)
	if s.Old.Int(k.count, 0) > 0 { // EC2 chose them
		old = actual
	}
	remove, add := changes(old, next, actual)
	assign := values{"NetworkInterfaceId": s.ID}
	if count := s.New.Int(k.count, 0); count > 0 && len(next) == 0 {
		if remove = actual[min(count, len(actual)):]; count > len(actual) {
			assign[k.count] = count - len(actual)
		}
	} else if len(add) > 0 {
		assign[k.list] = add
	}
	if item.Bool("Ipv6Addresses.0.IsPrimaryIpv6") && s.Rollback { // it stays for the life of the interface
		remove, _ = resource.Diff(remove, []any{item.Get("Ipv6Addresses.0.Ipv6Address")})
	}
	if len(remove) > 0 {
		err = s.Do(ctx, "ec2:Unassign"+k.actions, values{"NetworkInterfaceId": s.ID, k.list: remove})
	}
	if err != nil || len(assign) == 1 {
		return err
	}
	return s.Do(ctx, "ec2:Assign"+k.actions, assign)
}

func interfaceAttachment() *resource.Type {
	const key = "DeviceIndex InstanceId NetworkInterfaceId"
	return &resource.Type{
		Create: operation{Coded: key + " DeleteOnTermination", Do: func(ctx context.Context, s *resource.Step) error {
			out, err := s.Write(ctx, "ec2:AttachNetworkInterface", pick(s.New, key))
			if s.ID = out.String("AttachmentId"); err != nil {
				return err
			}
			return setInterfaceDeletion(ctx, s) // EC2's default differs
		}},
		Recreate: true, InPlace: "DeleteOnTermination",
		Setters: []operation{{Coded: "DeleteOnTermination", Do: setInterfaceDeletion}},
		Get: func(ctx context.Context, s *resource.Step) (values, error) {
			item, err := describe(ctx, s, "NetworkInterface", s.New.String("NetworkInterfaceId"))
			return find(item.Maps("Attachment"), "AttachmentId", s.ID), err
		},
		Delete: operation{Do: detachInterface}, Attributes: names{"AttachmentId": "ID"},
		Refused: "EnaQueueCount EnaSrdSpecification",
	}
}

func setInterfaceDeletion(ctx context.Context, s *resource.Step) error {
	return s.Do(ctx, modifyInterface, values{"NetworkInterfaceId": s.New["NetworkInterfaceId"], "Attachment": values{
		"AttachmentId": s.ID, "DeleteOnTermination": orElse(s.New["DeleteOnTermination"], true)}})
}

func detachInterface(ctx context.Context, s *resource.Step) error {
	err := s.Do(ctx, "ec2:DetachNetworkInterface", values{"AttachmentId": s.ID})
	if cloud.FaultCode(err) == instanceBusy {
		return resource.Retry(err)
	}
	return err
}

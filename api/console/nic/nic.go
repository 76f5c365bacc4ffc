// Package nic shows network interfaces by what they belong to, for the pages of the resources that they use.
package nic

import (
	"cmp"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// Describe calls DescribeNetworkInterfaces.
func Describe(r *page.Request, in wire.DescribeNetworkInterfacesInput) ([]wire.NetworkInterface, error) {
	out, err := r.Call[wire.DescribeNetworkInterfacesOutput](&in)
	return out.NetworkInterfaces, err
}

const idFilter = "network-interface-id"

// Names has the names of instances, by ID.
type Names map[string]string

// InstanceNames returns the names of the instances of interfaces. It is empty if the user may not read them.
func InstanceNames(r *page.Request, interfaces []wire.NetworkInterface) Names {
	var ids []string
	for i := range interfaces {
		ids = append(ids, Instance(&interfaces[i]))
	}
	return Names(lookup.InstanceNames(r, ids...))
}

// Instance returns the ID of the instance that an interface is attached to, or "".
func Instance(n *wire.NetworkInterface) string { return query.Val(query.Val(n.Attachment).InstanceId) }

// Owner returns what an interface belongs to: an instance, or what its description says.
func (names Names) Owner(n *wire.NetworkInterface) ui.Value {
	if id := Instance(n); id != "" {
		return ui.Named(id, names[id])
	}
	v := ui.Value{Text: cmp.Or(query.Val(n.Description), "Unattached interface"), Note: query.Val(n.NetworkInterfaceId)}
	switch {
	case !query.Val(n.RequesterManaged):
	case strings.HasPrefix(v.Text, "ELB "):
		v.URL = "/load-balancers"
	case v.Text == "RDSNetworkInterface":
		v.URL = "/databases"
	default: // that of a NAT gateway or an endpoint
		v.URL = ui.Resource(query.Val(n.VpcId)).URL
	}
	return v
}

// Section lists the interfaces for which a filter, such as "subnet-id", has a value. It is the page's one searchable
// table.
func Section(r *page.Request, filter, value string, empty ui.Empty) ui.Section {
	const title = "Used by"
	read := func(rows *page.Rows) error {
		interfaces, err := Describe(r, wire.DescribeNetworkInterfacesInput{
			Filters: lookup.Only(idFilter, rows.IDs, filter, value)})
		names := InstanceNames(r, interfaces)
		for i := range interfaces {
			n := &interfaces[i]
			id := query.Val(n.NetworkInterfaceId)
			rows.Add(id, names.Owner(n), ui.Mono(id), ui.Mono(query.Val(n.PrivateIpAddress)),
				ui.Mono(query.Val(query.Val(n.Association).PublicIp)))
			rows.Uses(Instance(n))
		}
		return err
	}
	t := ui.Table{Label: title, Columns: []string{"Resource", "Interface", "Private IP", "Public IP"}, Empty: empty}
	t, _, err := r.Paged(t, page.Listing{Read: read, Watch: cache.Watch{Rows: "interface", Uses: []string{"instance"}}})
	if err != nil {
		return ui.Box(title, ui.Failed(err))
	}
	return ui.Box(title, t)
}

// maxOwners is how many a notice names.
const maxOwners = 10

// Obstacles returns what the first few interfaces of a Section belong to, and how many more there are. Those that
// belong to nothing have no page, so it also returns the commands that delete them, or nil.
func Obstacles(r *page.Request, filter, value string) (owners []ui.Value, commands ui.Component, _ error) {
	interfaces, err := Describe(r, wire.DescribeNetworkInterfacesInput{Filters: lookup.Filters(filter, value),
		MaxResults: new(int64(maxOwners + 1))})
	names := InstanceNames(r, interfaces)
	var lines []string
	for _, n := range interfaces[:min(len(interfaces), maxOwners)] {
		owners = append(owners, names.Owner(&n))
		if Instance(&n) == "" && !query.Val(n.RequesterManaged) {
			lines = append(lines,
				lookup.Command(r.Site, "delete-network-interface", []string{"--network-interface-id", *n.NetworkInterfaceId}))
		}
	}
	if lines != nil {
		commands = ui.Code{Label: "Delete the unattached interfaces with the AWS CLI", Text: strings.Join(lines, "\n")}
	}
	if len(interfaces) <= maxOwners {
		return owners, commands, err
	}
	all, err := page.Indexed(r, "interfaces with "+filter+" "+value, cache.Watch{Rows: "interface"},
		func(ids []string) (entries []cache.Entry[struct{}], _ error) {
			interfaces, err := Describe(r,
				wire.DescribeNetworkInterfacesInput{Filters: lookup.Only(idFilter, ids, filter, value)})
			for _, n := range interfaces {
				entries = append(entries, cache.Entry[struct{}]{ID: *n.NetworkInterfaceId})
			}
			return entries, err
		})
	return append(owners, ui.Textf("and %d more", max(len(all.Entries)-maxOwners, 1))), commands, err
}

// Owners is Obstacles without the commands.
func Owners(r *page.Request, filter, value string) ([]ui.Value, error) {
	owners, _, err := Obstacles(r, filter, value)
	return owners, err
}

// Package nic shows network interfaces by what they belong to, for the pages of the resources that they use.
package nic

import (
	"cmp"
	"net/url"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// Describe returns the interfaces for which a filter, such as "subnet-id", has a value. The filter "" selects all.
func Describe(r *page.Request, filter, value string) ([]wire.NetworkInterface, error) {
	out, err := page.Call[wire.DescribeNetworkInterfacesOutput](r, "ec2:DescribeNetworkInterfaces",
		page.Params("Filter.1.Name", filter, "Filter.1.Value.1", value))
	if err != nil {
		return nil, err
	}
	return out.NetworkInterfaces, nil
}

// Names has the names of instances, by ID.
type Names map[string]string

// InstanceNames returns the names of the account's instances. It is empty if the user may not read them.
func InstanceNames(r *page.Request) Names {
	names := Names{}
	if !r.May("ec2:DescribeTags") {
		return names
	}
	out, err := page.Call[wire.DescribeTagsOutput](r, "ec2:DescribeTags", url.Values{
		"Filter.1.Name": {"resource-type"}, "Filter.1.Value.1": {"instance"},
		"Filter.2.Name": {"key"}, "Filter.2.Value.1": {"Name"}})
	if err != nil {
		return names // IDs are enough to work with
	}
	for _, t := range out.Tags {
		names[query.Val(t.ResourceId)] = query.Val(t.Value)
	}
	return names
}

// Instance returns the ID of the instance that an interface is attached to, or "".
func Instance(n *wire.NetworkInterface) string { return query.Val(query.Val(n.Attachment).InstanceId) }

// Owner returns what an interface belongs to: an instance, or what its description says.
func (names Names) Owner(n *wire.NetworkInterface) ui.Value {
	if id := Instance(n); id != "" {
		return ui.Named(id, names[id])
	}
	return ui.Value{Text: cmp.Or(query.Val(n.Description), "Unattached interface"), Note: query.Val(n.NetworkInterfaceId)}
}

// Section lists the interfaces that Describe finds. It is the page's one searchable table.
func Section(r *page.Request, filter, value string, empty ui.Empty) ui.Section {
	const title = "Used by"
	interfaces, err := Describe(r, filter, value)
	if err != nil {
		return ui.Box(title, ui.Failed(err))
	}
	names := InstanceNames(r)
	t := ui.Table{Label: title, Columns: []string{"Resource", "Interface", "Private IP", "Public IP"}, Empty: empty}
	for i := range interfaces {
		n := &interfaces[i]
		id := query.Val(n.NetworkInterfaceId)
		t.Add(id, names.Owner(n), ui.Mono(id), ui.Mono(query.Val(n.PrivateIpAddress)),
			ui.Mono(query.Val(query.Val(n.Association).PublicIp)))
	}
	return ui.Box(title, r.List(t))
}

// maxOwners is how many a notice names.
const maxOwners = 10

// Owners returns what the first few interfaces belong to, and how many more there are.
func Owners(r *page.Request, interfaces []wire.NetworkInterface) (owners []ui.Value) {
	if len(interfaces) == 0 {
		return nil
	}
	names := InstanceNames(r)
	for i := range min(len(interfaces), maxOwners) {
		owners = append(owners, names.Owner(&interfaces[i]))
	}
	if more := len(interfaces) - maxOwners; more > 0 {
		owners = append(owners, ui.Textf("and %d more", more))
	}
	return owners
}

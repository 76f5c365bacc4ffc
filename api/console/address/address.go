// Package address has the console's pages for Elastic IPs.
package address

import (
	"slices"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// Register adds the pages.
func Register(o page.Router) {
	o.Page("/addresses", list)
	o.Page("/addresses/{id}", owner.EC2.Mark(detail))
	o.Form("/addresses/allocate", allocateForm, allocate)
	o.Form("/addresses/release", owner.EC2.Mark(releaseForm), release)
	o.Form("/addresses/{id}/associate", associateForm, associate)
	o.Form("/addresses/{id}/disassociate", disassociateForm, disassociate)
}

var parent = ui.Link("Elastic IPs", "/addresses")

func describe(r *page.Request, ids ...string) ([]wire.Address, error) {
	out, err := r.Call[wire.DescribeAddressesOutput](&wire.DescribeAddressesInput{AllocationIds: ids})
	return out.Addresses, err
}

// load returns the address that the URL names.
func load(r *page.Request) (*wire.Address, error) {
	found, err := describe(r, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	return &found[0], nil // a missing one is an error
}

func link(a *wire.Address) ui.Value {
	return ui.Named(query.Val(a.AllocationId), query.Val(a.PublicIp))
}

func state(a *wire.Address) ui.Value {
	if a.AssociationId == nil {
		return ui.State("unassociated")
	}
	return ui.State("associated")
}

func instanceNames(r *page.Request, addresses ...wire.Address) lookup.Names {
	var ids []string
	for _, a := range addresses {
		ids = append(ids, query.Val(a.InstanceId))
	}
	return lookup.InstanceNames(r, ids...)
}

// target returns the instance, or else the network interface, that an address is associated with.
func target(a *wire.Address, names lookup.Names) ui.Value {
	if id := query.Val(a.InstanceId); id != "" {
		return ui.Named(id, names[id])
	}
	return ui.Mono(query.Val(a.NetworkInterfaceId))
}

// associationButton returns the button that associates an address, or that disassociates it.
func associationButton(r *page.Request, a *wire.Address) ui.Action {
	if a.AssociationId == nil {
		return r.Action("Associate", link(a).URL+"/associate", "ec2:AssociateAddress")
	}
	return r.Action("Disassociate", link(a).URL+"/disassociate", "ec2:DisassociateAddress")
}

func list(r *page.Request) (*ui.Page, error) {
	allocate := r.Action("Allocate address", "/addresses/allocate", "ec2:AllocateAddress")
	t := ui.Table{Label: "Elastic IPs",
		Columns: []string{"Address", "Name", "State", "Associated with", "Private IP", ""},
		Bulk:    []ui.Action{r.Action("Release", "/addresses/release", "ec2:ReleaseAddress").As(ui.Danger)},
		Empty: ui.Empty{Text: "No Elastic IPs yet. Allocate one to give an instance a public address that never changes.",
			Actions: []ui.Action{allocate}}}
	read := func(rows *page.Rows) error {
		out, err := r.Call[wire.DescribeAddressesOutput](
			&wire.DescribeAddressesInput{Filters: lookup.Only("allocation-id", rows.IDs)})
		addresses := out.Addresses
		names := instanceNames(r, addresses...)
		for _, a := range addresses {
			rows.Add(query.Val(a.AllocationId), link(&a), ui.Text(tag.Name(a.Tags)), state(&a), target(&a, names),
				ui.Mono(query.Val(a.PrivateIpAddress)), ui.Buttons(associationButton(r, &a)))
			rows.Uses(query.Val(a.InstanceId))
		}
		return err
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"State"},
		Watch: cache.Watch{Rows: "address", Uses: []string{"instance"}}})
	return &ui.Page{Title: "Elastic IPs", Live: true, Actions: []ui.Action{allocate.As(ui.Primary)},
		Body: []ui.Component{t}}, err
}

func detail(r *page.Request) (*ui.Page, error) {
	a, err := load(r)
	if err != nil {
		return nil, err
	}
	id := query.Val(a.AllocationId)
	var d ui.Details
	d.Add("ID", ui.Mono(id))
	d.Add("Associated with", target(a, instanceNames(r, *a)))
	d.Add("Private IP", ui.Mono(query.Val(a.PrivateIpAddress)))
	d.Add("Network interface", ui.Mono(query.Val(a.NetworkInterfaceId)))
	d.Add("Subnet", ui.Resource(query.Val(a.SubnetId)))
	d.Add("Network border group", ui.Text(query.Val(a.NetworkBorderGroup)))
	return &ui.Page{Title: query.Val(a.PublicIp), Parent: parent, Status: state(a), Live: true,
		Actions: []ui.Action{associationButton(r, a),
			r.Action("Release", page.URL("/addresses/release", "id", id), "ec2:ReleaseAddress").As(ui.Danger)},
		Body: []ui.Component{ui.Box("Details", d), tag.Section(r, id, a.Tags)}}, nil
}

// borderGroups returns the network border groups of the zones. A user who may not read them gets the default one.
func borderGroups(r *page.Request) (groups []string) {
	out, err := r.Call[wire.DescribeAvailabilityZonesOutput](&wire.DescribeAvailabilityZonesInput{})
	if err != nil {
		return nil
	}
	for _, z := range out.AvailabilityZones {
		groups = append(groups, query.Val(z.NetworkBorderGroup))
	}
	slices.Sort(groups)
	return slices.Compact(groups)
}

func allocateForm(r *page.Request) (*ui.Page, error) {
	fields := []ui.Field{{Name: "Name", Label: "Name", Causes: []string{"tag value"}}}
	if groups := borderGroups(r); slices.ContainsFunc(groups, func(g string) bool { return g != r.Site.Region }) {
		fields = append(fields, ui.Field{Name: "NetworkBorderGroup", Label: "Network border group", Type: ui.Select,
			Options: ui.Options(groups...), Causes: []string{"border group"},
			Help: "A zone that is listed here has public addresses of its own, and can use only those."})
	}
	return &ui.Page{Title: "Allocate address", Parent: parent,
		Intro: "The address belongs to your account until you release it. You can move it between instances.",
		Form:  &ui.Form{Submit: "Allocate", Permission: "ec2:AllocateAddress", Fields: fields}}, nil
}

func allocate(r *page.Request) (page.Outcome, error) {
	out, err := r.Call[wire.AllocateAddressOutput](
		&wire.AllocateAddressInput{NetworkBorderGroup: r.Optional("NetworkBorderGroup"),
			TagSpecifications: tag.Named("elastic-ip", r.Value("Name"))})
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Done(ui.Resource(query.Val(out.AllocationId)).URL, "Allocated %s.", query.Val(out.PublicIp)), nil
}

func releaseForm(r *page.Request) (*ui.Page, error) {
	ids, err := r.IDs()
	if err != nil {
		return nil, err
	}
	addresses, err := describe(r, ids...)
	if err != nil {
		return nil, err
	}
	c := ui.Confirmation{Verb: "Release", What: "addresses", Parent: parent, Permission: "ec2:ReleaseAddress",
		Lead:   "This releases:",
		Effect: "Another account may get a released address, so remove it from your DNS records. Nothing else is deleted."}
	blocked := ui.Notice{Tone: ui.Warning, Title: "These are in use. Disassociate them first:"}
	for _, a := range addresses {
		c.Items = append(c.Items, link(&a))
		if a.AssociationId != nil {
			blocked.Items = append(blocked.Items, link(&a))
		}
	}
	if blocked.Items != nil {
		c.Body = append(c.Body, blocked)
	}
	return c.Page(), nil
}

func release(r *page.Request) (page.Outcome, error) {
	return r.Each(parent.URL, "Released",
		func(id string) error { return r.Exec(&wire.ReleaseAddressInput{AllocationId: &id}) })
}

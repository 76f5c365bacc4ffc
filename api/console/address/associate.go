package address

import (
	"cmp"
	"slices"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/nic"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/cloud"
)

// targets returns the first private addresses that an Elastic IP can be associated with, as "INTERFACE/ADDRESS".
func targets(r *page.Request) (options []ui.Option, more bool, err error) {
	interfaces, err := nic.Describe(r, wire.DescribeNetworkInterfacesInput{MaxResults: lookup.ChoicesPage()})
	if err != nil {
		return nil, false, err
	}
	names := nic.InstanceNames(r, interfaces)
	for _, n := range interfaces {
		if query.Val(n.RequesterManaged) { // that of a NAT gateway or an endpoint
			continue
		}
		owner := names.Owner(&n)
		if owner.Note != "" {
			owner.Text += " (" + owner.Note + ")"
		}
		for _, private := range n.PrivateIpAddresses {
			ip := query.Val(private.PrivateIpAddress)
			label := owner.Text + ", " + ip
			if private.Association != nil {
				label += ", replaces " + query.Val(private.Association.PublicIp)
			}
			options = append(options, ui.Option{Value: query.Val(n.NetworkInterfaceId) + "/" + ip, Label: label})
		}
	}
	ui.SortFunc(options, func(a, b ui.Option) int { return strings.Compare(a.Label, b.Label) })
	return options, len(interfaces) > lookup.MaxChoices, nil
}

func backTo(a *wire.Address) ui.Value { return ui.Link(query.Val(a.PublicIp), link(a).URL) }

func associateForm(r *page.Request) (*ui.Page, error) {
	a, err := load(r)
	if err != nil {
		return nil, err
	}
	options, more, err := targets(r)
	if err != nil {
		return nil, err
	}
	p := &ui.Page{Title: "Associate " + query.Val(a.PublicIp), Parent: backTo(a)}
	if options == nil && !more {
		p.Body = []ui.Component{ui.Empty{Text: "There is no instance to associate it with. Launch one first.",
			Actions: []ui.Action{r.Action("Launch instance", "/instances/launch", "ec2:RunInstances")}}}
		return p, nil
	}
	if len(options) > 1 || more { // a default could take the public address of the wrong instance
		options = slices.Insert(options, 0, ui.Option{Label: "Choose one"})
	}
	p.Form = &ui.Form{Submit: "Associate", Permission: "ec2:AssociateAddress", Fields: []ui.Field{
		{Name: "Target", Label: "Instance or interface", Type: ui.Select, Required: true, Options: options, More: more,
			Causes: []string{"Gateway.NotAttached", "network interface", "MissingParameter"},
			Help:   "Its VPC needs an internet gateway. Connections to its present public address will break."},
	}}
	return p, nil
}

func associate(r *page.Request) (page.Outcome, error) {
	id := r.PathValue("id")
	interfaceID, private, _ := strings.Cut(r.Value("Target"), "/")
	in := &wire.AssociateAddressInput{AllocationId: &id, NetworkInterfaceId: service.Optional(interfaceID),
		PrivateIpAddress: service.Optional(private), AllowReassociation: new(false)}
	if cloud.CheckID("i", interfaceID) == nil { // it was typed
		in.InstanceId, in.NetworkInterfaceId = &interfaceID, nil
	}
	err := r.Exec(in)
	return page.Done(ui.Resource(id).URL, "Associated the address with %s.", cmp.Or(private, interfaceID)), err
}

func disassociateForm(r *page.Request) (*ui.Page, error) {
	a, err := load(r)
	if err != nil {
		return nil, err
	}
	c := ui.Confirmation{Verb: "Disassociate", What: query.Val(a.PublicIp), Parent: backTo(a),
		Permission: "ec2:DisassociateAddress"}
	if a.AssociationId == nil {
		c.Effect, c.Refused = "This address is not associated with anything.", true
		return c.Page(), nil
	}
	c.Effect, c.Lead = "The address stays in your account.", "This will not be reachable at the address any more:"
	c.Items = []ui.Value{target(a, instanceNames(r, *a))}
	// With the association's ID, the form fails if the address has been moved since it was shown.
	c.Fields = []ui.Field{{Name: "AssociationId", Type: ui.Hidden, Value: *a.AssociationId}}
	return c.Page(), nil
}

func disassociate(r *page.Request) (page.Outcome, error) {
	err := r.Exec(&wire.DisassociateAddressInput{AssociationId: r.Optional("AssociationId")})
	return page.Done(ui.Resource(r.PathValue("id")).URL, "Disassociated the address."), err
}

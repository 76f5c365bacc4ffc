package vpc

import (
	"cmp"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/cloud"
)

// Choices of a NAT gateway's address, in place of an Elastic IP.
const newAddress, noAddress = "new", "none"

var freeAddresses = lookup.CachedChoices("free addresses", cache.Tables("address"),
	func(r *page.Request) (options []ui.Option, _ error) {
		addresses, err := page.Items(r, page.Collection[wire.Address]{Name: "addresses", Table: "address",
			Key: func(a *wire.Address) (id, order string) { return *a.AllocationId, "" },
			List: func(ids []string) ([]wire.Address, error) {
				out, err := r.Call[wire.DescribeAddressesOutput](
					&wire.DescribeAddressesInput{Filters: lookup.Only("allocation-id", ids)})
				return out.Addresses, err
			}})
		for _, a := range addresses {
			if a.AssociationId == nil {
				options = append(options, ui.Option{Value: *a.AllocationId, Label: *a.PublicIp})
			}
		}
		return options, err
	})

func natForm(r *page.Request) (*ui.Page, error) {
	n, err := load(r, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	p := n.formPage("Create NAT gateway", "It lets instances in private subnets connect out. To reach the internet, it "+
		"must be in a public subnet. Afterwards, add a route to it in the private subnets' route table.", nil)
	if len(n.subnets) == 0 {
		p.Body = []ui.Component{ui.Empty{Text: "A NAT gateway needs a subnet.",
			Actions: []ui.Action{r.Action("Create subnet", n.url+"/subnets/create", "ec2:CreateSubnet")}}}
		return p, n.subnetsErr
	}
	subnet := ui.Field{Name: "SubnetId", Label: "Subnet", Type: ui.Select}
	for _, s := range n.subnets {
		text := tag.Label(s.id, s.Tags) + " in " + query.Val(s.AvailabilityZone)
		if s.table != nil && s.table.public() {
			text, subnet.Value = text+": public", cmp.Or(subnet.Value, s.id)
		}
		subnet.Options = append(subnet.Options, ui.Option{Value: s.id, Label: text})
	}
	free, _ := freeAddresses(r) // a user who may not list them can still allocate one
	address := ui.Field{Name: "AllocationId", Label: "Public address", Type: ui.Select, Value: newAddress,
		Causes: []string{"AddressLimitExceeded", "InsufficientAddressCapacity"},
		Options: append([]ui.Option{{Value: newAddress, Label: "Allocate an Elastic IP"},
			{Value: noAddress, Label: "None: only for private networks"}}, free...)}
	p.Form = &ui.Form{Submit: "Create", Permission: "ec2:CreateNatGateway",
		Fields: []ui.Field{nameField, subnet, lookup.Limit(address)}}
	return p, nil
}

func createNAT(r *page.Request) (page.Outcome, error) {
	n, err := load(r, r.PathValue("id"))
	if err != nil {
		return page.Outcome{}, err
	}
	in := r.Bind(&wire.CreateNatGatewayInput{ClientToken: service.Optional(r.ClientToken()),
		TagSpecifications: tag.Named("natgateway", r.Value("Name"))}, "SubnetId", "AllocationId")
	switch s, address := n.subnet(r.Value("SubnetId")), r.Value("AllocationId"); {
	case s == nil:
		return page.Outcome{}, page.Invalid("SubnetId", "Choose a subnet of this VPC.")
	case address == noAddress:
		in.AllocationId, in.ConnectivityType = nil, new("private")
	case s.table != nil && !s.table.public(): // the gateway would carry no traffic
		return page.Outcome{}, page.Invalid("SubnetId",
			"Choose a public subnet. This one has no route to an internet gateway.")
	case address == newAddress:
		if in.AllocationId, err = allocateAddress(r, query.Val(s.AvailabilityZone)); err != nil {
			return page.Outcome{}, err
		}
	}
	out, err := r.Call[wire.CreateNatGatewayOutput](in)
	if err != nil {
		return page.Outcome{}, err
	}
	g := out.NatGateway
	if query.Val(g.State) == "failed" {
		return page.Outcome{}, cloud.Faultf("IncorrectState", "The gateway failed. %s", query.Val(g.FailureMessage))
	}
	return page.Done(n.url, "Created the NAT gateway %s. Now add a route to it.", *g.NatGatewayId), nil
}

// allocateAddress returns the ID of a new Elastic IP that can be used in a zone.
func allocateAddress(r *page.Request, zone string) (*string, error) {
	in := &wire.AllocateAddressInput{TagSpecifications: tag.Named("elastic-ip", r.Value("Name"))}
	// A user who may not read the zone gets an address of the default border group.
	zones, _ := r.Call[wire.DescribeAvailabilityZonesOutput](
		&wire.DescribeAvailabilityZonesInput{ZoneNames: []string{zone}})
	for _, z := range zones.AvailabilityZones {
		in.NetworkBorderGroup = z.NetworkBorderGroup
	}
	out, err := r.Call[wire.AllocateAddressOutput](in)
	if err != nil {
		return nil, err
	}
	r.OnFailure(ui.Named(*out.AllocationId, *out.PublicIp), func() error {
		return r.Exec(&wire.ReleaseAddressInput{AllocationId: out.AllocationId})
	})
	return out.AllocationId, nil
}

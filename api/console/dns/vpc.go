package dns

import (
	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	ec2 "eucad/api/ec2/wire"
	"eucad/api/route53/wire"
	"eucad/api/service"
)

const (
	associateVPC    = "route53:AssociateVPCWithHostedZone"
	disassociateVPC = "route53:DisassociateVPCFromHostedZone"
)

func vpcField(r *page.Request, label string, first ...ui.Option) ui.Field {
	read := func(r *page.Request) ([]ui.Option, error) {
		all, err := lookup.AllVpcs(r)
		return service.Convert(all, func(v *ec2.Vpc) ui.Option {
			return ui.Option{Value: *v.VpcId, Label: tag.Label(*v.VpcId, v.Tags)}
		}), err
	}
	return lookup.Choice(r, ui.Field{Name: "VPC", Label: label, Options: first},
		lookup.CachedChoices("VPCs", cache.Tables("vpc"), read))
}

func postedVPC(r *page.Request) *wire.VPC {
	if r.Value("VPC") == "" {
		return nil
	}
	return &wire.VPC{VPCId: new(r.Value("VPC")), VPCRegion: &r.Site.Region}
}

func vpcSection(r *page.Request, vpcs []wire.VPC) ui.Section {
	base, existing := Zones.URL(*pathID(r)), vpcField(r, "")
	t := ui.Table{Label: "VPCs", Columns: []string{"VPC", ""}}
	for _, v := range vpcs {
		link := ui.Resource(*v.VPCId)
		if existing.Type == ui.Select && !existing.Offers(*v.VPCId) {
			link.URL, link.Note = "", "deleted"
		}
		remove := r.Action("Disassociate", page.URL(base+"/disassociate", "VPC", *v.VPCId), disassociateVPC)
		t.Add("", link, ui.Buttons(remove.As(ui.Danger)))
	}
	return ui.Section{Title: "VPCs", Body: []ui.Component{t},
		Actions: []ui.Action{r.Action("Associate VPC", base+"/associate", associateVPC)}}
}

func associateForm(r *page.Request) (*ui.Page, error) {
	return zoneForm(r, "Associate VPC", "In that VPC, the zone hides all public names in its domain.",
		ui.Form{Submit: "Associate", Permission: associateVPC, Fields: []ui.Field{vpcField(r, "VPC")}})
}

func associate(r *page.Request) (page.Outcome, error) {
	return page.Done(Zones.URL(*pathID(r)), "Associated the VPC."),
		r.Exec(&wire.AssociateVPCWithHostedZoneInput{HostedZoneId: pathID(r), VPC: postedVPC(r)})
}

func disassociateForm(r *page.Request) (*ui.Page, error) {
	return confirm(r, ui.Confirmation{Verb: "Disassociate", What: r.Value("VPC"), Permission: disassociateVPC,
		Effect: "Its instances will no longer resolve the zone's names."})
}

func disassociate(r *page.Request) (page.Outcome, error) {
	return page.Done(Zones.URL(*pathID(r)), "Disassociated the VPC."),
		r.Exec(&wire.DisassociateVPCFromHostedZoneInput{HostedZoneId: pathID(r), VPC: postedVPC(r)})
}

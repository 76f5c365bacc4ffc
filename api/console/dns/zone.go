package dns

import (
	"net/http"
	"net/url"
	"strings"

	"eucad/api/admin"
	"eucad/api/console/cache"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/route53/wire"
	"eucad/api/service"
)

// ListZones returns the account's zones, ordered by name.
func ListZones(r *page.Request) ([]wire.HostedZone, error) {
	return page.Items(r, page.Collection[wire.HostedZone]{Name: "hosted zones", Table: "route53_zone",
		Key:  func(x *wire.HostedZone) (id, order string) { return ZoneID(x), zoneOrder(x) },
		List: func([]string) ([]wire.HostedZone, error) { return readZones(r) }})
}

func zoneOrder(z *wire.HostedZone) string { return *z.Name + *z.Id }

func readZones(r *page.Request) ([]wire.HostedZone, error) {
	all, err := r.All(&wire.ListHostedZonesInput{},
		func(out *wire.ListHostedZonesOutput) []wire.HostedZone { return out.HostedZones })
	ui.SortFunc(all, func(a, b wire.HostedZone) int { return strings.Compare(zoneOrder(&a), zoneOrder(&b)) })
	return all, err
}

// ZoneID returns a zone's ID without its prefix.
func ZoneID(z *wire.HostedZone) string { return strings.TrimPrefix(*z.Id, "/hostedzone/") }

func zoneLink(z *wire.HostedZone) ui.Value { return ui.Link(DisplayName(z.Name), Zones.URL(ZoneID(z))) }

func zoneType(z *wire.HostedZone) ui.Value {
	if *z.Config.PrivateZone {
		return ui.Text("Private")
	}
	return ui.Text("Public")
}

func getZone(r *page.Request) (*wire.GetHostedZoneOutput, error) {
	return r.Call[wire.GetHostedZoneOutput](&wire.GetHostedZoneInput{Id: pathID(r)})
}

// reach returns the domains of the user's account, and where the zones with some IDs are answered. nil is all zones.
func (p pages) reach(r *page.Request, ids []string) (domains []string, zones map[string]admin.HostedZone, err error) {
	var out admin.AccountDNS
	err = p.admin.Call(r.Context(), http.MethodGet,
		"/accounts/"+r.Session.Identity.Account+"/dns?"+url.Values{"zone": ids}.Encode(), &out)
	zones = map[string]admin.HostedZone{}
	for _, z := range out.Zones {
		zones[z.ID] = z
	}
	return service.Convert(out.Domains, func(d *admin.Domain) string { return d.Name }), zones, err
}

func explainDomains(domains []string) string {
	return "Public zones in this account's domains are answered everywhere: " + strings.Join(domains, ", ") +
		". Others are answered only in its VPCs. The operator can assign more domains."
}

func (p pages) zoneList(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create hosted zone", "/hosted-zones/create", "route53:CreateHostedZone")
	t := ui.Table{Label: Zones.title, Columns: []string{"Name", "Type", "Records", "Answered", "Comment"},
		Empty: ui.Empty{Text: "No hosted zones yet. Create one to give names to your services.",
			Actions: []ui.Action{create}}}
	read := func(rows *page.Rows) error {
		var zones []wire.HostedZone
		var err error
		if r.Only(rows.IDs, func() { zones, err = readZones(r) }); err != nil {
			return err
		}
		domains, reach, err := p.reach(r, rows.IDs)
		if err != nil { // or the cache would keep rows without their answers
			return err
		}
		rows.Note = explainDomains(domains)
		for _, z := range zones {
			id, name := ZoneID(&z), zoneLink(&z)
			name.Note = id
			rows.Add(id, name, zoneType(&z), ui.Number(*z.ResourceRecordSetCount), ui.Text(reach[id].Answered),
				ui.Text(query.Val(z.Config.Comment)))
			rows.Order(zoneOrder(&z))
			rows.Uses(reach[id].HiddenBy)
		}
		return nil
	}
	t, listed, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"Type"},
		Watch: cache.Watch{Rows: "route53_zone", Cloud: []string{"route53_domain"}}})
	return &ui.Page{Title: Zones.title, Intro: listed.Note, Live: true,
		Body: []ui.Component{t}, Actions: []ui.Action{create.As(ui.Primary)}}, err
}

func (p pages) zoneDetail(r *page.Request) (*ui.Page, error) {
	out, err := getZone(r)
	if err != nil {
		return nil, err
	}
	z, base := out.HostedZone, zoneLink(out.HostedZone).URL
	_, reach, err := p.reach(r, []string{ZoneID(z)})
	var d ui.Details
	d.Add("ID", ui.Mono(ZoneID(z)))
	d.Add("Type", zoneType(z))
	d.Add("Answered", ui.Text(reach[ZoneID(z)].Answered))
	d.Add("Comment", ui.Text(query.Val(z.Config.Comment)))
	body := []ui.Component{ui.Box("Details", d), recordSection(r)}
	if *z.Config.PrivateZone {
		body = append(body, vpcSection(r, out.VPCs))
	}
	return &ui.Page{Title: DisplayName(z.Name), Parent: Zones.list(), Body: append(body, Zones.tagSection(r)),
		Actions: []ui.Action{
			r.Action("Create record", base+"/records/create", changeRecords).As(ui.Primary),
			r.Action("Edit comment", base+"/edit", "route53:UpdateHostedZoneComment"),
			r.Action("Delete zone", base+"/delete", "route53:DeleteHostedZone").As(ui.Danger)}}, err
}

var commentField = ui.Field{Name: "Comment", Label: "Comment"}

func (p pages) createZoneForm(r *page.Request) (*ui.Page, error) {
	const permission = "route53:CreateHostedZone"
	domains, _, err := p.reach(r, []string{""}) // no zone
	name := ui.Field{Name: "Name", Label: "Domain name", Required: true, Causes: []string{"InvalidDomainName"}}
	if r.May(permission) {
		name.Options, name.Help = ui.Options(domains...), explainDomains(domains)
	}
	return &ui.Page{Title: "Create hosted zone", Parent: Zones.list(),
		Form: &ui.Form{Submit: "Create", Permission: permission, Fields: []ui.Field{
			name, vpcField(r, "Private to a VPC", ui.Option{Label: "No, a public zone"}), commentField}}}, err
}

func createZone(r *page.Request) (page.Outcome, error) {
	out, err := r.Call[wire.CreateHostedZoneOutput](&wire.CreateHostedZoneInput{Name: new(r.Value("Name")),
		CallerReference: reference(r), VPC: postedVPC(r),
		HostedZoneConfig: &wire.HostedZoneConfig{Comment: new(r.Value("Comment"))}})
	if err != nil {
		return page.Outcome{}, plain(err, "Name")
	}
	return page.Done(zoneLink(out.HostedZone).URL, "Created the hosted zone."), nil
}

func commentForm(r *page.Request) (*ui.Page, error) {
	out, err := getZone(r)
	if err != nil {
		return nil, err
	}
	return &ui.Page{Title: "Edit comment", Parent: zoneLink(out.HostedZone),
		Form: &ui.Form{Submit: "Save", Permission: "route53:UpdateHostedZoneComment",
			Fields: []ui.Field{textfield.With(commentField, query.Val(out.HostedZone.Config.Comment))}}}, nil
}

func setComment(r *page.Request) (page.Outcome, error) {
	return page.Done(Zones.URL(*pathID(r)), "Saved the comment."),
		r.Exec(&wire.UpdateHostedZoneCommentInput{Id: pathID(r), Comment: new(r.Text("Comment"))})
}

// zoneForm returns a page with a form about the zone in the URL.
func zoneForm(r *page.Request, title, intro string, f ui.Form) (*ui.Page, error) {
	out, err := getZone(r)
	if err != nil {
		return nil, err
	}
	return &ui.Page{Title: title, Intro: intro, Parent: zoneLink(out.HostedZone), Form: &f}, nil
}

// confirm asks about the zone in the URL, or about a part of it.
func confirm(r *page.Request, c ui.Confirmation) (*ui.Page, error) {
	out, err := getZone(r)
	if err != nil {
		return nil, err
	}
	c.Parent = zoneLink(out.HostedZone)
	return c.Page(), nil
}

func deleteZoneForm(r *page.Request) (*ui.Page, error) {
	return confirm(r, ui.Confirmation{Verb: "Delete", What: "this hosted zone", Permission: "route53:DeleteHostedZone",
		Effect: "Its NS and SOA records are deleted with it. Delete all others first."})
}

func deleteZone(r *page.Request) (page.Outcome, error) {
	return page.Done(Zones.path, "Deleted the hosted zone."), r.Exec(&wire.DeleteHostedZoneInput{Id: pathID(r)})
}

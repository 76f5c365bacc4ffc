package dns

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/route53/wire"
	"eucad/api/service"
)

const (
	changeRecords = "route53:ChangeResourceRecordSets"
	maxListed     = 1500
)

// listRecords returns the sets from the name in the URL on, and the name that follows them, if any.
func listRecords(r *page.Request) (all []wire.ResourceRecordSet, next string, err error) {
	in := &wire.ListResourceRecordSetsInput{HostedZoneId: pathID(r), StartRecordName: r.Optional("from")}
	all, _, err = r.First(maxListed, in,
		func(out *wire.ListResourceRecordSetsOutput) []wire.ResourceRecordSet { return out.ResourceRecordSets })
	return all, DisplayName(in.StartRecordName), err
}

// findRecord returns the set that the URL names.
func findRecord(r *page.Request) (*wire.ResourceRecordSet, error) {
	name, kind, id := r.Value("name"), r.Value("type"), r.FormValue("set")
	out, err := r.Call[wire.ListResourceRecordSetsOutput](&wire.ListResourceRecordSetsInput{HostedZoneId: pathID(r),
		StartRecordName: &name, StartRecordType: &kind, StartRecordIdentifier: &id, MaxItems: new(int64(1))})
	for _, s := range out.ResourceRecordSets {
		if *s.Name == name && *s.Type == kind && query.Val(s.SetIdentifier) == id {
			return &s, nil
		}
	}
	return nil, cmp.Or(err, page.ErrNotFound)
}

func recordSection(r *page.Request) ui.Section {
	base := Zones.URL(*pathID(r))
	edit, remove := r.Action("Edit", "", changeRecords), r.Action("Delete", "", changeRecords).As(ui.Danger)
	t := ui.Table{Label: "Records", Columns: []string{"Name", "Type", "Value", "TTL", "Routing", ""},
		Empty: ui.Empty{Text: "No records from this name on."}}
	read := func(rows *page.Rows) error {
		sets, next, err := listRecords(r)
		rows.Note = next
		for _, s := range sets {
			which := page.URL("", "name", *s.Name, "type", *s.Type, "set", query.Val(s.SetIdentifier))
			edit.URL, remove.URL = base+"/records/edit"+which, base+"/records/delete"+which
			var ttl ui.Value
			if s.TTL != nil {
				ttl = ui.Number(*s.TTL)
			}
			rows.Add("", ui.Text(DisplayName(s.Name)), ui.Text(*s.Type), values(&s), ttl, routing(&s),
				ui.Buttons(edit, remove))
		}
		return err
	}
	t, listed, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"Type"},
		Watch: cache.Tables("route53_record")})
	if err != nil {
		return ui.Box("Records", ui.Failed(err))
	}
	section := ui.Box("Records", t)
	if next := listed.Note; next != "" {
		section.Body = append(section.Body,
			ui.Paragraph(fmt.Sprintf("The table and its search cover %d records, and the zone has more.", listed.Count)),
			ui.Filter{Path: base, Submit: "Show", Fields: []ui.Field{{Name: "from", Label: "Continue at", Value: next}}})
	}
	return section
}

func values(s *wire.ResourceRecordSet) ui.Value {
	if s.AliasTarget != nil {
		return ui.Value{Text: DisplayName(s.AliasTarget.DNSName), Mono: true, Note: "alias"}
	}
	return ui.List(service.Convert(s.ResourceRecords, func(r *wire.ResourceRecord) ui.Value {
		return ui.Mono(*r.Value)
	})...)
}

// The routing policies.
const (
	simple     = "Simple"
	weighted   = "Weighted"
	failover   = "Failover"
	latency    = "Latency"
	multivalue = "Multivalue"
)

func policyOf(s *wire.ResourceRecordSet) (policy, setting string) {
	switch {
	case s.Weight != nil:
		return weighted, fmt.Sprint(": ", *s.Weight)
	case s.Failover != nil:
		return failover, ": " + strings.ToLower(*s.Failover)
	case s.Region != nil:
		return latency, ": " + *s.Region
	case s.MultiValueAnswer != nil:
		return multivalue, ""
	}
	return simple, ""
}

func routing(s *wire.ResourceRecordSet) ui.Value {
	policy, setting := policyOf(s)
	v := ui.Value{Text: policy + setting, Note: query.Val(s.SetIdentifier)}
	if s.HealthCheckId != nil {
		return ui.List(v, ui.Link("Health check", Checks.URL(*s.HealthCheckId)))
	}
	return v
}

// replace deletes one set and creates another in one batch. Either may be nil.
func replace(r *page.Request, old, next *wire.ResourceRecordSet, done string) (page.Outcome, error) {
	changes := slices.DeleteFunc([]wire.Change{
		{Action: new("DELETE"), ResourceRecordSet: old}, {Action: new("CREATE"), ResourceRecordSet: next},
	}, func(c wire.Change) bool { return c.ResourceRecordSet == nil })
	err := r.Exec(&wire.ChangeResourceRecordSetsInput{HostedZoneId: pathID(r),
		ChangeBatch: &wire.ChangeBatch{Changes: changes}})
	return page.Done(Zones.URL(*pathID(r)), "%s the record.", done), plain(err, "RecordName")
}

func deleteRecordForm(r *page.Request) (*ui.Page, error) {
	s, err := findRecord(r)
	if err != nil {
		return nil, err
	}
	return confirm(r, ui.Confirmation{Verb: "Delete", What: "the " + *s.Type + " record of " + DisplayName(s.Name),
		Permission: changeRecords, Effect: "Resolvers may keep its values until their TTL ends.",
		Body: []ui.Component{ui.Details{{Label: "Value", Value: values(s)}, {Label: "Routing", Value: routing(s)}}}})
}

func deleteRecord(r *page.Request) (page.Outcome, error) {
	s, err := findRecord(r)
	if err != nil {
		return page.Outcome{}, err
	}
	return replace(r, s, nil, "Deleted")
}

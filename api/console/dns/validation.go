package dns

import (
	"slices"
	"strings"

	acm "eucad/api/acm/wire"
	"eucad/api/console/certificate"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/route53/wire"
)

// A proof is a certificate's validation record, with the zone that it belongs in.
type proof struct {
	acm.DomainValidation
	zone *wire.HostedZone // nil if the account has none for the domain
}

// proofs returns a link to the page's certificate, and the records that it waits for. Each goes into the public zone
// with the longest matching name.
func proofs(r *page.Request) (link ui.Value, all []proof, err error) {
	link, pending, err := certificate.Pending(r)
	if err != nil {
		return link, nil, err
	}
	zones, err := ListZones(r)
	for _, v := range pending {
		p := proof{DomainValidation: v}
		for i, z := range zones {
			within := strings.HasSuffix(strings.ToLower(*v.ResourceRecord.Name), "."+*z.Name)
			if within && !*z.Config.PrivateZone && (p.zone == nil || len(*z.Name) > len(*p.zone.Name)) {
				p.zone = &zones[i]
			}
		}
		// A wildcard has the same record as its parent.
		same := func(other proof) bool { return *other.ResourceRecord.Name == *v.ResourceRecord.Name }
		if !slices.ContainsFunc(all, same) {
			all = append(all, p)
		}
	}
	return link, all, err
}

func validateForm(r *page.Request) (*ui.Page, error) {
	link, all, err := proofs(r)
	t := ui.Table{Label: "Records", Columns: []string{"Domain", "Hosted zone", "Record name"},
		Empty: ui.Empty{Text: "No domain of this certificate waits for validation."}}
	p := &ui.Page{Title: "Create validation records", Parent: link,
		Intro: "These CNAME records prove that you control the domains. Keep them, because renewal needs them too."}
	homeless := ui.Notice{Tone: ui.Warning, Title: "You have no public hosted zone for these domains:",
		Actions: []ui.Action{r.Action("Create hosted zone", "/hosted-zones/create", "route53:CreateHostedZone")}}
	for _, x := range all {
		if x.zone == nil {
			homeless.Items = append(homeless.Items, ui.Text(*x.DomainName))
			continue
		}
		t.Add("", ui.Text(*x.DomainName), zoneLink(x.zone), ui.Mono(*x.ResourceRecord.Name))
		p.Form = &ui.Form{Submit: "Create records", Permission: changeRecords}
	}
	if homeless.Items != nil {
		p.Body = append(p.Body, homeless)
	}
	if t.Rows != nil || all == nil {
		p.Body = append(p.Body, t)
	}
	return p, err
}

// validate upserts the records, so it can be repeated after a failure.
func validate(r *page.Request) (page.Outcome, error) {
	link, all, err := proofs(r)
	if err != nil {
		return page.Outcome{}, err
	}
	var created, skipped []string
	for _, x := range all {
		if x.zone == nil {
			skipped = append(skipped, *x.DomainName)
			continue
		}
		set := &wire.ResourceRecordSet{Name: x.ResourceRecord.Name, Type: new("CNAME"), TTL: new(int64(300)),
			ResourceRecords: []wire.ResourceRecord{{Value: x.ResourceRecord.Value}}}
		err := r.Exec(&wire.ChangeResourceRecordSetsInput{HostedZoneId: new(ZoneID(x.zone)),
			ChangeBatch: &wire.ChangeBatch{Changes: []wire.Change{{Action: new("UPSERT"), ResourceRecordSet: set}}}})
		if err != nil && created != nil {
			return page.Partly(link.URL, "Created only the records of "+strings.Join(created, ", ")+".", err), nil
		} else if err != nil {
			return page.Outcome{}, err
		}
		created = append(created, *x.DomainName)
	}
	done := page.Done(link.URL, "Created the validation records of %s.", strings.Join(created, ", "))
	if created == nil {
		done.Message = &ui.Notice{Tone: ui.Neutral, Text: "No record was created."}
	}
	if skipped != nil {
		done.Message.Tone = ui.Warning
		done.Message.Text += " You have no public hosted zone for " + strings.Join(skipped, ", ") + "."
	}
	return done, nil
}

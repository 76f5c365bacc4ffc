package search

import (
	"slices"
	"strings"

	"eucad/api/console/dns"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/route53/wire"
	"eucad/api/service"
	"eucad/net/dns/record"
	"eucad/store/cloud"
	"eucad/store/module/route53"
)

const noZone = "NoSuchHostedZone"

func hostedZones(r *page.Request) (found []Resource, err error) {
	all, err := dns.ListZones(r)
	for _, z := range all {
		found = append(found, Resource{ID: dns.ZoneID(&z), Name: dns.DisplayName(z.Name),
			URL: dns.Zones.URL(dns.ZoneID(&z)), Texts: []string{query.Val(z.Config.Comment)},
			arn: "arn:aws:route53:::hostedzone/" + dns.ZoneID(&z)})
	}
	return found, err
}

func healthChecks(r *page.Request) (found []Resource, err error) {
	all, err := dns.ListChecks(r)
	for _, h := range all {
		link := dns.CheckLink(&h)
		found = append(found, Resource{ID: *h.Id, Name: link.Text, URL: link.URL,
			arn: "arn:aws:route53:::healthcheck/" + *h.Id})
	}
	return found, err
}

func records(r *page.Request) ([]Resource, error) {
	zones, err := dns.ListZones(r)
	if err != nil {
		return nil, err
	}
	return page.Items(r, page.Collection[Resource]{Name: "to search: DNS records", Table: "route53_record",
		Key: func(x *Resource) (id, order string) { return x.row, "" },
		List: func(ids []string) ([]Resource, error) {
			if ids != nil {
				return changedRecords(r, ids)
			}
			all, more, err := allRecords(r, zones)
			ui.SortFunc(all, func(a, b Resource) int { return strings.Compare(a.row, b.row) }) // as Key does
			return page.OrMore(all, more, err)
		}})
}

func allRecords(r *page.Request, zones []wire.HostedZone) (all []Resource, more bool, _ error) {
	for _, z := range zones {
		found, more, err := readRecords(r, maxListed-len(all),
			&wire.ListResourceRecordSetsInput{HostedZoneId: new(dns.ZoneID(&z))})
		if all = append(all, found...); err != nil || more {
			return all, more, err
		}
	}
	return all, false, nil
}

// changedRecords reads the records whose rows have these IDs. It asks for each by name and type, because the listing
// ignores page.Request.Only.
func changedRecords(r *page.Request, ids []string) (all []Resource, _ error) {
	for _, id := range ids {
		zone, name := route53.ParseRecordID(id)
		const maxAlike = 100 // records that share a name and a type
		found, _, err := readRecords(r, 1, &wire.ListResourceRecordSetsInput{HostedZoneId: &zone,
			StartRecordName: new(record.Format(name)), StartRecordType: &strings.Split(id, " ")[2],
			MaxItems: new(int64(maxAlike))})
		if err != nil && cloud.FaultCode(err) != noZone {
			return nil, err
		}
		all = append(all, slices.DeleteFunc(found, func(x Resource) bool { return x.row != id })...)
	}
	return all, nil
}

func readRecords(r *page.Request, n int, in *wire.ListResourceRecordSetsInput) ([]Resource, bool, error) {
	zone := *in.HostedZoneId
	return r.First(n, in, func(out *wire.ListResourceRecordSetsOutput) (found []Resource) {
		for _, s := range out.ResourceRecordSets {
			name, setID := dns.DisplayName(s.Name), query.Val(s.SetIdentifier)
			stored, _ := record.Normalize(*s.Name) // the API lists only valid names
			row := route53.Record{ZoneID: zone, Set: record.Set{Name: stored, Type: *s.Type, SetID: setID}}
			texts := service.Convert(s.ResourceRecords, func(v *wire.ResourceRecord) string { return *v.Value })
			found = append(found, Resource{ID: strings.TrimSpace(zone + " " + name + " " + *s.Type + " " + setID), Name: name,
				URL: page.URL(dns.Zones.URL(zone), "q", name), row: row.ID(),
				Texts: append(texts, *s.Name, query.Val(query.Val(s.AliasTarget).DNSName))})
		}
		return found
	})
}

package route53

import (
	"context"
	"log/slog"
	"slices"
	"strings"

	"eucad/net/dns/record"
	"eucad/store"
	"eucad/store/cloud"
)

// ChangeDomain follows a change of the cloud's domain. Zones get the new name servers. An account's former default
// domain is assigned to it if that contains one of its public zones, or of its names in used.
func ChangeDomain(ctx context.Context, tx store.Tx, former string, site cloud.Site, used []Domain) error {
	zones, err := Zones.All(ctx, tx)
	if err != nil {
		return err
	}
	for _, z := range zones {
		if err := z.renameServers(ctx, tx, former, site.Domain); err != nil {
			return err
		}
		if !z.Private {
			used = append(used, Domain{z.Name, z.AccountID})
		}
	}
	kept := map[Domain]bool{}
	for _, u := range used {
		d := Domain{DefaultDomain(cloud.Site{Domain: former}, u.AccountID), u.AccountID}
		if kept[d] || !record.Within(canonical(u.Name), d.Name) {
			continue
		}
		kept[d] = true
		if err := d.Assign(ctx, tx, site); cloud.FaultCode(err) == conflictingDomain {
			slog.Warn("an account loses its former default domain", "account", d.AccountID, "err", err)
		} else if err != nil {
			return err
		}
	}
	assigned, err := Domains.All(ctx, tx)
	for _, d := range assigned {
		if err == nil && d.Name == DefaultDomain(site, d.AccountID) { // an earlier change is undone
			err = Domains.Delete(ctx, tx, d)
		}
	}
	return err
}

// renameServers replaces the cloud's names in the NS and SOA records of z, and keeps what its owner has changed.
func (z *Zone) renameServers(ctx context.Context, tx store.Tx, from, to string) error {
	names := func(domain string) []string {
		return append(record.NameServers(domain), "hostmaster."+canonical(domain))
	}
	before, after := names(from), names(to)
	apex, err := RecordsAt(ctx, tx, z.ID, z.Name)
	for _, r := range apex {
		if r.Set.Type != "NS" && r.Set.Type != "SOA" {
			continue
		}
		var values []string
		for _, value := range r.Set.Values {
			fields := strings.Fields(value)
			for i, field := range fields {
				if at := slices.Index(before, canonical(field)); at >= 0 {
					fields[i] = after[at]
				}
			}
			if value = strings.Join(fields, " "); !slices.Contains(values, value) {
				values = append(values, value)
			}
		}
		r.Set.Values = values
		if err := Records.Put(ctx, tx, r); err != nil {
			return err
		}
	}
	return err
}

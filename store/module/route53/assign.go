package route53

import (
	"context"
	"maps"
	"slices"
	"strings"

	"eucad/net/dns/record"
	"eucad/store"
	"eucad/store/cloud"
)

const conflictingDomain = "ConflictingDomainExists"

// ParseDomain returns the canonical name of a zone or a domain.
func ParseDomain(text string) (string, error) {
	name, err := record.NormalizeHost(text)
	switch {
	case err != nil:
		return "", cloud.Faultf("InvalidDomainName", "%v encountered with '%s'", err, cloud.Clip(text))
	case strings.HasPrefix(name, "*."):
		return "", cloud.Faultf("InvalidDomainName", "The domain %s cannot be a wildcard.", cloud.Clip(text))
	}
	return name, nil
}

// Assign stores d, unless it overlaps the names of another account or of the cloud.
func (d Domain) Assign(ctx context.Context, tx store.Tx, site cloud.Site) error {
	o, err := ReadOwners(ctx, tx, site)
	if err != nil {
		return err
	}
	var overlapping []Domain
	if above := o.find(d.Name); above.Name != "" && above.Name != o.cloudDomain {
		overlapping = append(overlapping, above)
	}
	for _, name := range slices.Sorted(maps.Keys(o.accounts)) {
		if record.Within(name, d.Name) {
			overlapping = append(overlapping, Domain{name, o.accounts[name]})
		}
	}
	for _, other := range overlapping {
		owner := "account " + other.AccountID
		if other.AccountID == "" {
			owner = "the cloud"
		}
		if other.AccountID != d.AccountID {
			return cloud.Faultf(conflictingDomain, "%s overlaps %s, which belongs to %s",
				strings.TrimSuffix(d.Name, "."), strings.TrimSuffix(other.Name, "."), owner)
		}
	}
	if d.Name == DefaultDomain(site, d.AccountID) {
		return nil
	}
	return Domains.Put(ctx, tx, d)
}

// Remove deletes an assignment. The account keeps its zones.
func (d Domain) Remove(ctx context.Context, tx store.Tx) error {
	stored, _, err := Domains.Find(ctx, tx, d.Name)
	if err != nil {
		return err
	}
	if stored != d {
		return cloud.Faultf("InvalidDomainName", "%s was not assigned to account %s by an operator",
			strings.TrimSuffix(d.Name, "."), d.AccountID)
	}
	return Domains.Delete(ctx, tx, d)
}

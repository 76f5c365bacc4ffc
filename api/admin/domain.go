package admin

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"eucad/net/dns/record"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/route53"
)

// A Domain is a DNS domain in which an account's public zones are answered for everybody.
type Domain struct {
	Name    string `json:"name"`
	Account string `json:"account"` // its name
	Default bool   `json:"default"` // the account has it without an assignment
}

// A HostedZone says where one of Route 53's zones is answered.
type HostedZone struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Account  string `json:"account"`  // 12 digits
	Answered string `json:"answered"` // a phrase: "everywhere"

	HiddenBy string `json:"hidden_by,omitempty"` // the ID of an older zone with the same name
}

// AccountDNS is an account's domains and zones. The console shows it to the account's users.
type AccountDNS struct {
	Domains []Domain     `json:"domains"`
	Zones   []HostedZone `json:"zones"`
}

func displayName(name string) string { return strings.TrimSuffix(record.Format(name), ".") }

func (s *Server) domainsOf(ctx context.Context, rx store.Rx, a *cloud.Account) ([]Domain, error) {
	all := []Domain{{displayName(route53.DefaultDomain(s.Site, a.ID)), a.Name, true}}
	assigned, err := route53.Domains.List(ctx, rx, a.ID)
	for _, d := range assigned {
		all = append(all, Domain{displayName(d.Name), a.Name, false})
	}
	return all, err
}

// describeZones returns where zones are answered, oldest first.
func (s *Server) describeZones(ctx context.Context, rx store.Rx, zones []route53.Zone) ([]HostedZone, error) {
	var names []string
	for _, z := range zones {
		names = append(names, z.Name)
	}
	owners, err := route53.OwnersOf(ctx, rx, s.Site, names...)
	slices.SortFunc(zones, func(a, b route53.Zone) int { return a.Compare(&b) })
	all, oldest := []HostedZone{}, map[[2]string]string{}
	for _, z := range zones {
		var where, hiddenBy string
		switch key := [2]string{z.AccountID, z.Name}; {
		case !owners.Permits(&z, z.Name):
			where = "nowhere: its name belongs to the cloud or to another account"
		case z.Private:
			where = "in the associated VPCs"
		case oldest[key] != "":
			where, hiddenBy = "nowhere: the older zone "+oldest[key]+" has the same name", oldest[key]
		case owners.Claim(z.AccountID, z.Name) == route53.Assigned:
			where, oldest[key] = "everywhere", z.ID
		default:
			where, oldest[key] = "only in the account's VPCs", z.ID
		}
		all = append(all, HostedZone{z.ID, displayName(z.Name), z.AccountID, where, hiddenBy})
	}
	return all, err
}

// listDomains answers GET /domains.
func (s *Server) listDomains(r *http.Request) (all []Domain, err error) {
	ctx := r.Context()
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		accounts, err := rx.Tenants(ctx)
		for _, a := range accounts {
			domains, err := s.domainsOf(ctx, rx, &a)
			if err != nil {
				return err
			}
			all = append(all, domains...)
		}
		return err
	})
	return all, err
}

// zonesNamedLike returns the zones of an account that have the name of one with these IDs, or all for nil.
func zonesNamedLike(ctx context.Context, rx store.Rx, account string, ids []string) (all []route53.Zone, _ error) {
	if ids == nil {
		return route53.Zones.List(ctx, rx, account)
	}
	wanted, err := route53.Zones.Among(ctx, rx, ids)
	if err != nil {
		return nil, err
	}
	names := map[string]bool{}
	for _, z := range wanted {
		if z.AccountID != account || names[z.Name] {
			continue
		}
		names[z.Name] = true
		s := store.Select(route53.Zones, account, "sort_key")
		s.KeyPrefix(route53.ZoneKey(z.Name, ""))
		zones, err := s.All(ctx, rx)
		if err != nil {
			return nil, err
		}
		all = append(all, zones...)
	}
	return all, nil
}

// accountDNS answers GET /accounts/{name}/dns. With the parameters zone, it may leave out the other zones.
func (s *Server) accountDNS(r *http.Request) (out AccountDNS, err error) {
	ctx := r.Context()
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		a, err := find(ctx, rx, r.PathValue("name"))
		if err != nil {
			return err
		}
		domains, err1 := s.domainsOf(ctx, rx, &a)
		stored, err2 := zonesNamedLike(ctx, rx, a.ID, r.URL.Query()["zone"])
		zones, err3 := s.describeZones(ctx, rx, stored)
		out = AccountDNS{domains, zones}
		return cmp.Or(err1, err2, err3)
	})
	return out, err
}

// assignDomain answers PUT /accounts/{name}/domains/{domain}.
func (s *Server) assignDomain(r *http.Request) ([]HostedZone, error) {
	return s.changeDomain(r, "AssignDomain", func(d route53.Domain, ctx context.Context, tx store.Tx) error {
		if name := r.PathValue("domain"); strings.ContainsAny(name, `:@,"' `) || strings.HasSuffix(name, "/") {
			return cloud.Faultf("InvalidParameterValue",
				"The domain must be one name such as lab.example.edu, without a scheme, port or quotes, not %.128q.", name)
		}
		return d.Assign(ctx, tx, s.Site)
	})
}

// removeDomain answers DELETE /accounts/{name}/domains/{domain}.
func (s *Server) removeDomain(r *http.Request) ([]HostedZone, error) {
	return s.changeDomain(r, "RemoveDomain", route53.Domain.Remove)
}

// changeDomain returns the public zones of all accounts that lie in the domain.
func (s *Server) changeDomain(
	r *http.Request, action string, change func(route53.Domain, context.Context, store.Tx) error,
) (affected []HostedZone, err error) {
	ctx := audited(r, action)
	err = s.DB.Write(ctx, func(tx store.Tx) error {
		a, err1 := findActive(ctx, tx.Rx, r.PathValue("name"))
		name, err2 := route53.ParseDomain(r.PathValue("domain"))
		zones, err3 := route53.Zones.All(ctx, tx)
		err := cmp.Or(err1, err2, err3)
		if err == nil {
			err = change(route53.Domain{Name: name, AccountID: a.ID}, ctx, tx)
		}
		if err != nil {
			return err
		}
		affected, err = s.describeZones(ctx, tx.Rx, slices.DeleteFunc(zones, func(z route53.Zone) bool {
			return z.Private || !record.Within(z.Name, name)
		}))
		return cmp.Or(err, s.limitACM(ctx, tx), tx.Audit(ctx))
	})
	return affected, err
}

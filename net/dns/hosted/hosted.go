// Package hosted answers DNS questions from Route 53's zones and the cloud's own names. It does no I/O.
//
// The front end sends each host the Data that it needs, whole at first and then as changes. A Catalog indexes that by
// name, so neither a change nor an answer depends on the size of a zone. Heads and the resolvers of VPCs ask the same
// Catalog, each with its own View.
package hosted

import (
	"net/netip"
	"strings"
	"time"

	"eucad/net/dns/record"
)

// Data is either all that a host knows, or a change of it, in which nil removes an entry. Entries are replaced and
// never modified. Names are canonical; see record.Normalize. Data passes between releases as JSON.
type Data struct {
	Site      *Site                `json:",omitempty"`
	Zones     map[string]*Zone     `json:",omitempty"` // by ID; a zone's sets are removed with it
	Sets      map[string]Sets      `json:",omitempty"` // by the zone's ID
	Balancers map[string]*Balancer `json:",omitempty"` // by name
	Databases map[string]*Database `json:",omitempty"` // by name
	Checks    map[string]*Check    `json:",omitempty"` // by ID
	Hosts     map[string]*Host     `json:",omitempty"` // by name
}

// A Host has the addresses of all its devices, which health checks must not reach.
type Host struct{ Addrs []netip.Addr }

// Sets are record sets by the IDs of their rows.
type Sets = map[string]*record.Set

// A Site has the cloud's own names, and says who owns which others.
type Site struct {
	Domain, Region string
	NameServers    []netip.Addr      `json:",omitempty"`
	PublicRanges   []netip.Prefix    `json:",omitempty"`
	Assigned       map[string]string `json:",omitempty"` // accounts by domain; "" is the cloud
}

// A Zone is a hosted zone.
type Zone struct {
	Name, Account string
	Created       time.Time // of an account's zones with one name, the oldest answers
	Private       bool      `json:",omitempty"`
	Vpcs          []string  `json:",omitempty"`
}

// A Balancer is what the name of a load balancer resolves to.
type Balancer struct {
	Addrs   []netip.Addr            `json:",omitempty"`
	Zonal   map[string][]netip.Addr `json:",omitempty"` // by availability zone
	Healthy bool                    `json:",omitempty"` // for aliases that evaluate their target's health
}

// A Check is a health check and the joint result of its checkers, before any inversion.
type Check struct {
	record.HealthCheck
	Failing bool `json:",omitempty"`
}

// Empty reports whether d changes nothing.
func (d *Data) Empty() bool {
	return d.Site == nil && len(d.Zones)+len(d.Sets)+len(d.Balancers)+len(d.Databases)+len(d.Checks)+len(d.Hosts) == 0
}

// Merge applies a change to d, which shares no map with it afterwards.
func (d *Data) Merge(change Data) {
	if change.Site != nil {
		d.Site = change.Site
	}
	d.Zones = merge(d.Zones, change.Zones)
	d.Balancers = merge(d.Balancers, change.Balancers)
	d.Databases = merge(d.Databases, change.Databases)
	d.Checks = merge(d.Checks, change.Checks)
	d.Hosts = merge(d.Hosts, change.Hosts)
	if d.Sets == nil {
		d.Sets = map[string]Sets{}
	}
	for id, z := range change.Zones {
		if z == nil {
			delete(d.Sets, id)
		}
	}
	for id, sets := range change.Sets {
		if d.Zones[id] != nil {
			d.Sets[id] = merge(d.Sets[id], sets)
		}
	}
}

func merge[T any](all, change map[string]*T) map[string]*T {
	if all == nil {
		all = make(map[string]*T, len(change))
	}
	for id, v := range change {
		if v == nil {
			delete(all, id)
		} else {
			all[id] = v
		}
	}
	return all
}

// Publishes reports whether everybody resolves z: it is public, and lies in a domain of its account.
func (s *Site) Publishes(z *Zone) bool {
	_, account := s.domainOf(z.Name)
	return !z.Private && account == z.Account
}

// domainOf returns the closest domain around name that has an owner, or "".
func (s *Site) domainOf(name string) (domain, account string) {
	for ; name != ""; name = record.Parent(name) {
		if account, ok := s.owner(name); ok {
			return name, account
		}
	}
	return "", ""
}

// owner returns the account that has exactly this domain. That of the cloud's own domain is "".
func (s *Site) owner(domain string) (account string, ok bool) {
	const accountDigits = 12
	label, parent, _ := strings.Cut(domain, ".")
	if parent == s.Domain && len(label) == accountDigits && strings.Trim(label, "0123456789") == "" {
		return label, true
	}
	account, ok = s.Assigned[domain]
	return account, ok || domain == s.Domain
}

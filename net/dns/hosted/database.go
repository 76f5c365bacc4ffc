package hosted

import (
	"net/netip"
	"slices"

	"github.com/miekg/dns"

	"eucad/net/dns/record"
)

// databaseTTL is in seconds. It adds to the time of a failover.
const databaseTTL = 1

// A Database is what an endpoint of RDS resolves to. It may have no server yet.
type Database struct {
	Servers []DatabaseServer `json:",omitempty"`
}

// A DatabaseServer has the addresses of one server.
type DatabaseServer struct {
	Vpc     string
	Private netip.Addr
	Public  netip.Addr `json:",omitzero"`
}

// database answers for an endpoint, which no zone can hide.
func (q *query) database(db *Database) Answer {
	var addrs []netip.Addr
	for _, s := range db.Servers {
		if s.Public.IsValid() && s.Vpc != q.view.Vpc && !slices.Contains(q.view.Peers, s.Vpc) {
			addrs = append(addrs, s.Public)
		} else {
			addrs = append(addrs, s.Private)
		}
	}
	records := addressRecords(addrs, q.kind)
	if len(records) == 0 {
		soa := q.data.Site.soa(record.Parent(q.name))
		soa[0].(*dns.SOA).Minttl = databaseTTL
		return negative(true, soa)
	}
	// As on AWS, a reader endpoint gives one address. Many clients would sort a list, and so all pick the same.
	one := named(q.asked, records)[:1]
	one[0].Header().Ttl = databaseTTL
	return Answer{Records: one}
}

package deliver

import (
	"net/netip"
	"testing"

	"github.com/miekg/dns"

	"eucad/net/dns/hosted"
	"eucad/store"
	"eucad/store/module/rds"
)

func TestDatabaseNames(t *testing.T) {
	inDNSCloud(t, func(t *testing.T, c *dnsCloud) {
		const domain, private, public = "x.r.rds.amazonaws.com", "10.0.0.1", "198.18.0.1"
		put := func(all ...rds.Database) {
			c.write(func(tx store.Tx) (err error) {
				for _, d := range all {
					if d.AccountID, d.Domain = tenant, domain; err == nil {
						err = rds.Databases.Put(t.Context(), tx, d)
					}
				}
				return err
			})
		}
		want := func(when string, v hosted.View, want string) {
			t.Helper()
			got := "upstream"
			if a, ok := c.b.Catalog.Lookup(v, "Orders."+domain+".", dns.TypeA); ok {
				rr := append(a.Records, a.Authority...)[0]
				if got = "nothing"; len(a.Records) > 0 {
					got = dns.Field(rr, 1)
				}
				if rr.Header().Ttl != 1 || a.Rcode != dns.RcodeSuccess {
					t.Errorf("%s: %v, code %d", when, rr, a.Rcode)
				}
			}
			if got != want {
				t.Errorf("%s: got %s, want %s", when, got, want)
			}
		}
		inside, peered := hosted.View{Vpc: "a"}, hosted.View{Vpc: "b", Peers: []string{"a"}}
		other := hosted.View{Vpc: "c"}

		d := rds.Database{ID: "db-2", Members: []rds.Member{{ID: "m", Name: "orders"}}}
		put(d)
		want("without a server", other, "nothing")
		d.Servers = []rds.Server{{ID: "s", Member: "m", VpcID: "a", Address: netip.MustParseAddr(private)}}
		put(d)
		want("private", hosted.View{}, private)
		d.Servers[0].Public = netip.MustParseAddr(public)
		put(d)
		want("in its VPC", inside, private)
		want("in a peered VPC", peered, private)
		want("in another VPC", other, public)
		want("outside", hosted.View{}, public)

		d.ID = "db-1" // which is read first
		put(d, rds.Database{ID: "db-2"})
		want("after a promotion", inside, private)
		put(rds.Database{ID: d.ID})
		want("after its deletion", inside, "upstream")
	})
}

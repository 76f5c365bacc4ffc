package deliver

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/miekg/dns"

	"eucad/net/dns/hosted"
	"eucad/net/dns/record"
	"eucad/roles/node/names"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/route53"
	"eucad/store/schema"
)

const tenant, apex = "111111111111", "111111111111.cloud.test."

// A dnsCloud is a Sender with two heads and one public zone, in virtual time.
type dnsCloud struct {
	*Sender
	t    *testing.T
	zone route53.Zone
	a, b *dnsHead
}

type dnsHead struct {
	*names.Replica
	mute, dead, probeFails atomic.Bool
	parts, updates         atomic.Int32
}

func (h *dnsHead) Deliver(b plan.Batch) error {
	if b.DNS != nil {
		h.Replica.Deliver(b.DNS)
		if h.parts.Add(1); !b.DNS.More {
			h.updates.Add(1)
		}
	}
	return nil
}

func inDNSCloud(t *testing.T, test func(*testing.T, *dnsCloud)) {
	synctest.Test(t, func(t *testing.T) {
		db, err := schema.Open(filepath.Join(t.TempDir(), "db"))
		if err != nil {
			t.Fatal(err)
		}
		var running sync.WaitGroup
		t.Cleanup(func() { running.Wait(); db.Close() })
		ctx := t.Context()
		c := &dnsCloud{t: t, a: &dnsHead{}, b: &dnsHead{}, zone: route53.Zone{Name: apex, AccountID: tenant}}
		heads := map[string]*dnsHead{"a": c.a, "b": c.b}
		c.Sender = New(db, Options{Site: cloud.Site{Domain: "cloud.test"}, Silence: func(name string) time.Duration {
			if heads[name].dead.Load() {
				return time.Hour
			}
			return 0
		}})
		c.write(func(tx store.Tx) error {
			return errors.Join(store.Accounts.Put(ctx, tx, cloud.Account{ID: tenant}), c.zone.Create(ctx, tx, c.opt.Site),
				ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "a"}), ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "b"}))
		})
		for name, h := range heads {
			h.Replica = names.Open(names.Options{
				Report: func(ctx context.Context, r plan.DNSReport) error {
					if h.mute.Load() {
						return errors.New("cut off")
					}
					return c.ReportDNS(ctx, name, true, r)
				},
				Probe: func(context.Context, record.HealthCheck) (record.Observation, error) {
					return record.Observation{Healthy: !h.probeFails.Load(), Status: "probed"}, nil
				}})
			c.Join(name, h, true)
			running.Go(func() { h.Run(ctx) })
		}
		running.Go(func() { c.Run(ctx) })
		synctest.Wait()
		test(t, c)
	})
}

func (c *dnsCloud) write(f func(store.Tx) error) {
	c.t.Helper()
	if err := c.db.Write(c.t.Context(), f); err != nil {
		c.t.Fatal(err)
	}
	time.Sleep(100 * time.Millisecond)
}

// put stores the sets in one change.
func (c *dnsCloud) put(sets ...record.Set) {
	c.write(func(tx store.Tx) error {
		_, err := c.zone.AddChange(c.t.Context(), tx, "")
		for _, s := range sets {
			row := route53.Record{ZoneID: c.zone.ID, AccountID: tenant, Set: s}
			err = errors.Join(err, route53.Records.Put(c.t.Context(), tx, row))
		}
		return err
	})
}

func addressSet(label any) record.Set {
	return record.Set{Name: fmt.Sprint(label, ".", apex), Type: "A", Values: []string{"192.0.2.1"}}
}

func TestChangesBecomeInSync(t *testing.T) {
	inDNSCloud(t, func(t *testing.T, c *dnsCloud) {
		wantPending := func(when string, after time.Duration, want int) {
			time.Sleep(after)
			c.write(func(tx store.Tx) error {
				got, err := route53.PendingChanges(t.Context(), tx)
				if len(got) != want {
					t.Errorf("%s: %d changes are pending, want %d", when, len(got), want)
				}
				return err
			})
		}
		c.put(addressSet(1))
		wantPending("with all hosts", 0, 0)
		c.b.mute.Store(true)
		c.put(addressSet(2))
		wantPending("with a slow host", syncDeadline/2, 1)
		wantPending("after the deadline", syncDeadline, 0)
		c.Leave("b", c.b)
		c.put(addressSet(3))
		wantPending("with a host that is reconnecting", 2*time.Second, 1)
		c.b.dead.Store(true)
		wantPending("with a dead host", 2*time.Second, 0)
	})
}

// A change that is longer than a stretch of the feed and larger than a message takes effect at once.
func TestLargeChangeIsAtomic(t *testing.T) {
	inDNSCloud(t, func(t *testing.T, c *dnsCloud) {
		c.a.parts.Store(0)
		c.a.updates.Store(0)
		var sets []record.Set
		for i := range changesMax + 10 {
			sets = append(sets, addressSet(i))
		}
		c.put(sets...)
		if got := len(c.a.Catalog.Data().Sets[c.zone.ID]); got != len(sets)+2 || c.a.updates.Load() != 1 ||
			c.a.parts.Load() < 2 {
			t.Errorf("%d sets came in %d updates of %d parts", got, c.a.updates.Load(), c.a.parts.Load())
		}
	})
}

func TestZonesGoOnlyWhereNeeded(t *testing.T) {
	inDNSCloud(t, func(t *testing.T, c *dnsCloud) {
		ctx := t.Context()
		step := func(what string, onA, onB int, f func(store.Tx) error) {
			c.write(f)
			if a, b := len(c.a.Catalog.Data().Sets), len(c.b.Catalog.Data().Sets); a != onA || b != onB {
				t.Errorf("%s: the hosts have %d and %d zones, want %d and %d", what, a, b, onA, onB)
			}
		}
		private := route53.Zone{Name: "corp.", AccountID: tenant, Private: true, Vpcs: []string{"vpc-1"}}
		public := route53.Zone{Name: "example.", AccountID: tenant}
		guest := cloud.Instance{ID: instance, AccountID: tenant, State: cloud.Running, Node: "a", Boot: 1, CPUs: 1,
			VpcID: "vpc-1", Interfaces: []string{"eni-1"}}
		step("create", 1, 1, func(tx store.Tx) error {
			return errors.Join(private.Create(ctx, tx, c.opt.Site), public.Create(ctx, tx, c.opt.Site))
		})
		step("launch", 3, 1, func(tx store.Tx) error {
			return errors.Join(ec2.Vpcs.Put(ctx, tx, cloud.Vpc{ID: "vpc-1", AccountID: tenant}),
				ec2.Subnets.Put(ctx, tx, cloud.Subnet{ID: "subnet-1", AccountID: tenant, VpcID: "vpc-1"}),
				ec2.Instances.Put(ctx, tx, guest), ec2.Interfaces.Add(ctx, tx, cloud.Interface{ID: "eni-1",
					AccountID: tenant, VpcID: "vpc-1", SubnetID: "subnet-1", InstanceID: instance,
					PrivateIP: netip.MustParseAddr("10.0.0.4")}))
		})
		guest.Node = "b"
		step("migrate", 1, 3, func(tx store.Tx) error { return ec2.Instances.Put(ctx, tx, guest) })
		step("assign", 2, 3, func(tx store.Tx) error {
			return route53.Domains.Put(ctx, tx, route53.Domain{Name: "example.", AccountID: tenant})
		})
		private.Vpcs = []string{"vpc-2"}
		step("disassociate", 2, 2, func(tx store.Tx) error { return route53.Zones.Put(ctx, tx, private) })
		step("delete", 1, 1, func(tx store.Tx) error { return public.Delete(ctx, tx) })
	})
}

func TestHostsLearnEachOthersAddresses(t *testing.T) {
	inDNSCloud(t, func(t *testing.T, c *dnsCloud) {
		addr := netip.MustParseAddr("192.0.2.7")
		c.b.mute.Store(true)
		for servers, head := range []bool{false, true} {
			c.ReportDNS(t.Context(), "b", head, plan.DNSReport{NameServer: addr, Addrs: []netip.Addr{addr}})
			time.Sleep(time.Second)
			if d := c.a.Catalog.Data(); len(d.Site.NameServers) != servers || d.Hosts["b"].Addrs[0] != addr {
				t.Errorf("head %v: name servers %v, host %v", head, d.Site.NameServers, d.Hosts["b"])
			}
		}
	})
}

func TestHealthChecks(t *testing.T) {
	inDNSCloud(t, func(t *testing.T, c *dnsCloud) {
		primary, secondary := addressSet("www"), addressSet("www")
		primary.SetID, primary.Failover, primary.HealthCheck = "1", record.Primary, "check"
		secondary.SetID, secondary.Failover, secondary.Values = "2", record.Secondary, []string{"192.0.2.2"}
		c.put(primary, secondary)
		c.write(func(tx store.Tx) error {
			return route53.HealthChecks.Put(t.Context(), tx, route53.HealthCheck{ID: "check", AccountID: tenant,
				Config: record.HealthCheck{Type: record.TCP, Interval: 10 * time.Second, FailureThreshold: 3}})
		})
		want := func(when string, seconds time.Duration, set record.Set) {
			time.Sleep(seconds * time.Second)
			if a, _ := c.a.Catalog.Lookup(hosted.View{}, set.Name, dns.TypeA); dns.Field(a.Records[0], 1) != set.Values[0] {
				t.Errorf("%s: got %v, want %v", when, a.Records, set.Values)
			}
		}
		c.a.probeFails.Store(true)
		want("one head reaches it", 65, primary)
		rev := c.db.Rev()
		if time.Sleep(time.Minute); c.db.Rev() != rev {
			t.Error("unchanged observations were written")
		}
		c.b.mute.Store(true)
		c.b.dead.Store(true)
		want("that head is dead", 10, secondary)
		c.a.probeFails.Store(false)
		want("after two successes", 20, secondary)
		want("after three", 10, primary)
		c.a.mute.Store(true)
		c.a.probeFails.Store(true)
		want("without the front end", 30, secondary)
	})
}

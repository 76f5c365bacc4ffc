package simtest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"eucad/hyper"
	netsim "eucad/net/sim"
	"eucad/roles/plan"
	"eucad/roles/sim"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
)

// The longest that public addresses may be silent after a gateway's failure, while there is a leader.
const (
	takeoverTime      = 45 * time.Second
	shortTakeoverTime = 15 * time.Second // among three heads, unless its kernel still answers
)

// A headedZone is a zone whose heads are hosts, with one further node and an instance on each host. Another zone has
// one host.
type headedZone struct {
	*frontEnd
	hosts  []*headedHost // the heads, then the node
	far    *headedHost
	public []netip.Addr // of the instances of hosts, and of a NAT gateway

	link    *pgtest.Link // to the database; nil with SQLite
	clients *ledger      // nil: none

	broken *headedHost                  // nil: none
	guests map[string]map[string]uint64 // the boots that must go on, by host and instance
}

type headedHost struct {
	*sim.Host
	tunnel netip.Addr
	net    *netsim.Network
}

func newHeadedZone(t *testing.T, dir string, heads int, regime plan.Regime, link *pgtest.Link) *headedZone {
	o := options(dir, pool)
	o.Lossy, o.SharedPool, o.Zones, o.Config.Regime = true, true, zones[:2], string(regime)
	if link != nil {
		o.Config.Database, o.Database = link.Database.String(), link.Database
	}
	z := &headedZone{frontEnd: openFrontEnd(t, sim.New(o), 1), link: link, guests: map[string]map[string]uint64{}}
	t.Cleanup(func() {
		if err := z.cloud.Close(); err != nil {
			t.Error(err)
		}
	})
	for n := range heads + 2 {
		row := sim.Node(fmt.Sprint("h", n), zones[n/(heads+1)], cloud.Capacity{CPUs: 16, MemoryMiB: 32768, DiskGiB: 400},
			cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})
		h := &headedHost{tunnel: netip.AddrFrom4([4]byte{10, 9, 0, byte(n + 1)}), net: netsim.New()}
		row.Net = cloud.Net{Addr: h.tunnel.String() + ":8774", Tunnel: h.tunnel}
		added, err := z.cloud.AddHosts(t.Context(),
			sim.HostOptions{Node: row, Network: h.net, Head: n != heads, Keep: filepath.Join(dir, row.Name)})
		if err != nil {
			t.Fatal(err)
		}
		h.Host, z.hosts = added[0], append(z.hosts, h)
		z.ec2("instanceId", "RunInstances", "ImageId", z.image, "MinCount", "1", "MaxCount", "1",
			"InstanceType", "t3.nano", "Placement.AvailabilityZone", row.Zone)
		time.Sleep(2 * time.Second)
		z.setNode(h, func(n *cloud.Node) { n.Cordoned = true }) // so that the next host gets the next instance
	}
	for _, h := range z.hosts {
		z.setNode(h, func(n *cloud.Node) { n.Cordoned = false })
	}
	z.hosts, z.far = z.hosts[:heads+1], z.hosts[heads+1]
	subnet := z.ec2("subnetId", "DescribeSubnets", "Filter.1.Name", "availability-zone", "Filter.1.Value.1", zones[0])
	nat := z.ec2("natGatewayId", "CreateNatGateway", "SubnetId", subnet,
		"AllocationId", z.ec2("allocationId", "AllocateAddress"))
	z.ec2("return", "CreateRoute", "RouteTableId", z.ec2("routeTableId", "DescribeRouteTables"),
		"DestinationCidrBlock", "192.0.2.0/24", "NatGatewayId", nat)
	time.Sleep(2 * plan.LeaseEvery)
	for _, h := range z.hosts {
		z.public = append(z.public, h.answers()...)
	}
	if len(z.public) != len(z.hosts)+1 {
		t.Fatalf("the zone answers for %v, want %d addresses", z.public, len(z.hosts)+1)
	}
	z.noteGuests()
	return z
}

// ec2 makes a call that must succeed, and returns the first element of that name in its answer.
func (z *headedZone) ec2(element, action string, args ...string) string {
	z.t.Helper()
	status, body := z.call(z.accounts[0], action, args...)
	found := all(regexp.MustCompile("<"+element+">([^<]*)<"), body)
	if status != http.StatusOK || len(found) == 0 {
		z.t.Fatalf("%s: %s", action, body)
	}
	return found[0]
}

func (z *headedZone) setNode(h *headedHost, change func(*cloud.Node)) {
	z.write(func(tx store.Tx) error {
		n, _, err := ec2.Nodes.Find(context.Background(), tx, h.Name)
		if err != nil {
			return err
		}
		change(&n)
		return ec2.Nodes.Put(context.Background(), tx, n)
	})
}

func (z *headedZone) row() (k cloud.Cluster) {
	z.read(func(ctx context.Context, rx store.Rx) (err error) {
		k, _, err = ec2.Clusters.Find(ctx, rx, zones[0])
		return err
	})
	return k
}

func (z *headedZone) gateway() *headedHost {
	name := z.row().Head
	return z.hosts[slices.IndexFunc(z.hosts, func(h *headedHost) bool { return h.Name == name })]
}

// answers returns the public addresses for which the host's kernel answers.
func (h *headedHost) answers() (addrs []netip.Addr) {
	for _, s := range h.net.Config().Sites {
		if !s.Standby && h.net.Answers() {
			addrs = append(addrs, s.Address.Addr())
		}
	}
	for _, r := range h.net.Config().Routers {
		if r.Exit.IsValid() || !h.net.Answers() {
			continue
		}
		for a := range r.Publics {
			addrs = append(addrs, a)
		}
		for _, p := range r.Ports {
			if p.Public.IsValid() {
				addrs = append(addrs, p.Public)
			}
		}
		for _, w := range r.Ways {
			if w.Source.IsValid() {
				addrs = append(addrs, w.Source)
			}
		}
	}
	return addrs
}

// running returns the boots of the guests that run and are not paused.
func (h *headedHost) running() map[string]uint64 {
	all, _ := h.Driver.List(context.Background())
	boots := map[string]uint64{}
	for _, s := range all {
		if s.State == hyper.Running && !s.Paused {
			boots[s.ID] = s.Boot
		}
	}
	return boots
}

func (z *headedZone) noteGuests() {
	for _, h := range z.hosts {
		z.guests[h.Name] = h.running()
	}
}

// check fails unless the invariants hold now. It reports whether every address answers.
func (z *headedZone) check(copies bool) (answered bool) {
	z.t.Helper()
	synctest.Wait()
	holder, runs := map[netip.Addr]string{}, map[string]string{}
	for _, h := range z.hosts {
		for _, a := range h.answers() {
			if holder[a] != "" {
				z.t.Fatalf("%s and %s both answer for %s", holder[a], h.Name, a)
			}
			holder[a] = h.Name
		}
		now := h.running()
		for id, boot := range z.guests[h.Name] {
			if h != z.broken && now[id] != boot {
				z.t.Fatalf("%s on the healthy host %s was stopped, paused or restarted", id, h.Name)
			}
		}
		for id := range now {
			if h == z.broken && copies {
				continue
			}
			if runs[id] != "" {
				z.t.Fatalf("%s runs on %s and on %s", id, runs[id], h.Name)
			}
			runs[id] = h.Name
		}
	}
	return len(holder) == len(z.public)
}

// A hostFault breaks a host, and returns how to repair it.
type hostFault struct {
	name   string
	copies bool // eucad can't pause its guests, which run on without their volumes
	begin  func(*headedHost) (end func())
}

var (
	powerLoss = hostFault{"power", false, func(h *headedHost) func() {
		h.Kill()
		h.Driver.RebootHost()
		h.net = netsim.New()
		h.SetNetwork(h.net)
		return h.Boot
	}}
	kill   = hostFault{"kill", true, func(h *headedHost) func() { h.Kill(); return h.Boot }}
	freeze = hostFault{"freeze", true, func(h *headedHost) func() { h.Freeze(true); return func() { h.Freeze(false) } }}
	cutOff = hostFault{"cut", false, func(h *headedHost) func() {
		cut := func(on bool) { h.CutHead(on); h.CutFrontEnd(on) }
		cut(true)
		return func() { cut(false) }
	}}
	hostFaults = []hostFault{powerLoss, kill, freeze, cutOff}
)

// suffer has a host fail for some time, while there is no leader at first, and then return. It returns how long after
// the fault began the zone had another gateway that answered, and the host's instances ran on others; 0 is never.
func (z *headedZone) suffer(h *headedHost, f hostFault, lasts, leaderless time.Duration) (
	takeover, failover time.Duration) {
	z.t.Helper()
	z.t.Logf("%s of %s for %v, without a leader for %v", f.name, h.Name, lasts, leaderless)
	start, had := time.Now(), z.guests[h.Name]
	z.broken = h
	repair := f.begin(h)
	if leaderless > 0 {
		z.loseLeader()
	}
	for since := time.Duration(0); since < max(lasts, leaderless)+20*time.Second; since = time.Since(start) {
		if since >= leaderless && z.cloud.FrontEnd() == nil {
			z.frontEnd = z.begin()
		}
		if since >= lasts && repair != nil {
			repair()
			repair = nil
		}
		answered := z.check(f.copies)
		z.clients.step()
		moved := 0
		for _, o := range z.hosts {
			for id := range o.running() {
				if _, ok := had[id]; ok && o != h {
					moved++
				}
			}
		}
		if takeover == 0 && answered && len(h.answers()) == 0 {
			takeover = max(since, 1)
		}
		if failover == 0 && moved == len(had) {
			failover = max(since, 1)
		}
		time.Sleep(time.Second / 2)
	}
	z.settle()
	return takeover, failover
}

// loseLeader stops the front end. On PostgreSQL it can write nothing more, as if it had died.
func (z *headedZone) loseLeader() {
	if z.link != nil {
		z.link.SetCut(true)
		defer z.link.SetCut(false)
	}
	if err := z.cloud.Stop(); err != nil && !postgres.Unavailable(err) {
		z.t.Fatal(err)
	}
}

// settle ends a fault.
func (z *headedZone) settle() {
	z.t.Helper()
	z.clients.rest()
	z.broken = nil
	z.noteGuests()
	z.checkSettled()
}

// checkSettled checks a zone whose hosts are all up.
func (z *headedZone) checkSettled() {
	z.t.Helper()
	running := 0
	for _, h := range z.hosts {
		running += len(h.running())
	}
	if answered := z.check(false); !answered || running != len(z.hosts) {
		z.t.Fatalf("all addresses answer: %v; %d of %d instances run", answered, running, len(z.hosts))
	}
	for _, r := range z.far.net.Config().Routers[0].Remotes {
		if want := z.gateway().tunnel; r.Host != want {
			z.t.Errorf("the other zone reaches %s through %s, want %s", r.Addr, r.Host, want)
		}
	}
}

func inHeadedZone(t *testing.T, heads int, regime plan.Regime, play func(*testing.T, *headedZone)) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // see TestSeeds
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) { play(t, newHeadedZone(t, dir, heads, regime, nil)) })
}

// The gateway fails in each way, so that each of three heads has its turn.
func TestGatewayTakeover(t *testing.T) {
	dead := []hostFault{powerLoss, kill, cutOff}
	for _, tt := range []struct {
		regime             plan.Regime
		faults             []hostFault
		leaderless, within time.Duration
	}{
		{plan.Head, dead, 0, shortTakeoverTime},
		{plan.Head, []hostFault{freeze}, 0, takeoverTime},
		{plan.Head, hostFaults[:1], 12 * time.Second, shortTakeoverTime}, // it held the leader
		{plan.Head, hostFaults[2:], 40 * time.Second, takeoverTime},      // and the database's primary
		{plan.Edge, hostFaults[1:], 0, plan.MoveAfter + 15*time.Second},  // the addresses of its instances wait for those
	} {
		t.Run(fmt.Sprint(tt.regime, ",", tt.leaderless), func(t *testing.T) {
			inHeadedZone(t, 3, tt.regime, func(t *testing.T, z *headedZone) {
				for _, f := range tt.faults {
					time.Sleep(plan.GatewayAfter) // a head that has just started allows for long leases
					old := z.gateway()
					takeover, failover := z.suffer(old, f, tt.leaderless+time.Minute, tt.leaderless)
					t.Logf("addresses answer after %v, instances run after %v", takeover, failover)
					if takeover == 0 || takeover > tt.within || failover == 0 || z.gateway() == old {
						t.Errorf("%s: want a takeover within %v, and a failover", f.name, tt.within)
					}
				}
			})
		})
	}
}

// A node that reaches only a minority of the heads may lose its instances, so it must not answer for them.
func TestNodeWithOneHead(t *testing.T) {
	inHeadedZone(t, 3, plan.Edge, func(t *testing.T, z *headedZone) {
		node := z.hosts[3]
		for down, want := range []bool{true, false} {
			z.hosts[down].CutHead(true)
			time.Sleep(plan.StopAfter + time.Second)
			if answers := len(node.answers()) > 0; answers != want || len(node.running()) == 0 {
				t.Errorf("without %d heads: answers = %v, with %d guests running", down+1, answers, len(node.running()))
			}
		}
		z.hosts[0].CutHead(false)
		time.Sleep(plan.LeaseEvery + time.Second)
		if len(node.answers()) == 0 {
			t.Error("the node does not answer with two heads again")
		}
	})
}

// With two heads the gateway is replaced too, but a head's instances stay: it grants its own lease.
func TestTwoHeads(t *testing.T) {
	inHeadedZone(t, 2, plan.Head, func(t *testing.T, z *headedZone) {
		if takeover, _ := z.suffer(z.hosts[1], powerLoss, time.Minute, 0); takeover != 1 || z.gateway() != z.hosts[0] {
			t.Error("the loss of the other head has disturbed the gateway")
		}
		takeover, failover := z.suffer(z.hosts[0], cutOff, 70*time.Second, 0)
		if takeover == 0 || takeover > takeoverTime || failover != 0 {
			t.Errorf("takeover after %v, failover after %v; want only a takeover", takeover, failover)
		}
		z.suffer(z.hosts[1], powerLoss, 70*time.Second, time.Minute)
		if _, failover := z.suffer(z.hosts[2], powerLoss, time.Minute, 0); failover == 0 {
			t.Error("the node's instance has not failed over")
		}
	})
}

// A head that is cut off before it learns of a further head follows the old rules, so nothing is taken from it.
func TestHeadAddedUnnoticed(t *testing.T) {
	for _, heads := range []int{1, 2, 3} {
		inHeadedZone(t, heads, plan.Head, func(t *testing.T, z *headedZone) {
			gateway := z.hosts[0]
			unnoticed := hostFault{"cut", false, func(h *headedHost) func() {
				h.CutFrontEnd(true)
				row := sim.Node("new", zones[0], cloud.Capacity{}, cloud.Overcommit{})
				o := sim.HostOptions{Node: row, Network: netsim.New(), Head: true}
				if _, err := z.cloud.AddHosts(t.Context(), o); err != nil {
					t.Fatal(err)
				}
				return cutOff.begin(h)
			}}
			if _, failover := z.suffer(gateway, unnoticed, 70*time.Second, 0); failover != 0 || z.gateway() != gateway {
				t.Errorf("%d heads and a new one: the gateway or its instance was replaced", heads)
			}
		})
	}
}

// A drained gateway hands over at once, and one that only the leader does not hear stays.
func TestGatewayHandover(t *testing.T) {
	inHeadedZone(t, 3, plan.Head, func(t *testing.T, z *headedZone) {
		old := z.gateway()
		unheard := hostFault{"unheard", false, func(h *headedHost) func() {
			h.CutFrontEnd(true)
			return func() { h.CutFrontEnd(false) }
		}}
		if _, failover := z.suffer(old, unheard, time.Minute, 0); failover != 0 || z.gateway() != old {
			t.Error("a gateway that other heads hear was replaced")
		}
		z.setNode(old, func(n *cloud.Node) { n.Cordoned, n.Drain = true, cloud.DrainStopped })
		for range 20 {
			z.check(false)
			time.Sleep(100 * time.Millisecond)
		}
		if z.checkSettled(); z.gateway() == old {
			t.Error("the drained host is still the gateway")
		}
	})
}

// TestHeadSeeds breaks one host after another, for times that a seed decides: many end in the middle of a takeover.
func TestHeadSeeds(t *testing.T) {
	for s := range tier.Size[uint64](2, 20, 50) {
		t.Run(fmt.Sprint("seed=", s), func(t *testing.T) {
			cryptotest.SetGlobalRandom(t, s)
			inHeadedZone(t, 3, []plan.Regime{plan.Head, plan.Edge}[s%2], func(t *testing.T, z *headedZone) {
				r := rand.New(rand.NewPCG(s, 0))
				upTo := func(d time.Duration) time.Duration { return time.Duration(r.Int64N(int64(d))) }
				for range 5 {
					h := z.hosts[r.IntN(len(z.hosts))]
					if r.IntN(3) == 0 {
						h = z.gateway()
					}
					leaderless := upTo(time.Minute) * time.Duration(r.IntN(2))
					z.suffer(h, hostFaults[r.IntN(len(hostFaults))], upTo(70*time.Second), leaderless)
				}
			})
		})
	}
}

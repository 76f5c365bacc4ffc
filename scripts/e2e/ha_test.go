package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// A hostFault is a pair of commands of scripts/lab.
type hostFault struct{ begin, end string }

var (
	powerLoss = hostFault{"crash", "boot"}
	freeze    = hostFault{"freeze", "thaw"}
	cutOff    = hostFault{"cut", "mend"}
)

// TestHighAvailability migrates a cloud with a running guest from SQLite to PostgreSQL, adds two hosts, and then
// makes each host and the database fail. It needs both cores of a small machine for itself.
//
// The subtests share the lab, and each can run alone: -run TestHighAvailability/freeze/every_role.
func TestHighAvailability(t *testing.T) {
	tier.Require(t, tier.HA)
	if tier.Full() {
		tofuTools(t)
	}
	h := newHALab(t, "--sqlite")
	h.addGuests("host1")
	h.migrate()
	h.step("joining the other hosts")
	h.do("join")
	h.awaitWhole()
	h.guests[0].checkWriting()
	h.addGuests("host2", "host3")

	h.run("database", func() {
		h.run("failover", func() { h.disturb(func(*haClients) { h.do("database", "failover") }) })
		h.run("lost_commit", func() { h.disturb(func(*haClients) { h.do("database", "lose-commit") }) })
		h.run("full_disk", func() { h.disturb(h.fillDatabase) })
		h.run("stopped", func() { h.disturb(h.stopDatabase) })
	})
	h.run("handover", func() { h.handOver() })
	for _, fault := range []hostFault{freeze, cutOff, powerLoss} {
		h.run(fault.begin, func() {
			first := h.gateway()
			h.run("every_role", func() {
				h.giveRoles(first, first)
				h.loseHost(fault, first)
			})
			for i, name := range []string{"second", "third"} {
				h.run(name, func() { h.loseHost(fault, besides(first)[i]) })
			}
		})
	}

	for _, g := range h.guests {
		g.checkWhole()
	}
	h.step("eucad check")
	h.host("host1").ok("eucad", "check")
}

// migrate moves the cloud to PostgreSQL while the guest writes and the clients call.
func (h *haLab) migrate() {
	h.t.Helper()
	clients := h.startClients([]string{"host1"})
	time.Sleep(5 * time.Second) // for records that only SQLite has seen
	h.step("migrating to PostgreSQL")
	h.do("database", "migrate")
	h.step("RESULT migration: API %s", clients.outage.gap(h, "the API answers"))
	h.guests[0].checkWhole()
	clients.verify()
}

// outages are how long services were unavailable.
type outages struct {
	api       time.Duration // writes, through the other hosts
	addresses time.Duration // pings of the other hosts' guests
	instance  time.Duration // until the lost host's instance is running again
}

// loseHost makes a host fail and brings it back. OpenTofu applies a configuration during a power loss.
func (h *haLab) loseHost(fault hostFault, victim string) (o outages) {
	h.t.Helper()
	h.returnGuests()
	lost := h.guests[slices.IndexFunc(h.guests, func(g *haGuest) bool { return g.home == victim })]
	survivors := slices.DeleteFunc(slices.Clone(h.guests), func(g *haGuest) bool { return g == lost })
	roles, flushed := h.roles(), lost.watchConsole()
	pings, stopWatching := h.watchAddresses()
	clients := h.startClients(haHosts)
	awaitApply := func() {}
	if _, isTest := h.t.(*testing.T); isTest && fault == powerLoss {
		awaitApply = h.startApply(victim)
	}
	time.Sleep(5 * time.Second) // for records that the victim has acknowledged

	h.step("FAULT: lab %s %s, with %s", fault.begin, victim, roles)
	clients.use(besides(victim))
	h.do(fault.begin, victim)
	start := time.Now()
	o.instance = lost.checkFailover(start, flushed)
	o.api = clients.outage.gap(h, "the API answers")
	for _, g := range survivors {
		o.addresses = max(o.addresses, pings[g].gap(h, g.id+" answers pings"))
		g.checkWriting()
	}
	h.step("RESULT %s %s (%s): API %s, public addresses %s, its instance %s", fault.begin, victim, roles, o.api,
		o.addresses, o.instance)
	awaitApply()

	// The clients call the victim before it wakes, so that it finds requests to answer from its old state.
	h.step("lab %s %s", fault.end, victim)
	before := flushed()
	clients.use(haHosts)
	time.Sleep(time.Second)
	h.do(fault.end, victim)
	h.awaitWhole()
	lost.checkOldCopy(flushed, before)
	for _, g := range survivors {
		g.checkWriting()
	}
	clients.verify()
	stopWatching()
	lost.startWriting()
	return o
}

// returnGuests undoes the failovers of earlier faults, so that each host has a guest.
func (h *haLab) returnGuests() {
	h.t.Helper()
	for _, g := range h.guests {
		i, err := g.instance()
		if err != nil {
			h.t.Fatal(err)
		}
		if i.Node != g.home {
			g.goHome()
		}
	}
}

// disturb runs a fault that costs no host. No guest may restart, and no record may be lost.
func (h *haLab) disturb(fault func(*haClients)) (o outages) {
	h.t.Helper()
	roles := h.roles()
	pings, stopWatching := h.watchAddresses()
	clients := h.startClients(haHosts)
	time.Sleep(5 * time.Second) // for records from before the fault
	h.step("FAULT: with %s", roles)
	fault(clients)
	h.awaitWhole()
	o.api = clients.outage.gap(h, "the API answers")
	for _, g := range h.guests {
		o.addresses = max(o.addresses, pings[g].gap(h, g.id+" answers pings"))
		g.checkWriting()
	}
	h.step("RESULT %s: API %s, public addresses %s", h.t.Name(), o.api, o.addresses)
	clients.verify()
	stopWatching()
	return o
}

func (h *haLab) handOver() outages {
	h.t.Helper()
	return h.disturb(func(clients *haClients) {
		old, before := h.leader().Name, clients.failed.Load()
		h.mustEucad("frontend", "handover")
		if h.leader().Name == old {
			h.t.Errorf("%s still leads", old)
		}
		if n := clients.failed.Load() - before; n > 0 {
			h.t.Errorf("%d calls failed during the handover", n)
		}
	})
}

// fillDatabase keeps the primary's disk full until the clients have noticed, and a little longer.
func (h *haLab) fillDatabase(clients *haClients) {
	h.t.Helper()
	h.do("database", "fill")
	before := clients.refused.Load()
	h.wait("the full disk makes calls fail", func() error {
		if clients.refused.Load() < before+3 {
			return errors.New("they succeed")
		}
		return nil
	})
	time.Sleep(20 * time.Second)
	h.do("database", "free")
}

// stopDatabase stops the database for longer than a fence takes. Meanwhile each front end must refuse calls
// promptly, and the guests must keep writing.
func (h *haLab) stopDatabase(*haClients) {
	h.t.Helper()
	const promptly = 20 * time.Second // a standby waits for a new leader first
	h.do("database", "stop")
	end := time.Now().Add(time.Minute)
	time.Sleep(10 * time.Second) // a leader may answer from its caches until its term has expired
	for _, host := range haHosts {
		for action, pairs := range map[string][]string{"DescribeInstances": nil, "CreateVpc": {"CidrBlock", "10.1.0.0/16"}} {
			ctx, cancel := context.WithTimeout(h.t.Context(), promptly)
			start := time.Now()
			err := h.api.ec2(ctx, host, nil, action, pairs...)
			cancel()
			if e, _ := errors.AsType[*apiError](err); e == nil || e.status != http.StatusServiceUnavailable {
				h.t.Errorf("%s on %s without a database: %v, want status 503 within %s", action, host, err, promptly)
			}
			h.step("%s on %s was refused after %s", action, host, time.Since(start).Round(100*time.Millisecond))
		}
	}
	time.Sleep(time.Until(end))
	for _, g := range h.guests {
		g.checkWriting()
	}
	h.do("database", "start")
}

// BenchmarkTakeover measures how long the API and public addresses are unavailable in the lab. It starts the
// cloud on PostgreSQL, as docs/install/high-availability.md does.
func BenchmarkTakeover(b *testing.B) {
	tier.Require(b, tier.HA)
	h := newHALab(b)
	h.awaitWhole()
	h.addGuests(haHosts...)
	results := map[string]time.Duration{}
	for b.Loop() {
		results["handover-api"] += h.handOver().api
		for name, withDatabase := range map[string]bool{"leader": false, "every-role": true} {
			victim := h.gateway()
			primary := besides(victim)[0]
			if withDatabase {
				primary = victim
			}
			h.giveRoles(victim, primary)
			o := h.loseHost(powerLoss, victim)
			results[name+"-api"] += o.api
			results[name+"-address"] += o.addresses
			results[name+"-instance"] += o.instance
		}
	}
	for name, total := range results {
		b.ReportMetric(total.Seconds()/float64(b.N), fmt.Sprint(name, "-s"))
	}
}

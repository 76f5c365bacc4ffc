package node

import (
	"context"
	"errors"
	"slices"
	"testing"

	"eucad/hyper"
	"eucad/net/fabric"
	"eucad/roles/plan"
)

// A probedGuest is the hardware that the status check sees.
type probedGuest struct {
	fabric.Network // only Stats and Probe are called
	counters       hyper.Counters
	stats          fabric.Stats

	answers, drops, reads bool
	ring                  int // free buffers, unless it answers or drops
	probeErr              error
}

func (g *probedGuest) Counters(context.Context) (map[string]hyper.Counters, error) {
	if g.reads {
		g.counters.DiskRead++
	}
	return map[string]hyper.Counters{one: g.counters}, nil
}

func (g *probedGuest) Stats(context.Context, string) (fabric.Stats, error) { return g.stats, nil }

func (g *probedGuest) Probe(_ string, n int) error {
	if g.probeErr != nil {
		return g.probeErr
	}
	if g.answers {
		g.stats.TxPackets += uint64(n)
	} else if !g.drops {
		n = min(n, g.ring)
		g.ring -= n
	}
	g.stats.RxPackets += uint64(n)
	return nil
}

func TestStatusCheck(t *testing.T) {
	t.Parallel()
	type phase struct {
		samples int
		change  func(*probedGuest, *machine)
	}
	const long = 3 * neverUpAfter
	up := phase{3, func(g *probedGuest, _ *machine) { g.answers = true }}
	panicked := phase{deadAfter + 6, func(g *probedGuest, _ *machine) { g.answers, g.drops, g.ring = false, false, 256 }}
	silent := func(change func(*probedGuest, *machine)) phase {
		return phase{long, func(g *probedGuest, m *machine) { g.answers = false; change(g, m) }}
	}
	firewalled := silent(func(g *probedGuest, _ *machine) { g.drops = true })
	wait := func(samples int) phase { return phase{samples, func(*probedGuest, *machine) {}} }
	passed, failed := []plan.Check{plan.CheckPassed}, []plan.Check{plan.CheckPassed, plan.CheckFailed}
	for _, tt := range []struct {
		name   string
		phases []phase
		want   []plan.Check // reported
	}{
		{"idle", []phase{up, wait(long)}, passed},
		{"drops ARP", []phase{up, firewalled}, passed},
		{"panics", []phase{up, panicked}, failed},
		{"drops ARP, and then panics", []phase{up, firewalled, panicked}, failed},
		{"recovers", []phase{up, panicked, up}, append(failed, plan.CheckPassed)},
		{"boots slowly", []phase{wait(neverUpAfter), up}, passed},
		{"checks its disk for long", []phase{silent(func(g *probedGuest, _ *machine) { g.reads = true })}, passed},
		{"panics while it boots", []phase{wait(neverUpAfter + 3)}, failed[1:]},
		{"resets itself", []phase{up, {deadAfter, func(g *probedGuest, _ *machine) { g.answers = false }}, up}, passed},
		{"paused for a full disk",
			[]phase{up, silent(func(g *probedGuest, _ *machine) { g.counters.Paused = true })}, passed},
		{"paused without a lease", []phase{up, silent(func(_ *probedGuest, m *machine) { m.paused = true })}, passed},
		{"migrates", []phase{up, silent(func(_ *probedGuest, m *machine) { m.want.To = "n2" })}, passed},
		{"stops", []phase{up, silent(func(_ *probedGuest, m *machine) { m.want.Power = hyper.Off })}, passed},
		{"cannot be probed", []phase{up, silent(func(g *probedGuest, _ *machine) { g.probeErr = errors.New("no") })}, passed},
		{"died before eucad started", []phase{{deadAfter + 3, func(g *probedGuest, _ *machine) { g.stats.TxPackets = 9 }}},
			failed[1:]},
		{"is rebooted", []phase{up, panicked,
			{deadAfter, func(_ *probedGuest, m *machine) { m.want.Boot, m.known.Boot = 2, 2 }}, up},
			append(failed, plan.CheckPassed)},
	} {
		t.Run(tt.name, func(t *testing.T) {
			g := new(probedGuest)
			a := New(Options{Meter: g, Network: g})
			m := &machine{known: hyper.Status{State: hyper.Running, Boot: 1},
				want: plan.Machine{Machine: hyper.Machine{ID: one, Boot: 1, Power: hyper.On}, Ports: []string{"eni-1"}}}
			a.machines[one] = m
			var got []plan.Check
			for _, p := range tt.phases {
				p.change(g, m)
				for range p.samples {
					if err := a.sample(t.Context()); err != nil {
						t.Fatal(err)
					}
					for _, s := range a.reports.drain() {
						got = append(got, s.Check)
					}
				}
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("reported %q, want %q", got, tt.want)
			}
		})
	}
}

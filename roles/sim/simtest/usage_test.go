package simtest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"eucad/hyper"
	hypersim "eucad/hyper/sim"
	"eucad/roles/sim"
	"eucad/scripts/tier"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
)

// A stopwatch knows for how long guests ran, by what their hosts did with them.
type stopwatch struct {
	mu    sync.Mutex
	since map[[2]string]time.Time  // by host and instance
	ran   map[string]time.Duration // by instance
}

func (s *stopwatch) note(host, id string, runs bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := [2]string{host, id}
	if since, ran := s.since[key]; ran {
		s.ran[id] += time.Since(since)
	}
	if delete(s.since, key); runs {
		s.since[key] = time.Now()
	}
}

// A timed driver tells a stopwatch.
type timed struct {
	*hypersim.Driver
	host string
	*stopwatch
}

func (d timed) Apply(ctx context.Context, m hyper.Machine) error {
	err := d.Driver.Apply(ctx, m)
	if err == nil {
		d.note(d.host, m.ID, m.Power == hyper.On)
	}
	return err
}

func (d timed) Pause(ctx context.Context, id string) error {
	d.note(d.host, id, false)
	return d.Driver.Pause(ctx, id)
}

func (d timed) Resume(ctx context.Context, id string) error {
	d.note(d.host, id, true)
	return d.Driver.Resume(ctx, id)
}

func (d timed) Remove(ctx context.Context, id string) error {
	d.note(d.host, id, false)
	return d.Driver.Remove(ctx, id)
}

// Usage is to the second what hosts have done, though the front end restarts, its clock is set, and nodes
// are lost: of the first account, whose guests run on there. Those of the second are started elsewhere, and
// nobody can know when they stopped: that is within what is said to be unsure.
func TestUsageAddsUp(t *testing.T) {
	instances, days := tier.Size(60, 200, 1000), tier.Size(1, 3, 31)
	if racing {
		t.Skip("a day takes long under the race detector; scripts/test runs it without")
	}
	synctest.Test(t, func(t *testing.T) {
		m := newMonth(t)
		for n := range m.accounts {
			m.launch(n, instances/2)
		}
		for end := time.Now().AddDate(0, 0, days); time.Now().Before(end); {
			m.step()
		}
		for n, account := range m.accounts {
			var ran, counted, unsure float64
			for _, id := range m.ids[n] {
				m.call(account, "TerminateInstances", "InstanceId.1", id)
			}
			m.pass()
			for _, id := range m.ids[n] {
				ran += m.watch.ran[id].Seconds()
			}
			err := m.cloud.FrontEnd().DB().Usage(t.Context(), account, time.Time{}, time.Now().AddDate(9, 0, 0),
				func(u usage.Use) {
					if u.What == usage.Instance && u.State == usage.Running {
						if counted += 3600 * u.Amount; u.Unsure {
							unsure += 3600 * u.Amount
						}
					}
				})
			t.Logf("account %d: %.0f s were run, and %.3f more are counted; %.0f are unsure", n, ran, counted-ran, unsure)
			if err != nil || unsure == 0 || counted < ran-1 || counted > ran+1+float64(n)*min(unsure, m.lost) {
				t.Errorf("that does not add up; %v", err)
			}
		}
	})
}

// A month is a cloud that is used, and fails now and then.
type month struct {
	*frontEnd
	rand  *rand.Rand
	watch stopwatch
	off   atomic.Int64 // by how much the front end's clock is
	ids   [2][]string  // of each account's instances, also those that are over
	lost  float64      // seconds: a minute for each guest of each node that was lost
}

func newMonth(t *testing.T) *month {
	m := &month{rand: rand.New(rand.NewPCG(1, 2))}
	m.watch.since, m.watch.ran = map[[2]string]time.Time{}, map[string]time.Duration{}
	o := options(t.TempDir(), netip.MustParsePrefix("198.18.0.0/16"))
	o.Zones, o.Lossy = zones[:1], true
	o.Clock = clock.WithWall(nil, func() time.Time { return time.Now().Add(time.Duration(m.off.Load())) })
	c := sim.New(o)
	t.Cleanup(func() { c.Close() })
	m.frontEnd = openFrontEnd(t, c, 2)
	for _, name := range []string{"a", "b", "c"} {
		row := sim.Node(name, zones[0], cloud.Capacity{CPUs: 1000, MemoryMiB: 1 << 20}, o.Config.Overcommit)
		guard := func(d *hypersim.Driver) hyper.Driver { return timed{d, name, &m.watch} }
		if _, err := c.AddHosts(t.Context(), sim.HostOptions{Node: row, Guard: guard}); err != nil {
			t.Fatal(err)
		}
	}
	return m
}

func (m *month) launch(account, n int) {
	code, body := m.call(m.accounts[account], "RunInstances", "ImageId", m.image, "InstanceType", "t2.nano",
		"MinCount", fmt.Sprint(n), "MaxCount", fmt.Sprint(n),
		"MaintenanceOptions.AutoRecovery", []string{"disabled", "default"}[account])
	if code != http.StatusOK {
		m.t.Fatal(body)
	}
	m.ids[account] = append(m.ids[account], all(instanceID, body)...)
}

func (m *month) pass() { time.Sleep(2*time.Minute + time.Duration(m.rand.Int64N(int64(time.Hour)))) }

func (m *month) step() {
	m.pass()
	account := m.rand.IntN(2)
	do := func(action string) {
		m.call(m.accounts[account], action, "InstanceId.1", m.ids[account][m.rand.IntN(len(m.ids[account]))])
	}
	switch m.rand.IntN(8) {
	case 0:
		m.cloud.Stop()
		m.pass()
		m.frontEnd = m.begin()
	case 1:
		by := time.Duration(m.rand.Int64N(int64(96*time.Hour))) - 48*time.Hour
		m.off.Store(int64(by.Round(time.Millisecond))) // the meter tells no finer
	case 2:
		h := m.cloud.Hosts()[m.rand.IntN(3)]
		guests, _ := h.Driver.List(context.Background())
		m.lost += 60 * float64(len(guests))
		for _, cut := range []bool{true, false} {
			h.CutHead(cut)
			h.CutFrontEnd(cut)
			time.Sleep(5 * time.Minute)
		}
	case 3:
		do("TerminateInstances")
		m.launch(account, 1)
	case 4:
		do("StopInstances")
	default:
		do("RebootInstances")
		do("StartInstances")
	}
}

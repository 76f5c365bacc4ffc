package sim

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"eucad/hyper"
	"eucad/roles/node"
	"eucad/roles/plan"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

// An ahead clock is another one than the cloud's: the two are not to be compared.
type ahead struct{ clock.Clock }

func (a ahead) Now() time.Time { return a.Clock.Now().Add(time.Hour) }

// A host with a clock of its own holds its lease by that.
func TestLeaseByOwnClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(Options{Zones: []string{"z"}})
		defer c.Close()
		hosts, err := c.AddHosts(t.Context(), HostOptions{Clock: ahead{clock.System},
			Node: Node("n1", "z", cloud.Capacity{CPUs: 2, MemoryMiB: 2048, DiskGiB: 100},
				cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1}),
			Report: func(context.Context, *node.Agent, []plan.Status) error { return nil }})
		if err != nil {
			t.Fatal(err)
		}
		h := hosts[0]
		err = h.Agent().Deliver(plan.Batch{Full: true, Machines: []plan.Machine{{Movable: true, Machine: hyper.Machine{
			ID: "i-00000000000000001", UUID: "ec200000-0000-4000-8000-000000000001", Power: hyper.On, Boot: 1, CPUs: 1,
			MemoryMiB: 64}}}})
		if err != nil {
			t.Fatal(err)
		}
		runs := func() bool {
			t.Helper()
			all, err := h.Driver.List(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			return len(all) == 1 && all[0].State == hyper.Running && !all[0].Paused
		}
		time.Sleep(plan.StopAfter)
		if !runs() {
			t.Error("a guest is not started, though the head grants the lease")
		}
		h.CutHead(true)
		time.Sleep(plan.MoveAfter)
		if runs() {
			t.Error("a guest goes on without a lease")
		}
	})
}

package node

import (
	"context"
	"errors"
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"

	"eucad/hyper"
	"eucad/roles/plan"
	"eucad/store/block"
	"eucad/store/cloud"
)

type pausingDriver struct{ hyper.Driver }

func (pausingDriver) Pause(context.Context, string) error { return nil }

func TestFullDiskIsReported(t *testing.T) {
	t.Parallel()
	g := new(probedGuest)
	a := New(Options{Meter: g, Driver: pausingDriver{}, Dir: t.TempDir()})
	m := &machine{known: hyper.Status{State: hyper.Running, Boot: 1},
		want: plan.Machine{Machine: hyper.Machine{ID: one, Boot: 1, Power: hyper.On, Disks: []hyper.Disk{{ID: "vol-1"}}}}}
	a.machines[one] = m
	reports := func(want ...cloud.Pause) {
		t.Helper()
		if err := a.sample(t.Context()); err != nil {
			t.Fatal(err)
		}
		got := a.reports.drain()
		if len(got) != len(want) || len(got) > 0 && got[0].Paused != want[0] {
			t.Errorf("reported %+v, want %q", got, want)
		}
	}
	reports()
	g.counters.Paused, m.want.To = true, "n2" // by a live migration
	reports()
	m.want.To = ""
	reports(cloud.PausedDiskFull)
	reports()
	g.counters.Paused = false
	reports("")

	r := block.Restriction{IDs: map[string]bool{"vol-1": true}, Leave: math.MaxInt64, For: time.Hour}
	_, err := a.InstanceStore(plan.InstanceStoreRequest{Restriction: &r})
	sizes, path := a.enforceShare(t.Context(), nil), a.diskPath(one, "vol-1")
	err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, make([]byte, 1<<20), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	a.enforceShare(t.Context(), sizes)
	reports(cloud.PausedOverShare)
}

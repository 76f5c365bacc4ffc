package node

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"eucad/hyper"
)

func TestHistory(t *testing.T) {
	t.Parallel()
	var h history
	start := time.Unix(1e9, 0).UTC()
	for n, tt := range []struct {
		name    string
		cpu     time.Duration
		started time.Time
		want    []float64
	}{
		{"first", time.Second, start, nil},
		{"one of two vCPUs", 11 * time.Second, start, []float64{50}},
		{"more than all", time.Minute, start, []float64{100}},
		{"another QEMU", time.Second, start, nil},
		{"restarted", time.Hour, start.Add(time.Second), nil},
	} {
		at := start.Add(time.Duration(n) * sampleEvery)
		h.add(reading{hyper.Counters{CPUs: 2, CPUTime: tt.cpu}, nil, tt.started, at}, at)
		if got := h.since(at.Add(-time.Second)); !slices.Equal(got, tt.want) {
			t.Errorf("%s: samples = %+v, want %+v", tt.name, got, tt.want)
		}
	}
}

// halfBusy meters a guest that has used half a CPU since a time.
type halfBusy time.Time

func (h halfBusy) Counters(context.Context) (map[string]hyper.Counters, error) {
	return map[string]hyper.Counters{one: {CPUs: 1, CPUTime: time.Since(time.Time(h)) / 2}, two: {}}, nil
}

func TestSamplesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := New(Options{Meter: halfBusy(time.Now())})
		a.machines[one] = &machine{}
		ctx, cancel := context.WithCancel(t.Context())
		go a.takeSamples(ctx)
		time.Sleep(2*time.Hour + time.Second)
		cancel()
		synctest.Wait()
		if got := a.machines[one].history.since(time.Time{}); len(got) != maxSamples || got[0] != 50 {
			t.Errorf("samples = %v", got)
		}
	})
}

// HostCounters is of a host that was idle for long, and now uses one of its four CPUs.
func (h halfBusy) HostCounters() (hyper.HostCounters, error) {
	seconds := time.Since(time.Time(h)).Seconds()
	return hyper.HostCounters{Busy: seconds, Idle: 1e6 + 3*seconds, Memory: 3, TotalMemory: 8}, nil
}

func TestLoadIsCurrent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := New(Options{Meter: halfBusy(time.Now())})
		a.machines[one], a.machines[two] = &machine{known: hyper.Status{State: hyper.Running}}, &machine{}
		ctx, cancel := context.WithCancel(t.Context())
		go a.takeSamples(ctx)
		time.Sleep(2*sampleEvery + time.Second)
		got := a.Load()
		if got.Host == nil || got.Host.CPU != 25 || got.Host.Memory != 3 || len(got.Guests) != 1 ||
			got.Guests[one].CPU != 50 {
			t.Errorf("host %+v, guests %+v; want 25%% and one guest with 50%%", got.Host, got.Guests)
		}
		cancel()
		time.Sleep(maxLoadAge)
		if got := a.Load(); got.Host != nil || len(got.Guests) != 0 {
			t.Errorf("without new readings: %+v, want nothing", got)
		}
	})
}

// bursty meters a guest that fills one CPU, the only one offered, for the last 15 seconds of each minute.
type bursty time.Time

func (b bursty) used() time.Duration {
	d := time.Since(time.Time(b))
	return d.Truncate(time.Minute)/4 + max(d%time.Minute-45*time.Second, 0)
}

func (b bursty) Counters(context.Context) (map[string]hyper.Counters, error) {
	return map[string]hyper.Counters{one: {CPUs: 1, CPUTime: b.used()}}, nil
}

func (b bursty) HostCounters() (hyper.HostCounters, error) {
	busy, all := b.used().Seconds(), time.Since(time.Time(b)).Seconds()
	return hyper.HostCounters{Busy: busy, Idle: 8*all - busy, OfferedBusy: busy, OfferedIdle: all - busy}, nil
}

func TestLoadOfAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := New(Options{Meter: bursty(time.Now())})
		a.machines[one] = &machine{known: hyper.Status{State: hyper.Running}}
		go a.takeSamples(t.Context())
		time.Sleep(3*time.Minute + time.Second)
		if got := a.Load(); *got.Host.MinuteCPU != 25 || *got.Guests[one].MinuteCPU != 25 {
			t.Errorf("the host has %g%% and the guest %g%%, want 25%%", *got.Host.MinuteCPU, *got.Guests[one].MinuteCPU)
		}
	})
}

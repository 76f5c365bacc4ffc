package trace

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"
)

var workload = Workload{Seed: 1, VMs: 20_000, PerHour: 40, Lifetime: 2 * time.Hour, SpotShare: 0.3, Accounts: 5,
	Sizes: []Size{{1, 1024, 3}, {4, 16384, 1}}}

func generate(t *testing.T, w Workload) Source {
	t.Helper()
	s, err := w.Generate()
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestGenerate(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		distribution string
		cycle        float64
		belowMean    float64 // the share of lifetimes
	}{{"exponential", 0, 1 - 1/math.E}, {"lognormal", 0.8, 0.773}, {"fixed", 1, 1}} {
		w := workload
		w.Distribution, w.DailyCycle = tt.distribution, tt.cycle
		vms := all(t, generate(t, w))
		near := func(what string, want float64, of func(VM) float64) {
			var sum float64
			for _, vm := range vms {
				sum += of(vm)
			}
			if got := sum / float64(w.VMs); math.Abs(got-want) > 0.05*want {
				t.Errorf("%s: %s is %.3f, want %.3f", tt.distribution, what, got, want)
			}
		}
		count := map[bool]float64{true: 1}
		near("the rate", 40, func(VM) float64 { return float64(w.VMs) / vms[len(vms)-1].Arrival.Hours() })
		near("the lifetime", 2, func(vm VM) float64 { return vm.Lifetime.Hours() })
		near("the short share", tt.belowMean, func(vm VM) float64 { return count[vm.Lifetime <= w.Lifetime] })
		near("the size", 1.75, func(vm VM) float64 { return float64(vm.CPUs) })
		near("the Spot share", 0.3, func(vm VM) float64 { return count[vm.Spot] })
		near("an account's share", 0.2, func(vm VM) float64 { return count[vm.Account == "account-5"] })
		near("the daytime share", 0.5+tt.cycle/math.Pi, func(vm VM) float64 {
			return count[math.Abs(math.Mod(vm.Arrival.Hours(), 24)-12) < 6]
		})
	}
}

func TestGeneratedTraceReadsBack(t *testing.T) {
	t.Parallel()
	var b strings.Builder
	if err := Write(&b, generate(t, workload)); err != nil {
		t.Fatal(err)
	}
	r, err := Open(t.Context(), save(t, b.String()), "csv")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	vms := all(t, r)
	if !slices.Equal(vms, all(t, generate(t, workload))) || len(r.Notes()) > 0 {
		t.Errorf("the file differs from the workload; notes: %q", r.Notes())
	}
	w := workload
	w.SpotShare = 0
	for n := range vms {
		vms[n].Spot = false
	}
	if !slices.Equal(vms, all(t, generate(t, w))) {
		t.Error("the Spot share changes more than the markets")
	}
	if w.Seed++; slices.Equal(vms, all(t, generate(t, w))) {
		t.Error("the seed changes nothing")
	}
}

func TestWorkloadNodes(t *testing.T) {
	t.Parallel()
	// On average 80 VMs take 140 vCPUs and 380 GiB.
	for _, tt := range []struct {
		size Size
		load float64
		want int
	}{{Size{CPUs: 10, MemoryMiB: 1 << 20}, 0.7, 20}, {Size{CPUs: 100, MemoryMiB: 100 << 10}, 1, 4}} {
		if nodes, err := workload.Nodes(tt.size, tt.load); err != nil || len(nodes) != tt.want {
			t.Errorf("%v: %d nodes, %v; want %d", tt, len(nodes), err, tt.want)
		}
	}
	if _, err := workload.Nodes(Size{CPUs: 2, MemoryMiB: 1 << 20}, 1); err == nil {
		t.Error("nodes that are smaller than a VM are accepted")
	}
}

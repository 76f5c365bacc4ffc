package replay

import (
	"fmt"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"eucad/roles/replay/trace"
	"eucad/scripts/tier"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
)

// full returns n for scripts/bench, and less for a run that only checks that the benchmark works.
func full(n int) int {
	if !tier.Full() {
		return n / 100
	}
	return n
}

// measure replays a trace that fills the nodes to about 90 %. It returns the CPU time, and the anonymous memory
// after the last request, which includes SQLite's.
func measure(b *testing.B, vms, nodes int) (cpu time.Duration, mib float64) {
	source, err := trace.Workload{Seed: 1, VMs: vms, PerHour: 9 * float64(nodes), Lifetime: time.Hour, Sizes: mixed,
		SpotShare: 0.2, Accounts: 100}.Generate()
	must(b, err)
	start := cpuTime(b)
	_, err = Run(b.Context(), source, Options{Policy: place.DefaultPolicy, Nodes: hosts(nodes, 32),
		SpotNotice: cloud.SpotNotice, Progress: func(requests int, _ time.Duration) {
			if requests == vms && mib == 0 {
				mib = anonymousMiB(b)
			}
		}})
	must(b, err)
	return cpuTime(b) - start, mib
}

func cpuTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func anonymousMiB(b *testing.B) float64 {
	debug.FreeOSMemory()
	status, err := os.ReadFile("/proc/self/status")
	must(b, err)
	_, rest, found := strings.Cut(string(status), "RssAnon:")
	if !found {
		must(b, fmt.Errorf("no RssAnon in %s", status))
	}
	kib, err := strconv.Atoi(strings.Fields(rest)[0])
	must(b, err)
	return float64(kib) / 1024
}

// BenchmarkReplayGrowth compares a trace with one that is ten times as long and has the same load.
func BenchmarkReplayGrowth(b *testing.B) {
	for b.Loop() {
		shortCPU, shortMiB := measure(b, full(10_000), 20)
		longCPU, longMiB := measure(b, full(100_000), 20)
		b.ReportMetric(longCPU.Seconds()/shortCPU.Seconds(), "x-short")
		b.ReportMetric(longMiB/shortMiB, "x-memory")
		b.ReportMetric(longMiB, "MiB")
	}
	b.ReportMetric(0, "ns/op")
}

// BenchmarkReplay1000Nodes replays 100,000 VMs on 1,000 nodes.
func BenchmarkReplay1000Nodes(b *testing.B) {
	for b.Loop() {
		start := time.Now()
		cpu, mib := measure(b, full(100_000), 1000)
		b.ReportMetric(time.Since(start).Seconds(), "s")
		b.ReportMetric(cpu.Seconds(), "s-cpu")
		b.ReportMetric(mib, "MiB")
	}
	b.ReportMetric(0, "ns/op")
}

// BenchmarkReplayTenants compares traces in which each VM has its own tenant and all run at once, as in Azure's
// packing trace. One has four times as many VMs.
func BenchmarkReplayTenants(b *testing.B) {
	cpu := func(vms int) float64 {
		source, err := trace.Workload{Seed: 1, VMs: vms, PerHour: 1e6, Lifetime: time.Hour, Sizes: oneSize,
			Accounts: 1e9}.Generate()
		must(b, err)
		start := cpuTime(b)
		_, err = Run(b.Context(), source, Options{Policy: place.DefaultPolicy, Nodes: hosts(20, 1000)})
		must(b, err)
		return (cpuTime(b) - start).Seconds() / float64(vms)
	}
	for b.Loop() {
		b.ReportMetric(cpu(full(4400))/cpu(full(1100)), "x-per-VM")
	}
	b.ReportMetric(0, "ns/op")
}

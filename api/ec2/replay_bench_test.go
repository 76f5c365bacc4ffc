package ec2_test

import (
	"log/slog"
	"testing"
	"time"

	"eucad/roles/replay"
	"eucad/roles/replay/trace"
	"eucad/store/cloud/place"
)

// BenchmarkReplayLife compares the CPU time of a VM's whole life in replay with that of one launch in
// BenchmarkRunInstances. Both clouds have two nodes.
func BenchmarkReplayLife(b *testing.B) {
	launch := benchRunInstances(b, 2, 0)
	defer slog.SetLogLoggerLevel(slog.SetLogLoggerLevel(slog.LevelWarn))
	source, err := trace.Workload{Seed: 1, VMs: b.N, PerHour: 1000, Lifetime: time.Hour, Accounts: 8,
		Sizes: []trace.Size{{CPUs: 1, MemoryMiB: 512, Weight: 1}}}.Generate()
	if err != nil {
		b.Fatal(err)
	}
	nodes := []trace.Node{{Name: "n1", CPUs: 4096, MemoryMiB: 1 << 22}, {Name: "n2", CPUs: 4096, MemoryMiB: 1 << 22}}
	cpu := cpuTime()
	result, err := replay.Run(b.Context(), source, replay.Options{Policy: place.DefaultPolicy, Nodes: nodes})
	if err != nil || result.Rejected > 0 {
		b.Fatalf("%d rejected, error %v", result.Rejected, err)
	}
	life := float64((cpuTime() - cpu).Microseconds()) / float64(b.N)
	b.ReportMetric(life, "µs-cpu/life")
	b.ReportMetric(life/launch, "x-launch")
}

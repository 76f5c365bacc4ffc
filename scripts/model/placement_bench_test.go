package model

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
)

// beforeDevices is the last commit whose placement does not count PCI devices.
var beforeDevices = release{commit: "62aa2070"}

// BenchmarkUnusedDevices runs store/cloud/place's BenchmarkPlace of that commit and of this one, in turns.
func BenchmarkUnusedDevices(b *testing.B) {
	output := func(name string, args ...string) string {
		out, err := exec.Command(name, args...).CombinedOutput()
		if err != nil {
			b.Fatalf("%s: %v\n%s", name, err, out)
		}
		return string(out)
	}
	compile := func(source string) string {
		path := filepath.Join(b.TempDir(), "place.test")
		output("go", "-C", source, "test", "-c", "-vet=off", "-o", path, "./store/cloud/place")
		return path
	}
	result := regexp.MustCompile(`BenchmarkPlace/(\S+)\s+\d+\s+([\d.]+) ns/op`)
	measure := func(binary string) map[string]float64 {
		out := output(binary, "-test.run=^$", "-test.bench=^BenchmarkPlace$", "-test.benchtime=50ms", "-test.cpu=1")
		byPolicy := map[string]float64{}
		for _, m := range result.FindAllStringSubmatch(out, -1) {
			byPolicy[m[1]], _ = strconv.ParseFloat(m[2], 64)
		}
		if len(byPolicy) == 0 {
			b.Fatalf("no results in:\n%s", out)
		}
		return byPolicy
	}
	before, current, ratios := compile(releasedSource(b, beforeDevices)), compile("../.."), map[string][]float64{}
	for b.Loop() {
		times := measure(current)
		for policy, baseline := range measure(before) {
			ratios[policy] = append(ratios[policy], times[policy]/baseline)
		}
	}
	b.ReportMetric(0, "ns/op")
	for policy, all := range ratios {
		slices.Sort(all)
		b.ReportMetric(all[len(all)/2], policy+"-x-before")
	}
}

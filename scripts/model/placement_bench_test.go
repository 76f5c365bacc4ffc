package model

import (
	"cmp"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
)

// BenchmarkPlacement runs store/cloud/place's BenchmarkPlace of the last release and of this build, in turns. A policy
// that the release lacks is compared with its default. The policy balance has a load report from each node.
func BenchmarkPlacement(b *testing.B) {
	output := func(name string, args ...string) string {
		out, err := exec.Command(name, args...).CombinedOutput()
		if err != nil {
			b.Fatalf("%s: %v\n%s", name, err, out)
		}
		return string(out)
	}
	compile := func(source string) string {
		path := filepath.Join(b.TempDir(), "place.test")
		output("go", "-C", source, "test", "-c", "-vet=off", "-o", path, "./store/...place") // the package has moved
		return path
	}
	result := regexp.MustCompile(`BenchmarkPlace/(\S+)\s+\d+\s+([\d.]+) ns/op`)
	measure := func(binary string) map[string]float64 {
		// The best of several short runs is one that no other process has interrupted.
		out := output(binary, "-test.run=^$", "-test.bench=^BenchmarkPlace$", "-test.benchtime=50x", "-test.count=15",
			"-test.cpu=1")
		byPolicy := map[string]float64{}
		for _, m := range result.FindAllStringSubmatch(out, -1) {
			took, _ := strconv.ParseFloat(m[2], 64)
			byPolicy[m[1]] = min(took, cmp.Or(byPolicy[m[1]], took))
		}
		if len(byPolicy) == 0 {
			b.Fatalf("no results in:\n%s", out)
		}
		return byPolicy
	}
	before, current := compile(releasedSource(b, lastRelease)), compile("../..")
	ratios := map[string][]float64{}
	for b.Loop() {
		baselines := measure(before)
		for policy, took := range measure(current) {
			ratios[policy] = append(ratios[policy], took/cmp.Or(baselines[policy], baselines["spread"]))
		}
	}
	b.ReportMetric(0, "ns/op")
	for policy, all := range ratios {
		slices.Sort(all)
		b.ReportMetric(all[len(all)/2], policy+"-x-release")
	}
}

package model

import (
	"os"
	"testing"
)

// BenchmarkBinarySize compares the binary with that of the last release, built in the same way.
func BenchmarkBinarySize(b *testing.B) {
	mib := func(path string) float64 {
		info, err := os.Stat(path)
		if err != nil {
			b.Fatal(err)
		}
		return float64(info.Size()) / (1 << 20)
	}
	released := mib(releasedBinary(b, releases[len(releases)-1]))
	path, err := testBinary()
	if err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(mib(path), "MiB")
	b.ReportMetric(mib(path)-released, "MiB-more")
	b.ReportMetric(0, "ns/op")
}

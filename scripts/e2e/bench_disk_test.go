package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
)

// BenchmarkGuestDisk has a guest read and write a volume, and a file that its QEMU opens
// by itself, in turns. x-file is the ratio of the medians of their pace: more than 1 is
// faster than the file. x-p99 is that of how long the slowest requests took. The guest is
// on the volume's host, and then on another one.
//
// Each disk has one queue per guest CPU. It has no I/O thread of its own, which made no difference here.
func BenchmarkGuestDisk(b *testing.B) {
	l := newLab(b, "pair")
	h := l.front("first")
	image := h.ok("eucad", "image", "import", "--name", "tiny", l.tiny)
	key, group := h.access(l.dir)
	for _, on := range []struct{ name, node, other string }{{"here", "first", "second"}, {"away", "second", "first"}} {
		h.ok("eucad", "node", "uncordon", on.node)
		h.ok("eucad", "node", "cordon", on.other)
		// Of types whose limits are not what is measured.
		id := h.ec2("run-instances", "--image-id", image, "--instance-type", "c6i.large", "--key-name", "mine",
			"--security-group-ids", group, "--query", "Instances[0].InstanceId")
		volume := h.volume(id, "--size", "1", "--volume-type", "standard")
		h.await("running", id)
		g := h.guest(id, key)
		g.up()
		g.attach(volume, "/dev/sdf")
		g.install("disk")
		file := filepath.Join(l.dir, on.name)
		h.ok("truncate", "-s", "1G", file)
		l.host(on.node).ok("virsh", "attach-disk", id, file, "vdy", "--subdriver", "raw", "--cache", "none", "--io",
			"native", "--serial", "raw")
		b.Run(on.name, func(b *testing.B) { compareDisks(b, g, diskOf(volume), diskOf("raw")) })
		h.terminate(id)
	}
}

func compareDisks(b *testing.B, g guest, disks ...string) {
	do := func(disk, args string) (seconds, p99 float64) {
		out := g.sh("disk " + disk + " " + args)
		if _, err := fmt.Sscan(out, &seconds, &p99); err != nil {
			b.Fatalf("%v: %s", err, out)
		}
		return seconds, p99
	}
	for _, disk := range disks { // all of it is written once
		g.sh("until [ -e " + disk + " ]; do sleep 0.1; done")
		do(disk, "write 1048576 4 128")
	}
	for _, k := range []struct{ name, args string }{
		{"read-4k-1", "read 4096 1 500"}, {"read-4k-32", "read 4096 32 2000"},
		{"write-4k-1", "write 4096 1 500"}, {"write-4k-32", "write 4096 32 2000"},
		{"read-1m", "read 1048576 4 256"}, {"write-1m", "write 1048576 4 256"},
	} {
		b.Run(k.name, func(b *testing.B) {
			var seconds, p99s [2][]float64
			for b.Loop() {
				for i, disk := range disks {
					s, p99 := do(disk, k.args)
					seconds[i], p99s[i] = append(seconds[i], s), append(p99s[i], p99)
				}
			}
			median := func(v []float64) float64 { slices.Sort(v); return v[len(v)/2] }
			b.ReportMetric(median(seconds[0])*1e9, "ns/op")
			b.ReportMetric(median(seconds[1])/median(seconds[0]), "x-file")
			b.ReportMetric(median(p99s[0])/median(p99s[1]), "x-p99")
		})
	}
}

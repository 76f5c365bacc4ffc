package block

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"eucad/net/sockbuf"
	"eucad/scripts/tier"
)

// qemuImg runs QEMU's benchmark of its block layer, which is what guests' disks go
// through, and returns its seconds.
func qemuImg(b *testing.B, args ...string) float64 {
	b.Helper()
	out, err := exec.Command("qemu-img", append([]string{"bench", "-f", "raw"}, args...)...).CombinedOutput()
	m := regexp.MustCompile(`completed in ([0-9.]+) seconds`).FindSubmatch(out)
	if err != nil || m == nil {
		b.Fatalf("qemu-img bench %v: %v\n%s", args, err, out)
	}
	s, _ := strconv.ParseFloat(string(m[1]), 64) // it matches
	return s
}

// BenchmarkDisk has QEMU read and write a volume at our server, the same file at qemu-nbd,
// and the file itself, in turns. x-nbd and x-file are ratios of the medians of their pace:
// more than 1 is faster than those.
func BenchmarkDisk(b *testing.B) {
	if _, err := exec.LookPath("qemu-nbd"); err != nil {
		b.Skip("no qemu-nbd: install qemu-utils to run this")
	}
	const size = 1 << 30
	dir := b.TempDir()
	s := newSite(b, dir, Options{Keys: testKey, Key: make([]byte, 32)})
	defer s.close()
	ctx := b.Context()
	serve := func(id string, encrypted bool) (url string) {
		must(b, s.Make(ctx, Spec{ID: id, Size: size, Encrypted: encrypted}))
		l, err := net.Listen("unix", filepath.Join(dir, id))
		must(b, err)
		b.Cleanup(func() { l.Close() })
		go func() {
			for {
				c, err := l.Accept()
				if err != nil {
					return
				}
				go s.Serve(context.Background(), c, id, "", 0)
			}
		}()
		return "nbd+unix:///" + id + "?socket=" + l.Addr().String()
	}
	ours, sealed := serve("vol-1", false), serve("vol-2", true)
	file, socket := filepath.Join(dir, "plain"), filepath.Join(dir, "theirs")
	must(b, os.WriteFile(file, nil, 0o600))
	must(b, os.Truncate(file, size))
	// As libvirt's guests would have the file.
	nbd := exec.Command("qemu-nbd", "-f", "raw", "--cache=none", "--aio=native", "-t", "-e", "8", "-k", socket, file)
	must(b, nbd.Start())
	defer func() { nbd.Process.Kill(); nbd.Wait() }()
	for _, err := os.Stat(socket); err != nil; _, err = os.Stat(socket) {
		time.Sleep(time.Millisecond)
	}
	theirs := "nbd+unix:///?socket=" + socket
	for _, url := range []string{ours, sealed, theirs} { // all of it is written once
		qemuImg(b, "-w", "-c", "1024", "-s", "1M", "-d", "4", url)
	}
	for _, k := range []struct {
		name string
		args []string
	}{
		{"read-4k-1", []string{"-c", "4000", "-s", "4k", "-S", "1052672", "-d", "1"}}, // all over the disk
		{"read-4k-32", []string{"-c", "16000", "-s", "4k", "-S", "1052672", "-d", "32"}},
		{"write-4k-1", []string{"-w", "-c", "4000", "-s", "4k", "-S", "1052672", "-d", "1"}},
		{"write-4k-32", []string{"-w", "-c", "16000", "-s", "4k", "-S", "1052672", "-d", "32"}},
		{"read-1m", []string{"-c", "1024", "-s", "1M", "-d", "4"}},
		{"write-1m", []string{"-w", "-c", "512", "-s", "1M", "-d", "4"}},
	} {
		b.Run(k.name, func(b *testing.B) {
			var all [4][]float64
			for b.Loop() {
				for i, to := range [][]string{{ours}, {theirs}, {"-t", "none", "-n", file}, {sealed}} {
					all[i] = append(all[i], qemuImg(b, slices.Concat(k.args, to)...))
				}
			}
			median := func(v []float64) float64 { slices.Sort(v); return v[len(v)/2] }
			us := median(all[0])
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(median(all[1])/us, "x-nbd")
			b.ReportMetric(median(all[2])/us, "x-file")
			b.ReportMetric(us/median(all[3]), "x-encrypted")
		})
	}
}

// BenchmarkCeph has QEMU read and write a volume in Ceph, and an RBD image that it opens itself, in turns. x-rbd is the
// ratio of the medians of their speed.
//
// Each request passes through two more processes than QEMU's own, the volume server and its helper. perf record -a
// shows that the server uses about a fifth of the CPU time of parallel reads, so tuning it alone cannot close the gap
// on two cores.
func BenchmarkCeph(b *testing.B) {
	const size = 256 << 20
	tier.Require(b, tier.Ceph)
	startCeph(b)
	dir := b.TempDir()
	s := newSite(b, dir, Options{Ceph: "eucad"})
	defer s.close()
	must(b, s.Make(b.Context(), Spec{ID: "vol-1", Size: size}))
	held, err := s.open("vol-1", "", 0) // as a guest does: otherwise each run would open and close the volume
	must(b, err)
	defer held.conn.Close()
	l, err := net.Listen("unix", filepath.Join(dir, "socket"))
	must(b, err)
	defer l.Close()
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			sockbuf.Grow(c, adviceMost) // as a node does for its guests
			go s.Serve(context.Background(), c, "vol-1", "", 0)
		}
	}()
	_, err = s.ceph.run("rbd", "create", "--size", kib(size), "eucad/plain")
	must(b, err)
	disks := [][]string{{"nbd+unix:///vol-1?socket=" + l.Addr().String()}, {"-t", "none", "rbd:eucad/plain:id=eucad"}}
	for _, disk := range disks {
		qemuImg(b, slices.Concat([]string{"-w", "-c", "256", "-s", "1M", "-d", "4"}, disk)...)
	}
	for _, k := range []struct {
		name string
		args []string
	}{
		{"read-4k-1", []string{"-c", "1000", "-s", "4k", "-S", "1052672", "-d", "1"}},
		{"read-4k-32", []string{"-c", "4000", "-s", "4k", "-S", "1052672", "-d", "32"}},
		{"write-4k-1", []string{"-w", "-c", "300", "-s", "4k", "-S", "1052672", "-d", "1"}},
		{"write-4k-32", []string{"-w", "-c", "2000", "-s", "4k", "-S", "1052672", "-d", "32"}},
		{"read-1m", []string{"-c", "256", "-s", "1M", "-d", "4"}},
		{"write-1m", []string{"-w", "-c", "128", "-s", "1M", "-d", "4"}},
	} {
		b.Run(k.name, func(b *testing.B) {
			var all [2][]float64
			for b.Loop() {
				for i, disk := range disks {
					all[i] = append(all[i], qemuImg(b, slices.Concat(k.args, disk)...))
				}
			}
			median := func(v []float64) float64 { slices.Sort(v); return v[len(v)/2] }
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(median(all[1])/median(all[0]), "x-rbd")
		})
	}
}

// BenchmarkSnapshot makes snapshots of a volume of 10 GiB that has changed in 100 MiB since
// the last, and volumes of them. pause-ms is the longest that a write took at their instants,
// copy-pause-ms while they were copied, and x-small how long it takes until a volume is read beside one of 64 MiB.
func BenchmarkSnapshot(b *testing.B) {
	s := newSite(b, b.TempDir(), Options{})
	defer s.close()
	ctx := b.Context()
	must(b, s.Make(ctx, Spec{ID: "vol-1", Size: 10 << 30}))
	c, err := s.open("vol-1", "", 0)
	must(b, err)
	write := uint32(0)
	fillAll := func(from, to int64) {
		for at := from; at < to; at += BlockSize {
			write++
			must(b, c.write(fill(BlockSize/sector, write), at))
		}
	}
	copied := func(volume, id string) (err error) {
		for done, total := int64(0), int64(1); err == nil && done < total; time.Sleep(time.Millisecond) {
			done, total, err = s.Progress(ctx, volume, id)
		}
		return err
	}
	snapshot := func(id string) (frozen, whole time.Duration, pause [2]time.Duration) {
		var phase atomic.Int32 // 1: it is being copied
		begin := time.Now()
		over := make(chan error)
		go func() {
			err := s.Freeze(ctx, map[string]string{"vol-1": id})
			frozen = time.Since(begin)
			phase.Store(1)
			over <- errors.Join(err, copied("vol-1", id))
		}()
		for n := int64(0); ; n++ {
			select {
			case err := <-over:
				must(b, err)
				return frozen, time.Since(begin), pause
			default:
			}
			at, in := time.Now(), phase.Load()
			must(b, c.write(fill(1, write), 5<<30+n%1000*sector))
			pause[in] = max(pause[in], time.Since(at))
			time.Sleep(100 * time.Microsecond)
		}
	}
	firstRead := func(of string, size int64) float64 {
		begin := time.Now()
		must(b, s.Make(ctx, Spec{ID: "vol-of-" + of, Size: size, Snapshot: of}))
		o, err := s.open("vol-of-"+of, "", 0)
		must(b, err)
		defer o.conn.Close()
		must(b, o.read(make([]byte, sector), 32<<20))
		return time.Since(begin).Seconds() * 1000
	}
	must(b, s.Make(ctx, Spec{ID: "vol-2", Size: 64 << 20}))
	little, err := s.open("vol-2", "", 0)
	must(b, err)
	for at := int64(0); at < 64<<20; at += BlockSize {
		must(b, little.write(fill(BlockSize/sector, 1), at))
	}
	fillAll(0, 1<<30)
	_, first, _ := snapshot("snap-0")
	var instants, wholes, pauses, later, volumes, small []float64
	for n := 1; b.Loop(); n++ {
		fillAll(int64(n%10)*100<<20, int64(n%10+1)*100<<20)
		id := fmt.Sprint("snap-", n)
		frozen, whole, pause := snapshot(id)
		must(b, s.Freeze(ctx, map[string]string{"vol-2": "small-" + id}))
		must(b, copied("vol-2", "small-"+id))
		volumes, small = append(volumes, firstRead(id, 10<<30)), append(small, firstRead("small-"+id, 64<<20))
		instants, wholes = append(instants, frozen.Seconds()*1000), append(wholes, whole.Seconds()*1000)
		pauses, later = append(pauses, pause[0].Seconds()*1000), append(later, pause[1].Seconds()*1000)
	}
	median := func(v []float64) float64 { slices.Sort(v); return v[len(v)/2] }
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(instants), "answered-ms")
	b.ReportMetric(median(wholes), "complete-ms")
	b.ReportMetric(first.Seconds()*1000, "first-of-1GiB-ms")
	b.ReportMetric(slices.Max(pauses), "pause-ms")
	b.ReportMetric(slices.Max(later), "copy-pause-ms")
	b.ReportMetric(median(volumes), "volume-read-ms")
	b.ReportMetric(median(volumes)/median(small), "x-small")
}

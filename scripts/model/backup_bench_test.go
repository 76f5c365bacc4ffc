package model

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/scripts/tier"
)

// BenchmarkBackup measures eucad backup --all of a running cloud with blobs of 512 KiB:
//
//   - x-copy: the speed of a first backup over that of cp and sync of the same files;
//   - x-first: the time of a second backup, after 1 % has changed, over that of the first;
//   - x-memory: the peak memory of a first backup over that with a quarter of the data.
func BenchmarkBackup(b *testing.B) {
	blobs := 400
	if tier.Full() {
		blobs = 8000
	}
	c := newCloud(b)
	c.start(c.front)
	a := c.account("admin")
	a.call("s3", "PUT", "/bucket", nil)
	put := func(from, to, step int) {
		var g errgroup.Group
		g.SetLimit(8)
		for n := from; n < to; n += step {
			g.Go(func() error {
				_, err := a.rest("s3", "PUT", fmt.Sprint("/bucket/", n), randomBytes(rand.Uint64(), blockSize))
				return err
			})
		}
		c.must(g.Wait())
	}
	target := c.path("target")
	backUp := func() (time.Duration, int64) {
		return c.measure(c.binary, "--dir", c.front.dir, "backup", "--all", "--to", target)
	}
	put(0, blobs/4, 1)
	_, quarterMemory := backUp()
	put(blobs/4, blobs, 1)

	var copying, first, second time.Duration
	var memory int64
	for b.Loop() {
		c.must(os.RemoveAll(target))
		took, _ := c.measure("sh", "-c", `cp -r --reflink=never "$0" "$1" && sync -f "$1"`, c.path("front/objects"), target)
		copying += took
		c.must(os.RemoveAll(target))
		took, peak := backUp()
		first, memory = first+took, max(memory, peak)
		put(0, blobs, 100)
		took, _ = backUp()
		second += took
	}
	b.ReportMetric(0, "ns/op")
	mib := float64(b.N*blobs*blockSize) / (1 << 20)
	b.ReportMetric(mib/first.Seconds(), "MiB/s")
	b.ReportMetric(mib/copying.Seconds(), "copy-MiB/s")
	b.ReportMetric(second.Seconds()*1000/float64(b.N), "second-ms")
	b.ReportMetric(float64(memory)/1024, "MiB")
	b.ReportMetric(copying.Seconds()/first.Seconds(), "x-copy")
	b.ReportMetric(second.Seconds()/first.Seconds(), "x-first")
	b.ReportMetric(float64(memory)/float64(quarterMemory), "x-memory")
}

// measure runs a command on a file system without dirty pages, and returns its time and its
// peak resident memory in KiB. wait4 would report this process's peak, which the child inherits.
func (c *cloud) measure(name string, args ...string) (took time.Duration, peak int64) {
	c.t.Helper()
	c.must(exec.Command("sync", "-f", c.dir).Run())
	var out strings.Builder
	cmd := exec.Command(name, args...)
	cmd.Stdout, cmd.Stderr = &out, &out
	begun := time.Now()
	c.must(cmd.Start())
	exited := make(chan error)
	go func() { exited <- cmd.Wait() }()
	for tick := time.Tick(20 * time.Millisecond); ; {
		select {
		case err := <-exited:
			if err != nil {
				c.t.Fatalf("%s: %v\n%s", cmd, err, &out)
			}
			return time.Since(begun), peak
		case <-tick:
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid)) // it may have exited
			if _, rest, ok := strings.Cut(string(status), "VmHWM:"); ok {
				fmt.Sscan(rest, &peak)
			}
		}
	}
}

package model

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"eucad/store/sql/postgres/pgtest"
)

// BenchmarkLogLaunches compares the CPU time of a launch with that in a simulator without the continuous log.
func BenchmarkLogLaunches(b *testing.B) {
	compareLaunches(b, [2]*simulator{newSimulator(b, "", "--backup-every", "0"), newSimulator(b, "")}, nil)
}

// BenchmarkLogLaunchesInPostgres adds the CPU time of the database server.
func BenchmarkLogLaunchesInPostgres(b *testing.B) {
	both := [2]*simulator{newSimulator(b, "", "--database", pgtest.URL(b), "--backup-every", "0"),
		newSimulator(b, "", "--database", pgtest.URL(b))}
	compareLaunches(b, both, func() (total time.Duration) {
		names, _ := filepath.Glob("/proc/[0-9]*/comm")
		for _, name := range names {
			if comm, _ := os.ReadFile(name); string(comm) == "postgres\n" {
				var ran time.Duration
				stat, _ := os.ReadFile(filepath.Join(filepath.Dir(name), "schedstat"))
				fmt.Sscan(string(stat), &ran)
				total += ran
			}
		}
		return total
	})
}

func compareLaunches(b *testing.B, both [2]*simulator, server func() time.Duration) {
	spent := func(s *simulator) time.Duration {
		if server == nil {
			return s.cpuTime()
		}
		return s.cpuTime() + server()
	}
	for _, clients := range []struct {
		name            string
		count, launches int
	}{{"1-client", 1, 15}, {"8-clients", launchClients, 40}} {
		b.Run(clients.name, func(b *testing.B) {
			alternateAs(b, "µs-cpu/launch", "x-unlogged", func(side int) float64 {
				s := both[side]
				s.t = b
				before := spent(s)
				s.launchBy(clients.count, 10*clients.launches, 1)
				time.Sleep(1100 * time.Millisecond) // for the piece that has the last launches
				return float64((spent(s) - before).Microseconds()) / float64(10*clients.launches)
			})
		})
	}
}

// BenchmarkLitestream compares the bytes that the log ships for 2,000 launches with those that Litestream ships of the
// same store at the same time.
func BenchmarkLitestream(b *testing.B) {
	litestream, err := filepath.Abs("../../build/litestream/bin/litestream")
	if _, missing := os.Stat(litestream); errors.Join(err, missing) != nil {
		b.Skip("Litestream is not installed; scripts/bench installs it with micromamba")
	}
	s := newSimulator(b, "")
	peer := exec.Command(litestream, "replicate", s.path("front/eucad.db"), "file://"+s.path("replica"))
	peer.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	s.must(peer.Start())
	defer peer.Wait()
	defer peer.Process.Kill()
	// Litestream deletes its first files once it has compacted them, so each file counts when it is seen.
	sizes := map[string]int64{}
	shipped := func() (own, peers float64) {
		time.Sleep(2 * time.Second)
		filepath.WalkDir(s.dir, func(name string, d fs.DirEntry, _ error) error {
			if info, err := os.Stat(name); err == nil {
				sizes[name] = info.Size()
			}
			return nil
		})
		for name, size := range sizes {
			if strings.HasPrefix(name, s.path("replica/ltx/0")) && strings.HasSuffix(name, ".ltx") {
				peers += float64(size)
			} else if strings.HasPrefix(name, s.path("front/backups/log")) && strings.HasSuffix(name, ".log") {
				own += float64(2 * size) // a target gets the parts, and then the whole file
			}
		}
		return own, peers
	}
	ownBefore, peersBefore := shipped()
	var own, peers float64
	for b.Loop() {
		for range 10 {
			s.launch(200, 1)
			own, peers = shipped()
		}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric((own-ownBefore)/float64(s.launched), "B/launch")
	b.ReportMetric((own-ownBefore)/(peers-peersBefore), "x-litestream")
}

// BenchmarkIdleLog extrapolates from three idle minutes of ten node processes, each with a guest.
func BenchmarkIdleLog(b *testing.B) {
	const nodes, idle = 10, 3 * time.Minute
	c := newCloud(b).boot()
	image, _ := c.importImage("image", patternDisk(seedImage))
	for n := 1; n < nodes; n++ {
		c.addNode(n)
	}
	for range nodes {
		c.admin.launch(image)
	}
	size := func() (total int64) {
		c.awaitLog()
		for _, name := range c.files("front/backups/log/*/*.log") {
			info, err := os.Stat(name)
			c.must(err)
			total += info.Size()
		}
		return total
	}
	time.Sleep(10 * time.Second)
	before := size()
	for b.Loop() {
		time.Sleep(idle)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(size()-before)/float64(b.N)*float64(24*time.Hour/idle)/(1<<20), "MiB/day")
}

package block

import (
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// TestCephAssumptions covers what the pool expects of Ceph's commands.
func TestCephAssumptions(t *testing.T) {
	tier.Require(t, tier.Ceph)
	startCeph(t)
	ids := map[string]bool{}
	for _, tt := range []struct {
		name string
		run  func(*testing.T, *site)
	}{
		{"large", testLargeImage}, {"interrupted", testInterruptedRemoval}, {"snapshots", testRBDSnapshots},
		{"replication", testReplication}, {"restriction", testCephRestriction},
	} {
		t.Run(tt.name, func(t *testing.T) {
			run(t, "rbd", "namespace", "create", "eucad/"+tt.name)
			s := newSite(t, t.TempDir(), Options{Ceph: "eucad/" + tt.name})
			defer s.close()
			tt.run(t, s)
			l, err := s.List(t.Context())
			if err != nil || l.ID == "" || ids[l.ID] || len(l.Volumes)+len(l.Others) > 0 {
				t.Errorf("the listing is %+v, %v; want an ID of its own and no volumes", l, err)
			}
			ids[l.ID] = true
		})
	}
}

// testLargeImage finishes an interrupted creation, which searches the image for data.
func testLargeImage(t *testing.T, s *site) {
	const size = 65536 << 30 // the largest volume
	run(t, "rbd", "create", "--size", kib(dataAt+size), s.ceph.path("vol-1"))
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: size}))
	c, err := s.open("vol-1", "", 0)
	must(t, err)
	must(t, c.write(fill(1, 7), size-sector))
	reads(t, c, size-sector, 7)
	if used, err := s.ceph.hasData("vol-1"); err != nil || !used {
		t.Errorf("the last sector is not found: %v", err)
	}
	must(t, errors.Join(s.Fence(t.Context(), "vol-1", "", 1), s.Delete(t.Context(), "vol-1")))
}

func testInterruptedRemoval(t *testing.T, s *site) {
	image := s.ceph.path("vol-1")
	// Without an object map, the removal visits every object, which leaves time to interrupt it.
	run(t, "rbd", "create", "--size", "40G", "--image-feature", "layering", image)
	rm := exec.CommandContext(t.Context(), "rbd", "rm", "--rbd-concurrent-management-ops", "1", image)
	progress, err := rm.StderrPipe()
	must(t, errors.Join(err, rm.Start()))
	_, err = progress.Read(make([]byte, 1))
	must(t, errors.Join(err, rm.Process.Kill()))
	rm.Wait()

	if i, err := s.Describe(t.Context(), "vol-1"); err != nil || i.Damaged == "" || i.Unreadable {
		t.Errorf("Describe = %+v, %v; want a damaged volume that needs no base", i, err)
	}
	s.take("vol-1")
	must(t, s.Fence(t.Context(), "vol-1", "", 1))
	// Ceph refuses until the watch of the killed process has expired.
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(3 * time.Second) {
		if err = s.Delete(t.Context(), "vol-1"); err == nil || time.Now().After(end) {
			break
		}
	}
	must(t, err)
	if left := run(t, "rbd", "trash", "ls", "--all", s.opt.Ceph); left != "" {
		t.Errorf("the trash has %s", left)
	}
}

func testRBDSnapshots(t *testing.T, s *site) {
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: BlockSize}))
	run(t, "rbd", "snap", "create", s.ceph.path("vol-1@nightly"))
	must(t, s.Delete(t.Context(), "vol-1"))
	id, _, _ := strings.Cut(run(t, "rbd", "trash", "ls", s.opt.Ceph), " ")
	image := []string{"--pool", "eucad", "--namespace", "snapshots", "--image-id", id}
	if kept := run(t, "rbd", append([]string{"snap", "ls"}, image...)...); !strings.Contains(kept, "nightly") {
		t.Errorf("the site's snapshot is gone: %s", kept)
	}
	// As docs/install/storage.md says.
	run(t, "rbd", append([]string{"snap", "purge"}, image...)...)
	run(t, "rbd", "trash", "rm", s.ceph.path(id))
}

func testReplication(t *testing.T, s *site) {
	if r, err := CephReplication(t.Context(), s.opt.Ceph); err != nil || r.Size != 1 || r.Monitors != 1 {
		t.Errorf("CephReplication(%s) = %+v, %v", s.opt.Ceph, r, err)
	}
	tier.Wait(t, time.Minute, "Ceph reports the pool's space", func() error {
		used, total, err := s.Space(t.Context())
		if err == nil && (used < 0 || total <= used) {
			t.Errorf("Space = %d of %d bytes", used, total)
		}
		return err
	})
}

// BenchmarkCephCreate compares the creation of an empty volume of 16 TiB with that of one of 16 GiB.
func BenchmarkCephCreate(b *testing.B) {
	tier.Require(b, tier.Ceph)
	startCeph(b)
	s := newSite(b, b.TempDir(), Options{Ceph: "eucad"})
	defer s.close()
	count := 0
	create := func(size int64) float64 {
		count++
		begun := time.Now()
		must(b, s.Make(b.Context(), Spec{ID: fmt.Sprint("vol-", count), Size: size}))
		return time.Since(begun).Seconds()
	}
	create(BlockSize) // the first one also looks for an old index
	var small, large float64
	for b.Loop() {
		small += create(16 << 30)
		large += create(16 << 40)
	}
	b.ReportMetric(large/float64(b.N), "s/16TiB")
	b.ReportMetric(large/small, "x-16GiB")
}

package object

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"pgregory.net/rapid"

	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
)

// opener returns what opens one store again and again, on the engine that the environment selects.
func opener(t testing.TB, dir string) func() *Store {
	var db *postgres.Database
	if pgtest.Selected() {
		db = pgtest.Database(t)
	}
	return func() *Store {
		t.Helper()
		var o Options
		if db != nil {
			o.Term = pgtest.Term(t, db)
		}
		s, err := Open(dir, o)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
}

// TestDisks compares disks that are begun, written and deleted at random with what they
// should have, and looks whether the space of what is gone is given back.
func TestDisks(t *testing.T) {
	t.Parallel()
	const blocks = 2*chunkBlocks + 3
	rapid.Check(t, func(r *rapid.T) {
		s := opener(t, t.TempDir())()
		d, ctx := s.Disks(), context.Background()
		type model struct {
			has   map[int64]byte
			whole bool
		}
		all := map[string]*model{}
		names := rapid.SampledFrom([]string{"snap-1", "snap-2", "snap-3"})
		must := func(err error) {
			if err != nil {
				r.Fatal(err)
			}
		}
		for range rapid.IntRange(1, 40).Draw(r, "steps") {
			name, other := names.Draw(r, "name"), names.Draw(r, "other")
			m := all[name]
			switch what := rapid.IntRange(0, 4).Draw(r, "what"); {
			case m == nil:
				parent := all[other]
				based, err := d.Begin(ctx, name, other, blocks*DiskBlock)
				must(err)
				if based != (parent != nil && parent.whole) {
					r.Fatalf("Begin(%s, %s) = %v", name, other, based)
				}
				all[name] = &model{has: map[int64]byte{}}
				if based {
					for n, b := range parent.has {
						all[name].has[n] = b
					}
				}
			case what == 0:
				must(d.Delete(ctx, name))
				delete(all, name)
			case m.whole:
			case what == 1:
				must(d.End(ctx, name))
				m.whole = true
			default:
				n := rapid.SampledFrom([]int64{0, 1, chunkBlocks - 1, chunkBlocks, blocks - 1}).Draw(r, "block")
				b := byte(rapid.IntRange(0, 2).Draw(r, "content"))
				if b == 0 {
					must(d.WriteBlock(ctx, name, n, nil))
					delete(m.has, n)
					continue
				}
				must(d.WriteBlock(ctx, name, n, bytes.Repeat([]byte{b}, DiskBlock)))
				m.has[n] = b
			}
		}
		for name, m := range all {
			if !m.whole {
				if _, _, err := d.Blocks(ctx, name); !Lost(err) {
					r.Errorf("the blocks of %s are listed before it is complete: %v", name, err)
				}
				must(d.End(ctx, name))
			}
			size, has, err := d.Blocks(ctx, name)
			must(err)
			if size != blocks*DiskBlock {
				r.Errorf("%s has %d bytes", name, size)
			}
			for n := range int64(blocks) {
				if is := has[n/8]&(1<<(n%8)) != 0; is != (m.has[n] != 0) {
					r.Errorf("%s has block %d: %v", name, n, is)
				}
			}
			for _, n := range []int64{0, 1, 2, chunkBlocks} {
				b, err := d.ReadBlock(ctx, name, n)
				must(err)
				if !bytes.Equal(b, bytes.Repeat([]byte{m.has[n]}, DiskBlock)) {
					r.Errorf("%s block %d is other than it was written", name, n)
				}
			}
			must(d.Delete(ctx, name))
		}
		for _, table := range []string{"disk", "extent", "chunk", "block", "blob"} {
			c := <-s.read
			var left int
			must(c.Row(`SELECT COUNT(*) FROM ` + table).Scan(&left))
			s.read <- c
			if left > 0 {
				r.Errorf("%d rows of %s are left of deleted disks", left, table)
			}
		}
		must(s.Close())
	})
}

// TestDamagedBlock has a block damaged that is found when it is read. Another disk that has the
// same then has it whole.
func TestDamagedBlock(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := opener(t, dir)()
	defer s.Close()
	d, ctx := s.Disks(), t.Context()
	b := bytes.Repeat([]byte{1}, DiskBlock)
	write := func(name string) {
		t.Helper()
		if _, err := d.Begin(ctx, name, "", DiskBlock); err != nil {
			t.Fatal(err)
		}
		if err := d.WriteBlock(ctx, name, 0, b); err != nil {
			t.Fatal(err)
		}
	}
	write("snap-1")
	all, err := filepath.Glob(filepath.Join(dir, "blobs/*/*"))
	if err != nil || len(all) != 1 {
		t.Fatal(all, err)
	}
	if err := os.WriteFile(all[0], make([]byte, DiskBlock), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := d.ReadBlock(ctx, "snap-1", 0); !errors.Is(err, errDamaged) {
		t.Errorf("a damaged block is read: %v", err)
	}
	write("snap-2")
	if got, err := d.ReadBlock(ctx, "snap-2", 0); err != nil || !bytes.Equal(got, b) {
		t.Errorf("what was written after that is read: %v", err)
	}
}

package storage

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"testing"

	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
	"eucad/store/module/ec2"
	"eucad/store/object"
	"eucad/store/storetest"
)

// A site is a real store, object store and audit trail, without volume servers.
type site struct {
	object.Disks
	t      *testing.T
	db     *store.DB
	trail  *audit.Trail
	keeper *Keeper
	copies int // that succeed before the disk is full; -1: all
}

var errFull = cloud.Faultf("ServiceUnavailable", "The disk is full.")

func newSite(t *testing.T) *site {
	dir := t.TempDir()
	s := &site{t: t, trail: audit.Open(filepath.Join(dir, "audit"), "test-1", nil), copies: -1}
	var err error
	s.db, err = storetest.Open(t, filepath.Join(dir, "db"))
	s.must(err)
	t.Cleanup(func() { s.db.Close() })
	objects, err := object.Open(filepath.Join(dir, "objects"), object.Options{})
	s.must(err)
	t.Cleanup(func() { objects.Close() })
	s.Disks = objects.Disks()
	s.keeper = New(s.db, Options{Contents: s, Zones: func() []string { return nil },
		Server: func(context.Context, string) (volume.Server, error) { return server{}, nil }})
	return s
}

// Copy implements Contents for snapshots that are not encrypted.
func (s *site) Copy(ctx context.Context, from, to string, _ []byte, _ func(done, total int64)) error {
	if s.copies == 0 {
		return errFull
	}
	s.copies--
	err := s.Disks.Copy(ctx, from, to)
	if object.Lost(err) {
		return ErrNoContent
	}
	return err
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) write(f func(context.Context, store.Tx) error) {
	s.t.Helper()
	s.must(s.db.Write(s.t.Context(), func(tx store.Tx) error { return f(s.t.Context(), tx) }))
}

// settle lets the keeper do all that it can.
func (s *site) settle() {
	s.t.Helper()
	for range 3 {
		s.must(s.keeper.look(s.t.Context()))
		s.keeper.running.Wait()
	}
}

func blockOf(name string) []byte {
	return bytes.Repeat([]byte(name), object.DiskBlock)[:object.DiskBlock]
}

// addDisk stores a disk whose first block repeats its name.
func (s *site) addDisk(name string, gib int64) {
	s.t.Helper()
	ctx := s.t.Context()
	_, err := s.Begin(ctx, name, "", gib<<30)
	s.must(errors.Join(err, s.WriteBlock(ctx, name, 0, blockOf(name)), s.End(ctx, name)))
}

func (s *site) wantDisks(want ...string) {
	s.t.Helper()
	all, err := s.List(s.t.Context())
	s.must(err)
	if got := slices.Sorted(maps.Keys(all)); !slices.Equal(got, want) {
		s.t.Errorf("disks = %v, want %v", got, want)
	}
}

func (s *site) wantCopy(id, of string) {
	s.t.Helper()
	if b, err := s.ReadBlock(s.t.Context(), id, 0); err != nil || !bytes.Equal(b, blockOf(of)) {
		s.t.Errorf("%s begins with %.20q, want the bytes of %s: %v", id, b, of, err)
	}
}

func (s *site) snapshot(id string) (snap cloud.Snapshot) {
	s.t.Helper()
	s.must(s.db.Read(s.t.Context(), func(rx store.Rx) (err error) {
		snap, _, err = ec2.Snapshots.Find(s.t.Context(), rx, id)
		return err
	}))
	return snap
}

// The repair survives an interruption, and nothing is collected before it has ended.
func TestRepairComesBeforeCollection(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for name, gib := range map[string]int64{"snap-source": 1, "snap-leaked": 1, "snap-unknown": 1, "snap-maybe": 2} {
		s.addDisk(name, gib)
	}
	for _, e := range []audit.Event{copied("snap-source", "snap-a"), copied("snap-a", "snap-b"),
		call("DeleteSnapshot", "snap-source"), call("DeleteSnapshot", "snap-leaked"), call("DeleteSnapshot", "snap-maybe")} {
		s.trail.Add(e)
	}
	pending := emptyRow("snap-c", 1, "")
	pending.State, pending.CopyOf = cloud.SnapshotPending, "snap-b"
	s.write(func(ctx context.Context, tx store.Tx) (err error) {
		for _, row := range []cloud.Snapshot{emptyRow("snap-a", 1, ""), emptyRow("snap-b", 1, ""),
			emptyRow("snap-lost", 2, ""), pending} {
			err = errors.Join(err, ec2.Snapshots.Put(ctx, tx, row))
		}
		return errors.Join(err, ec2.DiscardSnapshot(ctx, tx, "snap-source"), tx.PutSetting(ctx, "repair-copies", "due"))
	})
	repair := Repair{DB: s.db, Contents: s, Disks: s.Disks, Trail: s.trail}

	s.copies = 1
	if err := repair.Run(t.Context()); !errors.Is(err, errFull) {
		t.Fatalf("repair on a full disk: %v", err)
	}
	s.copies = -1
	s.settle()
	s.wantDisks("snap-a", "snap-leaked", "snap-maybe", "snap-source", "snap-unknown")

	s.must(repair.Run(t.Context()))
	s.settle()
	s.wantDisks("snap-a", "snap-b", "snap-c", "snap-maybe", "snap-unknown")
	for _, id := range []string{"snap-a", "snap-b", "snap-c"} {
		s.wantCopy(id, "snap-source")
	}
	if got := s.snapshot("snap-lost"); got.State != cloud.SnapshotError {
		t.Errorf("a copy without a source is %s", got.State)
	}
}

// A deleted snapshot's blocks stay while a pending copy or a volume names them, or a zone's head
// cannot be asked. A temporary error does not fail a copy.
func TestCollectionWaitsForUsers(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.addDisk("snap-source", 1)
	pending := emptyRow("snap-copy", 1, "")
	pending.State, pending.CopyOf = cloud.SnapshotPending, "snap-source"
	s.write(func(ctx context.Context, tx store.Tx) error {
		return errors.Join(ec2.Snapshots.Put(ctx, tx, pending), ec2.DiscardSnapshot(ctx, tx, "snap-source"))
	})
	s.copies = 0
	s.settle()
	s.wantDisks("snap-source")

	v := cloud.Volume{ID: "vol-1", AccountID: "a", State: cloud.VolumeAvailable, SizeGiB: 1, Pool: cloud.PoolNetwork,
		SnapshotID: "snap-source"}
	s.write(func(ctx context.Context, tx store.Tx) error { return ec2.Volumes.Put(ctx, tx, v) })
	s.copies = -1
	s.settle()
	s.wantDisks("snap-copy", "snap-source")

	s.write(func(ctx context.Context, tx store.Tx) error { return ec2.Volumes.Delete(ctx, tx, v) })
	unavailable := errors.New("its head does not answer")
	s.keeper.opt.Zones = func() []string { return []string{"az1"} }
	s.keeper.opt.Server = func(context.Context, string) (volume.Server, error) { return nil, unavailable }
	s.settle()
	s.wantDisks("snap-copy", "snap-source")

	unavailable = ErrNoHead
	s.settle()
	s.wantDisks("snap-copy")
	s.wantCopy("snap-copy", "snap-source")
}

package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"

	"filippo.io/age"

	"eucad/store"
	"eucad/store/base/marker"
	"eucad/store/module/deletion"
	"eucad/store/module/ec2"
	"eucad/store/schema"
	"eucad/store/sql/sqlite"
)

// These end the names of the directories in which a restore prepares other records than the backup's.
const (
	ownDir     = "own"     // a copy of the cloud's store
	loggedDir  = "logged"  // the log's end
	rewoundDir = "rewound" // the moment of a rewind
)

// ErrNothingLost refuses a restore that would change nothing.
var ErrNothingLost = errors.New("the store is intact and current, and this backup has no data that the cloud has " +
	"lost, so nothing was changed.\n" +
	"To get back something that was deleted, name it: see --volume, --bucket and the other items in eucad restore " +
	"--help.\n" +
	"To undo wrong changes of the records, add --rewind.\n" +
	"If volumes are lost, start eucad once so that it finds which, and restore a full backup")

// A state is where a store stands in the cloud's history.
type state struct{ epoch, rev int64 }

// stateOf takes a store whose position is unreadable for a late one, because a store is rarely older than its backup.
func stateOf(file string) state {
	s := state{math.MaxInt64, math.MaxInt64}
	if epoch, err := store.ReadEpoch(file); err == nil {
		s.epoch = epoch
	}
	_ = store.ReadFile(file, func(c *sqlite.Conn) error {
		return c.Row(`SELECT COALESCE(MAX(rev), 0) FROM change`).Scan(&s.rev)
	})
	return s
}

func (s state) before(other state) bool {
	return cmp.Or(cmp.Compare(s.epoch, other.epoch), cmp.Compare(s.rev, other.rev)) < 0
}

// chooseRecords leaves in tmp the store that the cloud is to get, and the newest index of the backup and the log.
// The backup's own go to o.saved.
func (out *Restored) chooseRecords(
	ctx context.Context, dir, tmp string, key *age.X25519Identity, l *listing, o *RestoreOptions,
) error {
	o.saved = tmp + "-" + savedDir
	log, err := findLog(ctx, dir, tmp, key, l.position, o)
	if err != nil {
		return fmt.Errorf("read the continuous log: %w", err)
	}
	end, err := log.replayToEnd(ctx, tmp+"-"+loggedDir)
	if err != nil {
		return fmt.Errorf("read the continuous log: %w", err)
	}
	known := stateOf(records(tmp).Store)
	if end != nil {
		known = stateOf(records(end.dir).Store)
	}
	own, intact, err := out.ownStore(ctx, tmp, o)
	if err != nil {
		return err
	}
	if own != "" && stateOf(own).before(known) {
		own, intact = "", false
	}

	chosen := "" // a store other than the backup's
	switch r := &o.records; {
	case !o.Rewind && intact:
		r.Records, chosen = store.CurrentRecords, own
	case !o.Rewind && end != nil:
		if out.Log, chosen = end, records(end.dir).Store; end.Store.Short == nil {
			r.Records = store.LoggedRecords
		}
		r.Newest, r.Last = store.ReplacedFile(own), own != ""
	case own == "" && end == nil:
		r.Newest = store.ReplacedFile(setAside(tmp, o.others, known))
	case intact || end == nil:
		r.Newest, r.Last = store.ReplacedFile(own), own != ""
	default:
		r.Newest, r.Last = store.ReplacedFile(records(end.dir).Store), end.Store.Short == nil
	}
	if !o.RewindTo.IsZero() {
		if out.Log, err = log.replayTo(ctx, tmp+"-"+rewoundDir, o.RewindTo); err != nil {
			return err
		}
		chosen = records(out.Log.dir).Store
	}
	if out.Log != nil {
		o.records.AsOf = out.Log.Store.Time
	}
	if out.Records = o.records.Records; end != nil {
		l.images, out.LoggedIndex = end.images, end.Index
	}
	o.newestIndex = max(l.position.Index, out.LoggedIndex.Position)
	if err := stageRecords(tmp, o.saved, chosen, end); err != nil {
		return err
	}
	if chosen != "" {
		o.records.Saved = store.ReplacedFile(records(o.saved).Store)
	}
	switch err := sound(ctx, records(tmp).Store); {
	case err != nil && out.Log != nil:
		return fmt.Errorf("the logged records are unusable: %w; choose an earlier moment with --rewind", err)
	case err != nil:
		return fmt.Errorf("read the backup: %w", err)
	}
	return nil
}

// ownStoreDir is o.current, unless the cloud leaves its former database for an empty one.
func (o *RestoreOptions) ownStoreDir(tmp string) string {
	return cmp.Or(firstWith(StoreFile, o.current, tmp+"-"+formerDir), o.current)
}

// ownStore returns the file with the live cloud's store, or "". If it is intact, that is a migrated copy.
func (out *Restored) ownStore(ctx context.Context, tmp string, o *RestoreOptions) (file string, intact bool, _ error) {
	file = records(o.ownStoreDir(tmp)).Store
	if !there(file) || deletion.IsRehearsal(file) {
		return "", false, nil
	}
	o.Progress.start("checking the current store", 0)
	work := tmp + "-" + ownDir
	if err := cmp.Or(os.MkdirAll(work, 0o700), copyInto(work, records(tmp).Store+store.KeySuffix)); err != nil {
		return "", false, err
	}
	copied := records(work).Store
	err := store.ReadFile(file, func(c *sqlite.Conn) error {
		var pages string // the copy would hide a damaged index
		if err := c.Row(`PRAGMA integrity_check(1)`).Scan(&pages); err != nil || pages != "ok" {
			return cmp.Or(err, errors.New(pages))
		}
		return c.CopyTo(copied)
	})
	if err == nil {
		err = whole(ctx, copied)
	}
	switch {
	case err == nil:
		return copied, true, nil
	case IsDiskFull(explainFullRestore(err, work)) || ctx.Err() != nil: // that says nothing about the store
		return "", false, err
	case out.OtherCloud:
		return "", false, nil
	}
	out.Damage = err
	return file, false, nil
}

// setAside returns the newest of some stores that has the key of the backup in tmp and follows it, or "". The restore
// of another cloud's backup leaves such a store behind.
func setAside(tmp string, stores []string, backup state) string {
	for _, name := range stores {
		other, err := isOtherCloud(filepath.Dir(name), tmp)
		if err == nil && !other && !deletion.IsRehearsal(name) && !stateOf(name).before(backup) {
			return name
		}
	}
	return ""
}

// whole is sound, but also refuses damage with which a cloud can run, and a store that is still empty.
func whole(ctx context.Context, name string) error {
	if accounts, err := store.ReadReplacedRows(store.Accounts, store.ReplacedFile(name)); len(accounts) == 0 {
		return cmp.Or(err, errors.New("it has no accounts"))
	}
	problems, err := openAndCheck(ctx, name)
	for _, p := range problems {
		if p.Fatal || p.Fix == store.FixDamage {
			return errors.New(p.Text)
		}
	}
	return err
}

// stageRecords moves the backup's store and index from tmp to saved. tmp gets the store chosen, and the index and keys
// of the log's end. Where there are none, it gets copies of the backup's.
func stageRecords(tmp, saved, chosen string, end *Logged) error {
	if err := os.MkdirAll(filepath.Join(saved, objectsDir), 0o700); err != nil {
		return err
	}
	var moves []rename
	if chosen != "" {
		moves = append(moves, rename{records(tmp).Store, records(saved).Store}, rename{chosen, records(tmp).Store})
	}
	if there(records(tmp).Index) {
		moves = append(moves, rename{records(tmp).Index, records(saved).Index})
	}
	for _, name := range append([]string{indexFile}, keyMembers...) {
		if end != nil && there(filepath.Join(end.dir, name)) {
			moves = append(moves, rename{filepath.Join(end.dir, name), filepath.Join(tmp, name)})
		}
	}
	for _, m := range moves {
		if err := cmp.Or(os.MkdirAll(filepath.Dir(m.to), 0o700), os.Rename(m.from, m.to)); err != nil {
			return err
		}
	}
	if there(records(saved).Index) && !there(records(tmp).Index) {
		if err := copyInto(filepath.Join(tmp, objectsDir), records(saved).Index); err != nil {
			return err
		}
	}
	if !there(records(tmp).Index) {
		return syncFile(records(tmp).Store)
	}
	return SyncDatabases(tmp)
}

// findLosses looks for what a cloud with an intact store has lost, apart from objects and images.
func (out *Restored) findLosses(ctx context.Context, dir, tmp string, m *manifest, o *RestoreOptions) error {
	volumes := false
	if m != nil && m.OwnPool != "" {
		id, _ := marker.Read(filepath.Join(dir, volumesDir)) // an unreadable one is lost too
		volumes = id != m.OwnPool
	}
	err := schema.Inspector(records(tmp).Store)(ctx, func(rx store.Rx) error {
		all, err := ec2.Volumes.All(ctx, rx)
		for _, v := range all {
			volumes = volumes || !v.Missing.IsZero() && v.Recycled == nil
		}
		return err
	})
	if !volumes { // the snapshots that later backups have deleted are not needed
		o.records.Saved = store.ReplacedStore{}
	}
	lostKey := func(name string) bool { return there(filepath.Join(tmp, name)) && !there(filepath.Join(dir, name)) }
	out.mends = volumes && m != nil || out.OtherCloud || out.RefusedStorage != "" || o.ChangesEngine ||
		slices.ContainsFunc(keyMembers, lostKey) ||
		slices.ContainsFunc(out.Traffic, func(t RestoredTraffic) bool { return !t.Kept })
	return err
}

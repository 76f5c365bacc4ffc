// Package backup backs up and restores a front end.
//
// Every backup has an archive with the store, the object index and the keys: a tar file,
// compressed with zstd and encrypted with age for the key in KeyFile. A full backup's
// archive also has the messages and telemetry databases, the host's settings, and a manifest, which names
// the packs that hold its objects, snapshots, images and audit files.
// docs/develop/internals.md describes the format.
package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"filippo.io/age"

	"eucad/store"
	"eucad/store/backup/dbcopy"
	"eucad/store/base/crash"
	"eucad/store/base/file"
	"eucad/store/module/deletion"
	"eucad/store/object"
	"eucad/store/schema"
	"eucad/store/sql/postgres"
)

const (
	// KeyFile opens the backups of the directory that it is in.
	KeyFile = "backup.key"

	// StoreFile is the store, in a front end's directory.
	StoreFile = "eucad.db"

	// Dir is where backups are, in a front end's directory.
	Dir = "backups"

	imagesFile = "images.json" // in a backup only
	suffix     = ".backup"
	stamp      = "20060102T150405Z"
)

// Make backs up the store, the object index and the keys of the front end in dir, which
// may be running. It verifies the backup, and returns its path. db is the
// cloud's database, or nil for SQLite; the backup holds SQLite files either way.
func Make(ctx context.Context, dir string, db *postgres.Database, now time.Time) (path string, err error) {
	return makeLocal(ctx, dir, db, now, func(store.Rx) error { return nil })
}

// makeLocal is Make, and lets inspect read the copy of the store.
func makeLocal(
	ctx context.Context, dir string, db *postgres.Database, now time.Time, inspect func(store.Rx) error,
) (path string, err error) {
	to, key, err := prepare(dir)
	if err != nil {
		return "", err
	}
	lock, err := lockBackups(to)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	tmp, err := workDir(ctx, records(dir), db, to, tempPrefix)
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(tmp)
	f, err := sealRecords(ctx, dir, db, key, tmp)
	if err != nil {
		return "", err
	}
	defer f.Close()
	if err := store.Inspect(ctx, filepath.Join(tmp, checkDir, StoreFile), inspect); err != nil {
		return "", err
	}
	name, err := freeName(ctx, dirTarget(to), now)
	if err != nil {
		return "", err
	}
	path = filepath.Join(to, name)
	if err := file.Publish(f, path); err != nil {
		return "", err
	}
	return path, nil
}

// sealRecords writes the archive of a backup without content in tmp.
func sealRecords(
	ctx context.Context, dir string, db *postgres.Database, key *age.X25519Identity, tmp string,
) (*os.File, error) {
	if err := copyRecords(ctx, dir, db, tmp); err != nil {
		return nil, err
	}
	if err := checkCopy(ctx, dir, tmp); err != nil {
		return nil, err
	}
	return seal(key, dir, tmp, nil, nil)
}

// MakeRecords is eucad backup for the records alone: it calls Make, copies the backup to o.To if that is set, and
// prunes Dir unless deletions are paused.
func MakeRecords(ctx context.Context, dir string, o Options, now time.Time) (out Result, err error) {
	defer func() {
		if o.To != "" && out.Path != "" {
			out.protect(dir, o.To)
		}
	}()
	var gate deletion.State
	path, err := makeLocal(ctx, dir, o.Database, now, func(rx store.Rx) (err error) {
		gate, err = deletion.Load(ctx, rx)
		return err
	})
	if errors.Is(err, errNoSpace) && o.To != "" && o.SpareDir != "" {
		return makeRecordsInSpareDir(ctx, dir, o, now)
	}
	if err != nil {
		return Result{}, err
	}
	if o.To != "" {
		path, err = CopyTo(ctx, path, o.To)
	}
	if gate.Paused() {
		return Result{Path: path}, err
	}
	return Result{Path: path}, errors.Join(err, PruneHourly(dir, nil, now))
}

// lockBackups allows one copy of the databases at a time, whichever process makes it: each takes as much space as they.
func lockBackups(backups string) (io.Closer, error) {
	lock, err := os.Open(backups)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", backups, err), lock.Close())
	}
	return lock, nil
}

// prepare returns the absolute path of Dir in a front end's directory, and the key of its
// backups. It creates both on first use.
func prepare(dir string) (backups string, key *age.X25519Identity, err error) {
	if err := Settled(dir); err != nil {
		return "", nil, err
	}
	if backups, err = filepath.Abs(filepath.Join(dir, Dir)); err != nil {
		return "", nil, err
	}
	others, err := List(backups)
	if err != nil {
		return "", nil, err
	}
	_, err = os.Stat(filepath.Join(backups, catalogFile))
	key, err = readKey(filepath.Join(dir, KeyFile), len(others) == 0 && err != nil)
	if errors.Is(err, fs.ErrNotExist) { // the operator's copy of the key would not open backups made with a new one
		return "", nil, fmt.Errorf("%w; restore it from your copy, or move %s away to start over with a new key", err,
			backups)
	}
	if err != nil {
		return "", nil, err
	}
	return backups, key, os.MkdirAll(backups, 0o700)
}

// workDir creates a temporary directory in backups, after removing those of killed runs.
// The caller holds the lock that belongs to the prefix.
func workDir(ctx context.Context, files dbcopy.Files, db *postgres.Database, backups, prefix string) (string, error) {
	if err := errors.Join(sweep(backups, prefix), room(ctx, files, db, backups)); err != nil {
		return "", err
	}
	crash.Before("make a directory in", backups)
	defer crash.After("make a directory in", backups)
	return os.MkdirTemp(backups, prefix)
}

// holdDeletions stops the front end in dir from deleting content until the result is closed.
func holdDeletions(dir string) (io.Closer, error) {
	if err := file.MakeDir(filepath.Join(dir, objectsDir), 0o700); err != nil {
		return nil, err
	}
	return object.Hold(filepath.Join(dir, objectsDir))
}

// copyRecords is copyDatabases for a backup without content. One snapshot of PostgreSQL needs no hold, so this works
// while the database accepts no writes.
func copyRecords(ctx context.Context, dir string, db *postgres.Database, tmp string) error {
	if db != nil {
		_, err := copyDatabases(ctx, dir, db, tmp, records)
		return err
	}
	hold, err := holdDeletions(dir)
	if err != nil {
		return err
	}
	_, err = copyDatabases(ctx, dir, nil, tmp, records)
	return errors.Join(err, hold.Close())
}

// copyAttempts bounds how often a backup starts over because an account was created and used KMS meanwhile.
const copyAttempts = 5

// copyDatabases copies databases of dir to tmp, with the KMS keys of all their data. It leaves out the traffic
// databases that it cannot read, and returns them.
//
// SQLite's files are copied one by one, each before those that its data moves to. While deletions are held, the index
// then has every completed snapshot and every archived chunk, and no event is lost on its way out of the store.
func copyDatabases(
	ctx context.Context, dir string, db *postgres.Database, tmp string, files scope,
) (failed dbcopy.Unreadable, err error) {
	if db != nil { // one snapshot has them all
		if failed, err = export(ctx, db, files(tmp)); err != nil {
			return nil, err
		}
		return failed, notePosition(dir, tmp)
	}
	for range copyAttempts {
		if err := store.Copy(filepath.Join(dir, StoreFile), filepath.Join(tmp, StoreFile)); err != nil {
			return nil, err
		}
		if files(tmp).TrafficDir != "" {
			failed = copyTraffic(dir, tmp)
		}
		if err := copyIndex(dir, tmp); err != nil {
			return nil, err
		}
		if err := notePosition(dir, tmp); err != nil {
			return nil, err
		}
		if complete, err := addNewerKMSKeys(ctx, dir, tmp); err != nil || complete {
			return failed, err
		}
		if err := removeCopies(tmp); err != nil {
			return nil, err
		}
	}
	return nil, errors.New("new accounts kept creating KMS keys while the store was copied; run the backup again")
}

func copyIndex(dir, tmp string) error {
	index, err := openIndex(dir)
	if index == nil {
		return err
	}
	defer index.Close()
	if err := os.Mkdir(filepath.Join(tmp, objectsDir), 0o700); err != nil {
		return err
	}
	return index.CopyTo(filepath.Join(tmp, indexFile))
}

// seal writes the archive of the databases in tmp and the keys in dir, and verifies it.
// m and settings are nil unless the backup is a full one.
func seal(key *age.X25519Identity, dir, tmp string, m *manifest, settings []string) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(tmp, "sealed"), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	if err := write(f, key.Recipient(), dir, tmp, m, settings); err != nil {
		return nil, errors.Join(fmt.Errorf("write a backup: %w", err), f.Close())
	}
	if _, err = f.Seek(0, io.SeekStart); err == nil {
		err = verify(f, key)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("the new backup failed verification: %w", err), f.Close())
	}
	return f, nil
}

// freeName returns a name for a new backup that sorts after others made in the same second.
// Names far in the future come from a wrong clock, and are only avoided.
func freeName(ctx context.Context, t target, now time.Time) (string, error) {
	taken := map[string]bool{}
	clock := now
	err := t.walk(ctx, "", func(name string, _ int64, _ time.Time) {
		if made, ok := Made(name); ok && made.After(now) && !InFuture(made, clock) {
			now = made
		}
		taken[name] = true
	})
	for ; ; now = now.Add(time.Second) {
		if name := nameAt(now); !taken[name] {
			return name, err
		}
	}
}

const (
	tempPrefix = ".making-"
	checkDir   = "check" // in a work directory: the store as this version migrates it
)

var errNoSpace = errors.New("not enough free space for a backup")

// room says why there is no room for a backup. It takes that of two copies of the
// store and of the object index and its own for a while, and another one is left for what the cloud writes
// meanwhile: a disk that a backup fills is full for the store, too.
func room(ctx context.Context, files dbcopy.Files, db *postgres.Database, work string) error {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(work, &disk); err != nil {
		return fmt.Errorf("check free space in %s: %w", work, err)
	}
	var needs int64
	for _, p := range files.Parts() {
		copies := int64(4)
		if p.Traffic != "" { // its copy, and that in the archive
			copies = 2
		}
		if db != nil {
			size, err := db.Size(ctx, p.Schema)
			if err != nil {
				return err
			}
			needs += copies * size
		}
		for _, name := range []string{p.File, p.File + "-wal"} {
			if info, err := os.Stat(name); err == nil {
				needs += copies * info.Size()
			}
		}
	}
	if free := int64(disk.Bavail) * int64(disk.Bsize); free < needs {
		return fmt.Errorf("%w: it needs %d MiB free in the file system of %s, which has %d; free some, or run eucad "+
			"backup with --work-dir on another disk that may hold unencrypted copies", errNoSpace, needs>>20, work,
			free>>20)
	}
	return nil
}

// sweep removes what a process left that died while it made a backup.
func sweep(dir, prefix string) error {
	left, err := begunBy(dir, prefix)
	for _, name := range left {
		crash.Before("remove", name)
		err = errors.Join(err, os.RemoveAll(name))
	}
	return err
}

// checkCopy confirms that a restore would accept the copy of the store in tmp with the key
// in dir. It works on a second copy, because opening a store migrates it.
func checkCopy(ctx context.Context, dir, tmp string) error {
	check := filepath.Join(tmp, checkDir)
	if err := os.Mkdir(check, 0o700); err != nil {
		return err
	}
	key, err := filepath.Abs(filepath.Join(dir, StoreFile+store.KeySuffix))
	if err == nil {
		_, err = os.Stat(key)
	}
	if err == nil {
		if err := os.Symlink(key, filepath.Join(check, filepath.Base(key))); err != nil { // a copy would leak the key
			return fmt.Errorf("%w; choose a --work-dir whose file system has symbolic links", err)
		}
	}
	err = errors.Join(err, copyInto(check, filepath.Join(tmp, StoreFile)))
	if err == nil {
		err = sound(ctx, filepath.Join(check, StoreFile))
	}
	if err != nil {
		return fmt.Errorf("a backup of this store could not be restored: %w", err)
	}
	return verifyStorage(ctx, filepath.Join(check, StoreFile), dir, tmp)
}

// copyInto copies a file into a directory, without syncing it.
func copyInto(dir, name string) error {
	in, err := os.Open(name)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(filepath.Join(dir, filepath.Base(name)), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}

// Check returns all that is wrong with the store of the front end in dir, which may
// run.
func Check(ctx context.Context, dir string) ([]store.Problem, error) {
	if err := Settled(dir); err != nil {
		return nil, err
	}
	return schema.Check(ctx, filepath.Join(dir, StoreFile))
}

// Settled says why there is no front end in dir to look at. One that has lost its
// store, or the key, is one.
func Settled(dir string) error {
	left, err := begunBy(dir, StoreFile)
	if err != nil {
		return err
	}
	if len(left) == 0 {
		return fmt.Errorf("there is no front end in %s; specify its state directory with --dir", dir)
	}
	if left, err = begunBy(dir, ready); err == nil && len(left) > 0 {
		err = fmt.Errorf("a restore in %s was interrupted: start eucad to finish it", dir)
	}
	return err
}

// sound says why the copy of a store can't be gone on with. It is opened first, as a
// start would: one of an older eucad is brought up to date. What its rows say is as
// it was.
func sound(ctx context.Context, name string) error {
	problems, err := openAndCheck(ctx, name)
	for _, p := range problems {
		if p.Fatal {
			return errors.New(p.Text)
		}
	}
	return err
}

func openAndCheck(ctx context.Context, name string) ([]store.Problem, error) {
	db, err := schema.Open(name)
	if err != nil {
		return nil, err
	}
	if err := db.Close(); err != nil {
		return nil, err
	}
	return schema.Check(ctx, name)
}

// List returns the backups in the directory dir, the newest first.
func List(dir string) ([]string, error) {
	all, err := begunBy(dir, "eucad-")
	all = slices.DeleteFunc(all, func(path string) bool { _, ok := Made(path); return !ok })
	slices.Sort(all)
	slices.Reverse(all)
	return all, err
}

func nameAt(t time.Time) string { return "eucad-" + t.UTC().Format(stamp) + suffix }

// Made returns when a backup was made, by its name.
func Made(path string) (time.Time, bool) {
	t, err := time.Parse("eucad-"+stamp+suffix, filepath.Base(path))
	return t, err == nil
}

package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"filippo.io/age"
	sqlite3 "modernc.org/sqlite/lib"

	"eucad/store"
	"eucad/store/backup/dbcopy"
	"eucad/store/backup/item"
	"eucad/store/backup/redo"
	"eucad/store/base/crash"
	"eucad/store/base/file"
	"eucad/store/module/deletion"
	"eucad/store/object"
	"eucad/store/schema"
	"eucad/store/sql/capture"
	"eucad/store/sql/sqlite"
)

// A restore happens in two steps. What is brought back is made ready in a directory
// of its own; when that has its last name, the restore is decided. Then each file
// takes the place of the one that was there, which is kept. A process that dies in
// between leaves the rest to Finish, which comes before anybody opens the store.
const (
	readying = ".restoring-"
	ready    = "restore-"
	replaced = "replaced-"
)

// RestoreOptions are the settings of eucad restore.
type RestoreOptions struct {
	KeyFile     string // opens the backup; "" is the directory's own, or its spare copy
	Partial     bool   // restore a full backup even if it lacks content
	SkipObjects bool   // restore only the blobs that External lacks
	TakeOver    bool   // see TakeOver
	DryRun      bool   // only find out what the restore would do; eucad may be running
	Progress    Progress

	// Rewind replaces the store even if it is intact: by that of the time RewindTo or, if that is zero, by the backup's.
	Rewind   bool
	RewindTo time.Time

	External object.Blobs // the external S3 backend; nil if it is unknown

	// Bucket, Volume or Item selects what ExtractItem unpacks. As is the new name of the bucket.
	Bucket, As, Volume string
	Item               item.Name
	Deleted            bool // only what the account Item has lost

	// DatabaseOnly names the one traffic database to restore; see StageDatabase.
	DatabaseOnly string

	// OneOfSeveral says that the directory has used PostgreSQL, so the backup may be another front end's.
	OneOfSeveral bool

	// ChangesEngine says that the cloud moves to another database, so even a cloud that has lost nothing is restored.
	ChangesEngine bool

	// Export writes the databases that the restore replaces, if they are not the directory's own.
	Export func(context.Context, dbcopy.Files) error

	// ExportFormer writes the database that the directory leaves for another. It may well fail.
	ExportFormer func(context.Context, dbcopy.Files) error

	// Import takes the restored databases, if the directory is not to have them. The index may be "".
	Import func(context.Context, dbcopy.Files) error

	// Installed, unless it is nil, is called when the directory has the restored files.
	Installed func(context.Context) error

	place   string   // of the packs and the log
	current string   // the directory with the databases that are replaced
	others  []string // the store files that dir has or has had, newest first
	records store.RestoreOptions
	saved   string // the directory with the backup's own store and index

	newestIndex capture.Position // that the backup and the log have
}

// A Restored describes the outcome of a restore.
type Restored struct {
	Records store.Records
	Store   store.RestoreReport
	Log     *Logged  // nil unless the log has supplied the records
	Damage  error    // why the cloud's own store was replaced, if it had one
	Hosts   []string // see store.Rx.IsolatedFrom

	Kept    string  // the directory with what was there before; "": there was nothing
	Full    bool    // the backup has content, not only records
	Missing []Image // contents of images that the cloud had, and this host has not
	Lost    string  // files that a partial restore could not read from the backup

	LostPool      string   // the volume pool whose volumes will be recreated; see ownPool
	OtherSettings []string // files that differ from their copies in SettingsDir

	Deletions deletion.State // before any takeover

	KMSUnreadable error // why the replaced store's keys could not all be read

	RefusedStorage string // why the replaced store would not have started with this directory's storage
	OtherCloud     bool   // the directory held another cloud than the backup

	Traffic []RestoredTraffic // of the databases that the cloud has used

	Index       IndexAction
	LoggedIndex redo.Replayed // if that is IndexLogged
	LostObjects []object.LostObject
	Unlisted    error // why SkipObjects could not find out what the external backend lacks
	External    bool  // the backed-up cloud kept its blobs in an S3 backend
	Copy        bool  // see object.Index.IsCopy

	mends bool // the cloud has lost something besides files that the backup has
}

// RestoreFrom restores the backup at a path or s3://BUCKET/KEY into the directory dir of a
// front end that is not running.
func RestoreFrom(ctx context.Context, dir, at string, o RestoreOptions, now time.Time) (Restored, error) {
	if info, err := os.Stat(at); err == nil && info.IsDir() {
		return Restored{}, fmt.Errorf("%s is a directory; name one of the backups that eucad backup list %[1]s shows", at)
	}
	r, err := Open(ctx, at)
	if err != nil {
		return Restored{}, err
	}
	defer r.Close()
	if o.place = placeOf(at); o.KeyFile == "" {
		o.KeyFile = keyFileFor(ctx, dir, at)
	}
	if o.DryRun {
		return dryRun(ctx, dir, r, o)
	}
	return restore(ctx, dir, r, o, now)
}

func restore(ctx context.Context, dir string, r io.Reader, o RestoreOptions, now time.Time) (out Restored, err error) {
	if err := errors.Join(Finish(dir), sweep(dir, readying)); err != nil {
		return out, err
	}
	key, err := findKey(dir, o.KeyFile)
	if err != nil {
		return out, err
	}
	at := nextStamp(dir, now)
	tmp, old := filepath.Join(dir, readying+at), filepath.Join(dir, replaced+at)
	defer os.RemoveAll(tmp)
	for _, work := range []string{"current", formerDir, savedDir, ownDir, loggedDir, rewoundDir} {
		defer os.RemoveAll(tmp + "-" + work)
	}
	if err := out.prepare(ctx, dir, tmp, old, r, key, &o); err != nil {
		return out, explainFullRestore(err, dir)
	}
	if err := keepNewerCAs(dir, tmp); err != nil {
		return out, err
	}
	// Later backups must use the key of which the operator has a copy, not that of a blank cloud in dir.
	if own, err := findKey(dir, ""); err != nil || own.String() != key.String() {
		if err := writeFile(filepath.Join(tmp, KeyFile), strings.NewReader(key.String()+"\n")); err != nil {
			return out, err
		}
	}
	if err := out.changeEngine(ctx, dir, tmp, old, o); err != nil {
		return out, err
	}
	crash.Before("decide to restore", dir)
	if err := errors.Join(syncAll(tmp), os.Rename(tmp, filepath.Join(dir, ready+at)), file.SyncDir(dir)); err != nil {
		return out, err
	}
	crash.After("decide to restore", dir)
	if err := Finish(dir); err != nil {
		return out, err
	}
	if there(old) {
		out.Kept = old
	}
	if o.Import != nil {
		return out, nil
	}
	if o.Installed != nil {
		if err := o.Installed(ctx); err != nil {
			return out, err
		}
	}
	if o.TakeOver {
		out.Hosts = nil
		return out, TakeOver(ctx, dir)
	}
	if out.Copy, err = isCopy(dir); err != nil {
		return out, fmt.Errorf("the store was restored, but the object index is unusable: %w", err)
	}
	return out, nil
}

// dryRun prepares a restore in a temporary directory, and discards it.
func dryRun(ctx context.Context, dir string, r io.Reader, o RestoreOptions) (out Restored, err error) {
	if decided, _ := begunBy(dir, ready); len(decided) > 0 { // the steps below meet any error again
		return out, Settled(dir)
	}
	key, err := findKey(dir, o.KeyFile)
	if err != nil {
		return out, err
	}
	parent := scratchIn(dir)
	work, err := os.MkdirTemp(parent, readying+"dry-run-")
	if err != nil {
		return out, err
	}
	defer os.RemoveAll(work)
	err = out.prepare(ctx, dir, filepath.Join(work, "backup"), "", r, key, &o)
	return out, explainFullRestore(err, parent)
}

// scratchIn returns where to unpack a backup for a look. It has secrets, and may be too large for /tmp.
func scratchIn(dir string) string {
	if there(dir) {
		return dir
	}
	return os.TempDir()
}

// explainFullRestore adds the remedy if the disk became full while a restore was being prepared in dir.
func explainFullRestore(err error, dir string) error {
	e, ok := errors.AsType[*sqlite.Error](err)
	if ok && (e.Code&0xff == sqlite3.SQLITE_FULL || e.Code == sqlite3.SQLITE_IOERR_SHMSIZE) {
		err = fmt.Errorf("%s: %w", dir, syscall.ENOSPC) // the store's own advice is for a running cloud
	}
	if IsDiskFull(err) {
		return fmt.Errorf("%w; the cloud is unchanged; free some space, and repeat the restore", err)
	}
	return err
}

// prepare unpacks the backup into tmp, and merges into it what the restore keeps of dir.
func (out *Restored) prepare(
	ctx context.Context, dir, tmp, old string, r io.Reader, key *age.X25519Identity, o *RestoreOptions,
) error {
	o.Progress.start("reading the store and the object index", 0)
	l, err := extract(r, key, tmp, Databases)
	if err != nil {
		return fmt.Errorf("read the backup: %w", err)
	}
	if o.current = dir; o.Export != nil {
		o.Progress.start("saving the current store and object index", 0)
		o.current = tmp + "-current"
		if err := o.Export(ctx, Databases(o.current)); err != nil {
			return err
		}
	}
	former := tmp + "-" + formerDir
	if o.ExportFormer != nil {
		o.Progress.start("saving the former database", 0)
		err := o.ExportFormer(ctx, Databases(former))
		if _, partial := errors.AsType[dbcopy.Unreadable](err); err != nil && !partial {
			out.KMSUnreadable = errors.Join(err, os.RemoveAll(former))
		}
	}
	out.OtherCloud, _ = isOtherCloud(dir, tmp) // a new host has no key
	o.others = storesOf(dir, o.current, former)
	if err := out.chooseRecords(ctx, dir, tmp, key, &l, o); err != nil {
		return err
	}
	out.RefusedStorage = refusedStorage(ctx, dir, o.current)
	if err := out.planTraffic(ctx, dir, tmp, former, *o); err != nil {
		return err
	}
	if out.Records == store.CurrentRecords {
		if err := out.findLosses(ctx, dir, tmp, l.manifest, o); err != nil {
			return err
		}
	}
	if err := out.stage(ctx, dir, tmp, old, key, l.manifest, *o); err != nil {
		return err
	}
	if err := errors.Join(out.stageOwnPool(dir, tmp, l.manifest), out.compareSettings(tmp)); err != nil {
		return err
	}
	if !o.DryRun || !out.Full { // a dry run has not unpacked the images
		out.Missing, err = missingImages(l.images, dir, tmp, o.current)
	}
	return err
}

// stage readies the databases in tmp, and restores the content of a full backup into dir.
func (out *Restored) stage(
	ctx context.Context, dir, tmp, old string, key *age.X25519Identity, m *manifest, o RestoreOptions,
) error {
	out.Full = m != nil
	withBlobs := out.Full && !o.SkipObjects
	if out.Records == store.RewoundRecords && out.Log == nil { // the store is the backup's own
		if err := recordDeletedKeys(ctx, tmp, o.saved); err != nil {
			return fmt.Errorf("check the keys of the backup's objects: %w", err)
		}
	}
	index, err := out.planIndex(ctx, dir, tmp, &o)
	if err != nil {
		return err
	}
	if index != nil {
		defer index.Close()
	}
	// Without its blobs, a snapshot would replace a lost volume with an unreadable one.
	haveSnapshots := withBlobs || out.External || out.Index == IndexKept ||
		object.HasFiles(filepath.Join(dir, objectsDir, object.BlobsDir))
	if err := out.renew(ctx, tmp, dir, o, haveSnapshots); err != nil {
		return fmt.Errorf("prepare the restored store: %w", err)
	}
	if err := out.refillTraffic(ctx, dir, tmp, o); err != nil {
		return err
	}
	needless := out.Records == store.CurrentRecords && !out.mends
	if needless && !out.Full {
		return ErrNothingLost
	}
	if o.DryRun {
		return nil
	}
	if there(Databases(tmp).Index) || o.Export != nil {
		if err := file.MakeDir(filepath.Join(dir, objectsDir), 0o700); err != nil {
			return err
		}
	}
	if !out.Full {
		return nil
	}
	u := &unpacker{manifest: &manifest{Packs: m.Packs, Bytes: m.Bytes}, dir: dir, replaced: old, progress: o.Progress,
		mustMend: needless}
	if u.manifest.Files = m.Files; out.Records == store.CurrentRecords {
		if u.manifest.Files, err = neededFiles(ctx, tmp, m.Files); err != nil {
			return err
		}
	}
	if withBlobs && out.External {
		u.spaceAdvice = "if the --objects bucket is intact, --skip-objects leaves objects and snapshots there"
	}
	if withBlobs {
		u.index = index
	} else if out.External {
		if u.only, out.Unlisted = absentBlobs(ctx, tmp, o); out.Unlisted == nil {
			u.index = index
		}
	}
	if u.repo, err = openRepository(o.place, key); err != nil {
		return err
	}
	if err := u.run(ctx, o.Partial); err != nil || u.missing.count == 0 {
		return err
	}
	out.Lost = u.missing.String()
	return unshare(tmp)
}

// TakeOver declares that the front end in dir, which is not running, replaces the cloud
// that it was restored or copied from. From then on it contacts that cloud's hosts, and
// deletes from its --objects bucket.
func TakeOver(ctx context.Context, dir string) error {
	if err := errors.Join(Finish(dir), Settled(dir)); err != nil {
		return err
	}
	return takeOver(ctx, dir, dir)
}

// takeOver is TakeOver for the store in dir and the object index in withIndex.
func takeOver(ctx context.Context, dir, withIndex string) error {
	db, err := schema.Open(filepath.Join(dir, StoreFile))
	if err != nil {
		return err
	}
	err = db.Write(ctx, func(tx store.Tx) error {
		return errors.Join(tx.EndIsolation(ctx, ""), deletion.EndRehearsal(ctx, tx), tx.RaiseEpoch(ctx))
	})
	if err := errors.Join(err, db.Close()); err != nil {
		return err
	}
	index, err := openIndex(withIndex)
	if index == nil {
		return err
	}
	return errors.Join(index.TakeOver(), index.Close())
}

func there(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// begunBy returns the paths of what in dir has a name that begins so.
func begunBy(dir, prefix string) (out []string, err error) {
	all, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range all {
		if strings.HasPrefix(e.Name(), prefix) {
			out = append(out, filepath.Join(dir, e.Name()))
		}
	}
	return out, err
}

// syncAll returns when the names in dir and below are on the disk.
func syncAll(dir string) error {
	return filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			err = file.SyncDir(path)
		}
		return err
	})
}

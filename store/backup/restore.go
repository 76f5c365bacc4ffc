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

	"eucad/store"
	"eucad/store/backup/dbcopy"
	"eucad/store/base/crash"
	"eucad/store/base/file"
	"eucad/store/module/deletion"
	"eucad/store/module/ec2"
	"eucad/store/module/kms"
	"eucad/store/object"
	"eucad/store/schema"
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
	KeyFile     string // opens the backup; "" is the directory's own
	Partial     bool   // restore a full backup even if it lacks content
	SkipObjects bool   // restore only the blobs that External lacks
	TakeOver    bool   // see TakeOver
	Progress    Progress

	External object.Blobs // the external S3 backend; nil if it is unknown

	// Widened says how access to a bucket has widened since the backup, or returns "". OnWidened says what becomes
	// of the deleted objects of such a bucket: WidenedRestore, WidenedSkip, or "" to refuse the restore.
	Widened   func(then, now object.Access) string
	OnWidened string

	// Bucket or Volume selects what ExtractItem unpacks. As is the new name of the bucket.
	Bucket, As, Volume string

	// OneOfSeveral says that the directory has used PostgreSQL, so the backup may be another front end's.
	OneOfSeveral bool

	// Export writes the databases that the restore replaces, if they are not the directory's own.
	Export func(context.Context, dbcopy.Files) error

	// ExportFormer writes the database that the directory leaves for another. It may well fail.
	ExportFormer func(context.Context, dbcopy.Files) error

	// Import takes the restored databases, if the directory is not to have them. The index may be "".
	Import func(context.Context, dbcopy.Files) error

	// Installed, unless it is nil, is called when the directory has the restored files.
	Installed func(context.Context) error

	place   string // of the packs
	current string // the directory with the databases that are replaced
	history history
}

// A Restored describes the outcome of a restore.
type Restored struct {
	ec2.Renewal

	Kept    string  // the directory with what was there before; "": there was nothing
	Full    bool    // the backup was made with --all
	Missing []Image // contents of images that the cloud had, and this host has not
	Lost    string  // files that a partial restore could not read from the backup
	Unknown int     // images on this host that the backup does not know

	Deletions deletion.State // before any takeover

	Unconfirmed int      // see ec2.ProtectKeptVolumes
	Protected   []string // see keepProtections
	Released    []string // see releaseSnapshots

	KMSKeys       kms.Merged     // from the replaced store
	KMSUnreadable error          // why that store's keys could not all be read
	Encrypted     []store.Merged // parameters and the like
	Restrictions  Restrictions
	Dropped       []string // see findDropped
	Stacks        []string // see changedStacks

	RefusedStorage string // why the replaced store would not have started with this directory's storage
	OtherCloud     bool   // the directory held another cloud than the backup

	Traffic []RestoredTraffic // of the databases that the cloud has used

	Index        IndexAction
	TakenBuckets []string // were not restored, because another account now has their name
	Widened      []string // buckets with deleted objects and wider access, each with the reason
	Unlisted     error    // why SkipObjects could not find out what the external backend lacks
	External     bool     // the backed-up cloud kept its blobs in an S3 backend
	Copy         bool     // see object.Index.IsCopy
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
	o.place = placeOf(at)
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
	o.Progress.start("reading the store and the object index", 0)
	l, err := extract(r, key, tmp, Databases)
	if err == nil {
		err = sound(ctx, filepath.Join(tmp, StoreFile))
	}
	if err != nil {
		return out, fmt.Errorf("read the backup: %w", err)
	}
	if o.current = dir; o.Export != nil {
		o.Progress.start("saving the current store and object index", 0)
		o.current = tmp + "-current"
		defer os.RemoveAll(o.current)
		if err := o.Export(ctx, Databases(o.current)); err != nil {
			return out, err
		}
	}
	former := tmp + "-" + formerDir
	defer os.RemoveAll(former)
	if o.ExportFormer != nil {
		o.Progress.start("saving the former database", 0)
		err := o.ExportFormer(ctx, Databases(former))
		if _, partial := errors.AsType[dbcopy.Unreadable](err); err != nil && !partial {
			out.KMSUnreadable = errors.Join(err, os.RemoveAll(former))
		}
	}
	out.OtherCloud, _ = isOtherCloud(dir, tmp) // a new host has no key
	out.RefusedStorage = refusedStorage(ctx, dir, o.current)
	o.history = readHistory(dir, tmp, o.current, former)
	if err := out.planTraffic(ctx, dir, tmp, former, o); err != nil {
		return out, err
	}
	if err := out.stage(ctx, dir, tmp, old, key, l.manifest, o); err != nil {
		return out, err
	}
	if out.Missing, err = missingImages(l.images, dir, tmp, o.current); err != nil {
		return out, err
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

// stage readies the databases in tmp, and restores the content of a full backup into dir.
func (out *Restored) stage(
	ctx context.Context, dir, tmp, old string, key *age.X25519Identity, m *manifest, o RestoreOptions,
) error {
	out.Full = m != nil
	withBlobs := out.Full && !o.SkipObjects
	if err := recordDeletedKeys(ctx, tmp); err != nil {
		return fmt.Errorf("check the keys of the backup's objects: %w", err)
	}
	index, err := out.planIndex(tmp, withBlobs, o)
	if err != nil {
		return err
	}
	if index != nil {
		defer index.Close()
	}
	// Without its blobs, a snapshot would replace a lost volume with an unreadable one.
	haveSnapshots := withBlobs || out.External || out.Index == IndexKept || out.Index == IndexMerged ||
		object.HasFiles(filepath.Join(dir, objectsDir, object.BlobsDir))
	if err := out.renew(ctx, tmp, dir, o.current, o.history, haveSnapshots); err != nil {
		return fmt.Errorf("prepare the restored store: %w", err)
	}
	if out.Index == IndexRestored || o.Export != nil {
		if err := file.MakeDir(filepath.Join(dir, objectsDir), 0o700); err != nil {
			return err
		}
	}
	if !out.Full {
		return nil
	}
	u := &unpacker{manifest: m, dir: dir, replaced: old, progress: o.Progress}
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

// renew prepares the restored store in tmp to replace the one in current, for the front end in dir.
func (out *Restored) renew(ctx context.Context, tmp, dir, current string, h history, haveSnapshots bool) (err error) {
	hashes, err := imageHashes(dir, tmp, current)
	if err != nil {
		return err
	}
	db, err := schema.Open(filepath.Join(tmp, StoreFile))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	unknown, err := ec2.Renew(ctx, db, hashes)
	if err != nil {
		return err
	}
	out.Unknown = len(unknown)
	if err := bindRestored(ctx, db, dir, tmp, current); err != nil {
		return err
	}
	if out.Renewal, err = ec2.MarkRestored(ctx, db, haveSnapshots); err != nil {
		return err
	}
	if err := out.keepSecrets(ctx, db, current, h); err != nil {
		return err
	}
	if err := db.Write(ctx, func(tx store.Tx) error { return out.Restrictions.keep(ctx, tx, h.recent) }); err != nil {
		return err
	}
	if err := db.Write(ctx, func(tx store.Tx) (err error) {
		replaced := filepath.Join(current, StoreFile)
		if err := out.keepRecreated(ctx, tx, replaced); err != nil {
			return err
		}
		if err := ec2.KeepNewerGuestCA(ctx, tx, replaced); err != nil {
			return err
		}
		if out.Released, err = releaseSnapshots(ctx, tx, h.recent); err != nil {
			return err
		}
		if out.Stacks, err = changedStacks(ctx, tx.Rx, replaced); err != nil {
			return err
		}
		if err := markSuperseded(ctx, tx, replaced); err != nil {
			return err
		}
		if out.Dropped, err = findDropped(ctx, tx.Rx, replaced); err == nil {
			out.Protected, err = keepProtections(ctx, tx, replaced)
		}
		return err
	}); err != nil {
		return err
	}
	if err := out.pauseDeletions(ctx, db, tmp, dir, current); err != nil {
		return err
	}
	out.Unconfirmed, err = ec2.ProtectKeptVolumes(ctx, db, filepath.Join(current, StoreFile))
	return err
}

// TakeOver declares that the front end in dir, which is not running, replaces the cloud
// that it was restored or copied from. From then on it contacts that cloud's hosts, and
// deletes from its --objects bucket.
func TakeOver(ctx context.Context, dir string) error {
	if err := errors.Join(Finish(dir), settled(dir)); err != nil {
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
		return errors.Join(tx.EndIsolation(ctx, ""), deletion.EndRehearsal(ctx, tx))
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

// Finish finishes the restore that was decided in dir, if there is one.
func Finish(dir string) error {
	all, err := begunBy(dir, ready)
	if err != nil {
		return err
	}
	for _, from := range all {
		old := replaced + strings.TrimPrefix(filepath.Base(from), ready)
		if err := install(dir, from, filepath.Join(dir, old)); err != nil {
			return fmt.Errorf("finish the restore in %s: %w", from, err)
		}
	}
	return nil
}

// install moves what is in from to dir, and what was there to old.
func install(dir, from, old string) error {
	for _, m := range moves(dir, from, old) {
		if err := m.do(); err != nil {
			return err
		}
	}
	return errors.Join(os.RemoveAll(from), file.SyncDir(dir))
}

// A rename moves a file to another directory.
type rename struct{ from, to string }

// moves returns what has yet to be moved, in order, and so what is left to do of
// what a process began that died. The log of the store that was there goes before
// it: beside another one it would spoil that.
func moves(dir, from, old string) (out []rename) {
	for _, name := range append(members(), KeyFile) {
		if !there(filepath.Join(from, name)) { // it is in its place, or was not in the backup
			continue
		}
		away := []string{name}
		if isDatabase(name) {
			away = []string{name + "-wal", name + "-shm", name}
		}
		for _, a := range away {
			if there(filepath.Join(dir, a)) {
				out = append(out, rename{filepath.Join(dir, a), filepath.Join(old, a)})
			}
		}
		out = append(out, rename{filepath.Join(from, name), filepath.Join(dir, name)})
	}
	return out
}

func (m rename) do() error {
	if err := os.MkdirAll(filepath.Dir(m.to), 0o711); err != nil {
		return err
	}
	crash.Before("restore", m.to)
	var err error
	if there(m.to) { // an interrupted move between file systems has copied it already
		err = os.Remove(m.from)
	} else if err = os.Rename(m.from, m.to); errors.Is(err, syscall.EXDEV) {
		err = m.copy()
	}
	if err != nil {
		return err
	}
	crash.After("restore", m.to)
	return errors.Join(file.SyncDir(filepath.Dir(m.to)), file.SyncDir(filepath.Dir(m.from)))
}

// copy moves the file to another file system. The folder objects may be a mount point.
func (m rename) copy() error {
	in, err := os.Open(m.from)
	if err != nil {
		return err
	}
	defer in.Close()
	if err := putFile(context.Background(), dirTarget(filepath.Dir(m.to)), filepath.Base(m.to), in); err != nil {
		return err
	}
	return os.Remove(m.from)
}

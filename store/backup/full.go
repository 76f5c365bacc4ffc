package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/store/base/file"
	"eucad/store/module/ec2"
	"eucad/store/object"
	"eucad/store/sql/postgres"
)

// A BlobReader returns n bytes of a blob in the external S3 backend, from start on. Its
// error is fs.ErrNotExist if the backend does not have them.
type BlobReader func(ctx context.Context, id, start, n int64) (io.ReadCloser, error)

// Options are the settings of eucad backup.
type Options struct {
	To          string   // a directory or s3://BUCKET/PREFIX
	RecordsOnly bool     // the caller is to use MakeRecords
	SkipVolumes bool     // the caller is to leave Volumes nil
	Settings    []string // absolute paths of the host's files and directories of settings
	SpareDir    string   // for temporary files if the state disk lacks space; "" for none
	Continue    bool     // refuse a target without backups: it has had some, so it is probably not mounted
	Progress    Progress

	Database *postgres.Database // nil for a cloud in SQLite
	Volumes  Volumes            // nil leaves out their current data
}

// A Result describes a backup that was written.
type Result struct {
	Path   string `json:"path"`                   // what to pass to eucad restore
	Bytes  int64  `json:"bytes,omitempty"`        // of the content in a full backup
	Copied int64  `json:"copied_bytes,omitempty"` // of that, new in the target

	Notes []string `json:"notes,omitempty"` // on what was left out without being a failure, and on risks
}

// fullPrefix begins the name of a full backup's work directory in Dir.
const fullPrefix = ".full-"

// MakeFull backs up the front end in dir, which may be running, to o.To with its volumes, objects,
// snapshots, images, audit files and settings. It copies only what the target lacks, and writes the
// archive with the manifest last, so an interrupted run leaves no backup behind.
//
// If some content is missing or damaged, MakeFull backs up the rest and returns both a
// Result and an error.
func MakeFull(ctx context.Context, dir string, o Options, remote BlobReader, now time.Time) (out Result, err error) {
	work, key, err := prepare(dir)
	if err != nil {
		return out, err
	}
	if !strings.HasPrefix(o.To, scheme) {
		if o.To, err = filepath.Abs(o.To); err != nil {
			return out, err
		}
		if o.To == work {
			return out, fmt.Errorf("%s is pruned automatically; choose another directory for full backups", work)
		}
	}
	repo, err := openRepository(o.To, key)
	if err != nil {
		return out, err
	}
	if o.Continue {
		if err := repo.requireBackups(ctx); err != nil {
			return out, err
		}
	}
	ctx, unlock, err := lockBoth(ctx, dir, repo, backupLock, o.Progress)
	if err != nil {
		return out, err
	}
	defer unlock()

	if err := sweepPlaintext(dir, o.To); err != nil {
		return out, err
	}
	tmp, catalog, err := out.fullWorkDir(ctx, dir, work, o)
	if err != nil {
		return out, err
	}
	defer os.RemoveAll(tmp)
	snapshots, releaseSnapshots := snapshotVolumes(ctx, o)
	defer releaseSnapshots()
	if ctx.Err() != nil {
		return out, context.Cause(ctx)
	}

	o.Progress.start("copying the store and the object index", 0)
	hold, err := holdContent(ctx, dir, o.Database)
	if err != nil {
		return out, err
	}
	release := sync.OnceValue(hold.Close)
	defer release()
	unreadable, err := copyDatabases(ctx, dir, o.Database, tmp, Databases)
	if err != nil {
		return out, err
	}
	releaseSnapshots() // the copy names them, and their blocks are held
	p := &packer{repo: repo, dir: dir, remote: remote, shared: o.Database != nil}
	var m *manifest
	var packs []*packUse
	g, both := errgroup.WithContext(ctx)
	g.Go(func() error { return checkCopy(both, dir, tmp) })
	g.Go(func() (err error) {
		if m, packs, err = p.copyContent(both, tmp, catalog, o.Progress, now); err != nil {
			return fmt.Errorf("back up to %s: %w", o.To, explainFull(err))
		}
		return nil
	})
	if err := g.Wait(); err != nil {
		return out, err
	}
	if err := release(); err != nil && m.Damaged > 0 { // what seems damaged may have been deleted
		return out, err
	}
	if err := p.noteUndecryptable(ctx, tmp); err != nil {
		return out, fmt.Errorf("check the keys of encrypted data: %w", err)
	}
	if err := m.noteOrigin(ctx, tmp); err != nil {
		return out, err
	}
	p.noteTrafficDamage(ctx, tmp, unreadable)
	if err := m.noteVolumes(ctx, dir, tmp, o, &snapshots); err != nil {
		return out, err
	}
	m.Damaged = p.damaged.count + len(m.Volumes)

	o.Progress.start("writing the manifest", 0)
	f, err := seal(key, dir, tmp, m, o.Settings)
	if err != nil {
		return out, err
	}
	defer f.Close()
	name, err := repo.publish(ctx, f, packs, now)
	if err != nil {
		return out, fmt.Errorf("back up to %s: %w", o.To, explainFull(err))
	}
	out = Result{Path: join(o.To, name), Bytes: m.Bytes, Copied: min(p.copied, m.Bytes),
		Notes: append(out.Notes, snapshots.Notes...)}
	out.protect(dir, o.To)
	if p.damaged.count > 0 {
		err = fmt.Errorf("the backup is incomplete, because this content in %s is missing or damaged: %v; "+
			"run eucad check --deep for details", dir, &p.damaged)
	}
	if len(m.Volumes) > 0 {
		err = errors.Join(err, fmt.Errorf("the backup is incomplete: it has no current snapshot of these volumes:\n  %s"+
			"\nfix the cause and repeat the backup, or leave out all volumes with --skip-volumes",
			strings.Join(m.Volumes, "\n  ")))
	}
	return out, err
}

// lockBoth waits for other full backups and prunes of the directory dir, and then locks the repository.
func lockBoth(
	ctx context.Context, dir string, repo *repository, kind string, progress Progress,
) (context.Context, func(), error) {
	if err := os.MkdirAll(filepath.Join(dir, Dir), 0o700); err != nil {
		return nil, nil, err
	}
	local, err := file.Lock(ctx, filepath.Join(dir, Dir, "full.lock"), func() {
		progress.start("waiting for another backup or prune", 0)
	})
	if err != nil {
		return nil, nil, err
	}
	owner, err := file.Identity(local.Name())
	if err != nil {
		return nil, nil, errors.Join(err, local.Close())
	}
	ctx, unlock, err := repo.lock(ctx, kind, shortHash(owner))
	if err != nil {
		return nil, nil, errors.Join(err, local.Close())
	}
	return ctx, func() { unlock(); local.Close() }, nil
}

// copyContent copies the files of the front end and the blobs that the index in tmp names.
func (p *packer) copyContent(
	ctx context.Context, tmp, catalogName string, progress Progress, now time.Time,
) (m *manifest, packs []*packUse, err error) {
	m = &manifest{Sums: map[string]packSum{}}
	m.Files, err = listFiles(p.dir)
	for _, c := range m.Files {
		if m.Bytes += c.Size; c.opened != nil {
			defer c.opened.Close()
		}
	}
	if err != nil {
		return nil, nil, err
	}
	index, err := openIndex(tmp)
	if err != nil {
		return nil, nil, err
	}
	if index != nil {
		defer index.Close()
		bytes, err1 := index.FileBytes()
		external, err2 := index.External()
		if err := errors.Join(err1, err2); err != nil {
			return nil, nil, err
		}
		if m.Bytes += bytes; !external && !p.shared {
			p.remote = nil
		} else if external && p.remote == nil {
			return nil, nil, object.ErrExternal
		}
	}
	if err := p.noteAbsent(tmp, m.Files, index); err != nil {
		return nil, nil, fmt.Errorf("compare the store with its content: %w", err)
	}
	listed, err := p.repo.listPacks(ctx)
	if err != nil {
		return nil, nil, err
	}
	if p.catalog, err = openCatalog(catalogName, listed, now); err != nil {
		return nil, nil, err
	}
	defer func() { err = errors.Join(err, p.catalog.close()) }()
	if err := p.checkRoom(m.Files, index, m.Bytes); err != nil {
		return nil, nil, err
	}
	p.meter = progress.start("copying objects, snapshots and images", m.Bytes)
	if err := p.run(ctx, func(fn func(*content) error) error { return eachContent(m.Files, index, fn) }); err != nil {
		return nil, nil, err
	}
	packs, err = p.catalog.finish(now)
	for _, pack := range packs {
		m.Packs, m.Sums[pack.name] = append(m.Packs, pack.name), pack.packSum
	}
	slices.Sort(m.Packs)
	m.Damaged = p.damaged.count
	return m, packs, err
}

// noteAbsent records the images and snapshots of the store in tmp that have no content to
// copy, as when a file system is not mounted. index may be nil.
func (p *packer) noteAbsent(tmp string, files []content, index *object.Index) error {
	images := map[string]bool{}
	for _, c := range files {
		images[c.sha256()] = true
	}
	if index != nil {
		stored, err := index.ImageHashes()
		if err != nil {
			return err
		}
		for _, hash := range stored {
			images[hash] = true
		}
	}
	usesObjects, err := ec2.EachContent(filepath.Join(tmp, StoreFile), func(id, hash string) (err error) {
		present := hash != "" && images[hash]
		if hash == "" && index != nil {
			present, err = index.HasDisk(id)
		}
		if !present {
			p.damaged.add(id)
		}
		return err
	})
	if usesObjects && index == nil {
		p.damaged.add(indexFile)
	}
	return err
}

// openIndex opens the object index of a front end's directory, or returns nil if it has none.
func openIndex(dir string) (*object.Index, error) {
	index, err := object.OpenIndex(filepath.Join(dir, indexFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return index, err
}

// listFiles returns the images and audit files of dir. The caller closes those that are open.
func listFiles(dir string) (out []content, err error) {
	for _, folder := range []string{imagesDir, auditDir} {
		paths, err := begunBy(filepath.Join(dir, folder), "")
		if err != nil {
			return out, err
		}
		for _, path := range paths {
			info, err := os.Stat(path)
			if err == nil && (!info.Mode().IsRegular() || strings.HasPrefix(info.Name(), ".")) {
				continue
			}
			c := content{Name: folder + "/" + filepath.Base(path)}
			if err == nil && folder == auditDir {
				c.opened, err = os.Open(path)
			}
			if errors.Is(err, fs.ErrNotExist) { // it was no longer needed before the backup began
				continue
			}
			if err != nil {
				return out, err
			}
			c.Size, c.Mode = info.Size(), info.Mode().Perm()
			c.Version = fmt.Sprintf("%x-%x", info.Size(), info.ModTime().UnixNano())
			out = append(out, c)
		}
	}
	return out, nil
}

// publish confirms that the target has every pack, and then stores the archive f under a free name.
func (r *repository) publish(ctx context.Context, f *os.File, packs []*packUse, now time.Time) (string, error) {
	listed, err := r.listPacks(ctx)
	if err != nil {
		return "", err
	}
	for _, p := range packs {
		if listed[p.name] != p.Size {
			return "", fmt.Errorf("the pack %s disappeared or changed during the backup", p.name)
		}
	}
	name, err := freeName(ctx, r, now)
	if err = cmp.Or(err, context.Cause(ctx)); err != nil {
		return "", err
	}
	return name, putFile(ctx, r, name, f)
}

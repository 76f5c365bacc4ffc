package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"eucad/store/base/file"
	"eucad/store/base/platform"
	"eucad/store/object"
)

// stagingDir holds files while they are restored. Each content folder has its own, because
// it may be a separate file system.
const stagingDir = ".restoring"

var contentDirs = map[string]fs.FileMode{objectsDir: 0o700, imagesDir: 0o711, auditDir: 0o700}

// An unpacker restores the content of a full backup into a front end's directory. It
// creates an empty staging file for each file that is needed, fills those from the packs,
// verifies them, and only then gives them their names.
type unpacker struct {
	repo     *repository
	manifest *manifest
	index    *object.Index  // nil: restore no blobs
	only     map[int64]bool // the blobs to restore; nil: all
	dir      string
	replaced string // directory for files that are in the way
	progress Progress

	mustMend    bool   // return ErrNothingLost if the directory has all objects, snapshots and images
	spaceAdvice string // for an operator whose disk is too small

	mu         sync.Mutex
	audit      map[string]bool // segments received of audit files, which have no checksum of their own
	unreadable problems        // packs
	missing    problems        // files
}

func (u *unpacker) each(fn func(*content) error) error {
	return eachContent(u.manifest.Files, u.index, func(c *content) error {
		if c.blob != nil && u.only != nil && !u.only[c.blob.ID] {
			return nil
		}
		return fn(c)
	})
}

// staged returns the staging file of a content id.
func (u *unpacker) staged(id string) (name string, ok bool) {
	folder, _, _ := strings.Cut(id, "/")
	_, ok = contentDirs[folder]
	return filepath.Join(u.dir, folder, stagingDir, strconv.Itoa(int(crc32.ChecksumIEEE([]byte(id))%64)),
		url.PathEscape(id)), ok
}

func (u *unpacker) clean() (err error) {
	for folder := range contentDirs {
		err = errors.Join(err, os.RemoveAll(filepath.Join(u.dir, folder, stagingDir)))
	}
	return err
}

// run restores the content. Unless partial is set, it changes nothing if any is unavailable.
func (u *unpacker) run(ctx context.Context, partial bool) (err error) {
	if err := u.clean(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, u.clean()) }()
	needed, err := u.stage(ctx)
	if err != nil {
		return err
	}
	if err := u.download(ctx, needed); err != nil {
		return err
	}
	if err := u.verify(ctx, needed); err != nil {
		return err
	}
	if u.missing.count > 0 && !partial {
		why := ""
		if u.unreadable.count > 0 {
			why = fmt.Sprintf("; unreadable packs in %s: %v", join(u.repo.place, u.repo.packs), &u.unreadable)
		}
		return fmt.Errorf("the backup lacks %d files (%v)%s; nothing was changed; use --partial to restore the rest",
			u.missing.count, &u.missing, why)
	}
	if err := u.syncFileSystems(); err != nil {
		return err
	}
	if err := u.each(u.commit); err != nil {
		return err
	}
	return u.syncFileSystems()
}

// stage creates a staging file for all content that the directory lacks, and returns its size.
func (u *unpacker) stage(ctx context.Context) (total int64, err error) {
	for folder, mode := range contentDirs {
		if err := file.MakeDir(filepath.Join(u.dir, folder), mode); err != nil {
			return 0, err
		}
	}
	meter := u.progress.start("checking existing files", u.manifest.Bytes)
	needed := map[string]int64{}
	err = u.each(func(c *content) error {
		defer meter.add(c.Size)
		name, ok := u.staged(c.id())
		if !ok || !filepath.IsLocal(c.Name) || path.Clean(c.Name) != c.Name {
			return fmt.Errorf("the backup contains the unknown file %.80q", c.Name)
		}
		folder, _, _ := strings.Cut(c.Name, "/")
		if folder != auditDir {
			if err := c.verify(ctx, filepath.Join(u.dir, c.Name)); !errors.Is(err, errDamaged) {
				return err
			}
		}
		needed[folder] += c.Size
		total += c.Size
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			return err
		}
		return os.WriteFile(name, nil, 0o600)
	})
	if _, images := needed[imagesDir]; err == nil && u.mustMend && !images && needed[objectsDir] == 0 {
		return 0, ErrNothingLost
	}
	for folder, size := range needed {
		if at := filepath.Join(u.dir, folder); err == nil && errors.Is(file.CheckRoom(at, size), file.ErrNoRoom) {
			err = fmt.Errorf("not enough free space for %d MiB in %s, in addition to the disk's reserve; %s",
				(size+1<<20-1)>>20, at, cmp.Or(u.spaceAdvice, "free some space and try again"))
		}
	}
	return total, err
}

// A writeError is a failure of this host's disk, as opposed to one of the backup.
type writeError struct{ error }

// download fills the staging files from the packs.
func (u *unpacker) download(ctx context.Context, needed int64) error {
	if needed == 0 {
		return nil
	}
	u.audit = map[string]bool{}
	meter := u.progress.start("restoring objects, snapshots and images", needed)
	queue := make(chan string, len(u.manifest.Packs))
	for _, name := range u.manifest.Packs {
		queue <- name
	}
	close(queue)
	g, ctx := errgroup.WithContext(ctx)
	for range packWorkers {
		g.Go(func() error {
			buf := make([]byte, segmentSize)
			for name := range queue {
				err := u.repo.readPack(ctx, name, buf, func(key string, b []byte) error {
					if err := u.write(key, b, meter); err != nil {
						return writeError{err}
					}
					return nil
				})
				if w, ok := errors.AsType[writeError](err); ok {
					return w.error
				}
				if ctx.Err() != nil {
					return context.Cause(ctx)
				}
				if err != nil { // verify decides whether it held anything that is needed
					u.mu.Lock()
					u.unreadable.add(fmt.Sprintf("%s (%v)", name, s3Error(err)))
					u.mu.Unlock()
				}
			}
			return nil
		})
	}
	return g.Wait()
}

// write stores a segment if its file is staged. Packs also hold segments of other backups.
func (u *unpacker) write(key string, b []byte, meter *meter) error {
	at := strings.LastIndex(key, "+")
	start, err := strconv.ParseInt(key[at+1:], 10, 64)
	name, ok := u.staged(key[:max(at, 0)])
	if err != nil || !ok {
		return nil
	}
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if strings.HasPrefix(key, auditDir+"/") {
		u.mu.Lock()
		u.audit[key] = true
		u.mu.Unlock()
	}
	meter.add(int64(len(b)))
	_, err = f.WriteAt(b, start)
	return errors.Join(err, f.Close())
}

// verify removes the staging files that are incomplete or damaged, and notes them as missing.
func (u *unpacker) verify(ctx context.Context, needed int64) error {
	meter := u.progress.start("verifying restored files", needed)
	return u.each(func(c *content) error {
		name, _ := u.staged(c.id())
		if _, err := os.Stat(name); errors.Is(err, fs.ErrNotExist) { // the directory has it already
			return nil
		}
		err := c.verify(ctx, name)
		for s := range c.segments {
			if err == nil && path.Dir(c.Name) == auditDir && !u.audit[s.key()] {
				err = errDamaged
			}
		}
		if meter.add(c.Size); !errors.Is(err, errDamaged) {
			return err
		}
		u.missing.add(c.Name)
		return os.Remove(name)
	})
}

// commit gives a staging file its name. A different file of that name is kept in u.replaced.
func (u *unpacker) commit(c *content) error {
	from, _ := u.staged(c.id())
	to := filepath.Join(u.dir, c.Name)
	if err := os.Chmod(from, c.Mode.Perm()); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if _, err := os.Lstat(to); err == nil {
		if path.Dir(c.Name) == auditDir && continues(to, from) {
			return nil
		}
		if err := (rename{from: to, to: filepath.Join(u.replaced, c.Name)}).do(); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	if err := os.Rename(from, to); !errors.Is(err, unix.EXDEV) {
		return err
	}
	return rename{from: from, to: to}.do() // objects/blobs is a mount point
}

// continues reports whether the audit file newer begins with all of the file older.
func continues(newer, older string) bool {
	a, err1 := os.ReadFile(newer)
	b, err2 := os.ReadFile(older)
	return err1 == nil && err2 == nil && bytes.HasPrefix(a, b)
}

// syncFileSystems makes the content durable, which costs far less than an fsync for each file.
func (u *unpacker) syncFileSystems() error {
	for folder := range contentDirs {
		f, err := os.Open(filepath.Join(u.dir, folder))
		if err != nil {
			return err
		}
		if err := errors.Join(platform.SyncFileSystem(f), f.Close()); err != nil {
			return fmt.Errorf("sync %s: %w", f.Name(), err)
		}
	}
	return nil
}

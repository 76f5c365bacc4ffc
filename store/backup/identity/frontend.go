package identity

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"os"
	"path/filepath"

	"eucad/store"
	"eucad/store/base/marker"
	"eucad/store/object"
	"eucad/store/sql/postgres"
)

// The arguments of eucad storage accept that name a front end's storage.
const (
	Objects = "objects"
	Images  = "images"
	Bucket  = "bucket"
)

// A FrontEnd says where a front end has its object index, its blobs and its image files.
type FrontEnd struct {
	Dir      string         // the state directory
	IndexDir string         // stands in for Dir as the place of the index, if that is a copy
	Term     *postgres.Term // nil for an index in SQLite
}

func (f FrontEnd) indexDir() string { return filepath.Join(cmp.Or(f.IndexDir, f.Dir), Objects) }
func (f FrontEnd) blobDir() string  { return filepath.Join(f.Dir, Objects, object.BlobsDir) }
func (f FrontEnd) imageDir() string { return filepath.Join(f.Dir, Images) }

// with calls fn with the front end's storage.
func (f FrontEnd) with(fn func(index, blobs, images Storage) error) error {
	probe, err := object.OpenProbe(f.indexDir(), f.Term)
	if err != nil {
		return err
	}
	defer probe.Close()
	blobs, err1 := marker.Read(f.blobDir())
	images, err2 := marker.Read(f.imageDir())
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	return fn(f.index(probe), f.blobs(blobs, probe), f.images(images))
}

// Verify returns a *Mismatch unless all storage of the front end is the cloud's. It changes nothing.
func (f FrontEnd) Verify(ctx context.Context, rx store.Rx) error {
	return f.with(func(index, blobs, images Storage) error { return verifyAll(ctx, rx, index, blobs, images) })
}

func verifyAll(ctx context.Context, rx store.Rx, all ...Storage) error {
	for _, s := range all {
		if err := s.Verify(ctx, rx); err != nil {
			return err
		}
	}
	return nil
}

// OpenObjects opens the object store of the front end in dir, if all its storage is the cloud's, and binds that.
func OpenObjects(ctx context.Context, db *store.DB, dir string, o object.Options) (objects *object.Store, err error) {
	f := FrontEnd{Dir: dir, Term: o.Term}
	err = f.with(func(index, blobs, images Storage) error {
		used, unmarked := []Storage{index}, map[string]string{}
		use := func(s *Storage, dir string, holdsOnlyCopy bool) {
			if !holdsOnlyCopy {
				s.id = anyID
				return
			}
			if used = append(used, *s); s.id == "" {
				s.id = rand.Text()
				unmarked[dir] = s.id
			}
		}
		use(&blobs, f.blobDir(), o.Blobs == nil)
		use(&images, f.imageDir(), o.Term == nil)
		err := db.Read(ctx, func(rx store.Rx) error { return verifyAll(ctx, rx, used...) })
		if err != nil {
			return err
		}
		if objects, err = object.Open(f.indexDir(), o); err != nil {
			return err
		}
		index.id = objects.ID()
		if err := bind(ctx, db, unmarked, index, blobs, images); err != nil { // a full disk must not prevent a start
			slog.Warn("cannot record the identity of the storage; the next start tries again", "err", err)
		}
		if o.Blobs == nil {
			objects.GuardDirectory(Guard(f.blobDir(), "the object directory", db.Troubles()))
		}
		return nil
	})
	return objects, err
}

// bind records IDs, and then writes the new ones to their directories. After a crash in between, a directory is still
// unmarked, and passes by its content as it did before.
func bind(ctx context.Context, db *store.DB, unmarked map[string]string, all ...Storage) error {
	err := db.Write(ctx, func(tx store.Tx) error {
		isNew, err := store.Accounts.None(ctx, tx)
		if err == nil && isNew {
			err = tx.PutSetting(ctx, bornBoundSetting, "1")
		}
		return errors.Join(err, acceptAll(ctx, tx, all...))
	})
	for dir, id := range unmarked {
		if err == nil {
			err = errors.Join(os.MkdirAll(dir, 0o700), marker.Write(dir, id))
		}
	}
	return err
}

func acceptAll(ctx context.Context, tx store.Tx, all ...Storage) error {
	for _, s := range all {
		if err := s.Accept(ctx, tx); err != nil {
			return err
		}
	}
	return nil
}

// Restored binds a restored store to the storage that the restore fills, and whose gaps it reports. Volume pools keep
// their identity: a restore cannot see whether they are lost.
func (f FrontEnd) Restored(ctx context.Context, db *store.DB) error {
	return f.with(func(index, blobs, images Storage) error {
		return db.Write(ctx, func(tx store.Tx) error {
			// A pool without a record may have been bound after the backup.
			return errors.Join(tx.PutSetting(ctx, bornBoundSetting, ""), acceptAll(ctx, tx, index, blobs, images))
		})
	})
}

// TrustUnbound lets OpenObjects bind any index and image directory, unless they are bound already. It is for the
// simulator, whose early versions recorded images and snapshots without storing them.
func TrustUnbound(ctx context.Context, db *store.DB) error {
	index, images := Storage{key: indexKey}, Storage{key: Images}
	return db.Write(ctx, func(tx store.Tx) error {
		if recorded, err := index.recorded(ctx, tx.Rx); recorded != "" || err != nil {
			return err
		}
		return acceptAll(ctx, tx, index, images)
	})
}

// ErrNotRefused says that there is nothing to accept.
var ErrNotRefused = errors.New("this storage already belongs to the cloud; nothing was changed")

// Accept accepts Objects, Images or the Bucket as they are now. The front end must be stopped.
func (f FrontEnd) Accept(ctx context.Context, db *store.DB, which string) error {
	if which == Bucket {
		if err := object.AbandonBucket(f.indexDir(), f.Term); err != nil {
			return err
		}
		return db.Write(ctx, func(tx store.Tx) error { return RecordLoss(ctx, tx) })
	}
	return f.with(func(index, blobs, images Storage) error {
		all := map[string][]Storage{Objects: {index, blobs}, Images: {images}}[which]
		if err := db.Read(ctx, func(rx store.Rx) error { return verifyAll(ctx, rx, all...) }); !IsMismatch(err) {
			return cmp.Or(err, ErrNotRefused)
		}
		if which == Objects {
			if err := object.AbandonBlobs(f.indexDir(), f.Term); err != nil {
				return err
			}
		}
		return db.Write(ctx, func(tx store.Tx) error { return errors.Join(RecordLoss(ctx, tx), acceptAll(ctx, tx, all...)) })
	})
}

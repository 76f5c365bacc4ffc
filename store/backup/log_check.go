package backup

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"eucad/store"
	"eucad/store/backup/redo"
	"eucad/store/sql/capture"
	"eucad/store/sql/sqlite"
)

// RefuseOldStore fails if the log in dir has changes that its SQLite store lacks. Running on such a copy would revive
// revoked keys, and would make its fork the newest log.
func RefuseOldStore(ctx context.Context, dir string) error {
	old, err := isOldStore(ctx, dir)
	if err != nil { // the start reports an unusable store or key better
		slog.Debug("cannot compare the store with its log", "err", err)
	}
	if !old {
		return nil
	}
	return fmt.Errorf("%s is an old copy: the continuous log has later changes; to get them back, run eucad restore "+
		"with a backup from eucad backup list; to go back on purpose, add --rewind TIME", records(dir).Store)
}

func isOldStore(ctx context.Context, dir string) (bool, error) {
	file := records(dir).Store
	key, err1 := findKey(dir, "")
	storeKey, err2 := os.ReadFile(file + store.KeySuffix)
	epoch, err3 := store.ReadEpoch(file)
	var own capture.Position
	err4 := store.ReadFile(file, func(c *sqlite.Conn) (err error) {
		own, err = capture.Current(&sqlite.Engine{Conn: c})
		return err
	})
	if err := errors.Join(err1, err2, err3, err4); err != nil || own == 0 {
		return false, err
	}
	repo, err := openRepository(filepath.Join(dir, Dir), key)
	if err != nil {
		return false, err
	}
	files, err := redo.Log{Database: storeLog, Key: storeKey}.Find(ctx, repo.log)
	if err != nil {
		return false, err
	}
	logEpoch, end, err := files.End(ctx)
	return int64(logEpoch) >= epoch && end > own, err
}

// verifyLog reads the logs that continue the newest backup, as a restore would.
func (r *repository) verifyLog(ctx context.Context) error {
	all, err := r.bases(ctx)
	if err != nil || len(all) == 0 {
		return err
	}
	key, err := r.storeKey(ctx, all[0].name)
	if err != nil {
		return fmt.Errorf("read %s: %w", join(r.place, all[0].name), err)
	}
	for n, from := range []capture.Position{all[0].Store, all[0].Index} {
		files, err := redo.Log{Database: logNames[n], Key: key}.Find(ctx, r.log)
		var short error
		if err == nil {
			short, err = files.Verify(ctx, from)
		}
		if short != nil {
			return fmt.Errorf("the continuous log in %s is damaged: %w; restart eucad, which begins a new file, and "+
				"then make a backup there", r.place, short)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a running cloud replaces parts by their whole file
			return fmt.Errorf("read the continuous log in %s: %w", r.place, err)
		}
	}
	return nil
}

// storeKey returns the store's key from an archive.
func (r *repository) storeKey(ctx context.Context, name string) ([]byte, error) {
	in, err := r.open(ctx, name)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	unpacked, err := unseal(in, r.key)
	if err != nil {
		return nil, err
	}
	defer unpacked.Close()
	for archive := tar.NewReader(unpacked); ; {
		h, err := archive.Next()
		if err != nil {
			return nil, err
		}
		if h.Name == StoreFile+store.KeySuffix {
			return io.ReadAll(io.LimitReader(archive, 1<<10))
		}
	}
}

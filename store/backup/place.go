package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// scheme begins the place of a backup that is in a bucket: s3://BUCKET/KEY.
const scheme = "s3://"

// CopyTo copies the backup at path into a directory or below s3://BUCKET/PREFIX, and
// returns where the copy is.
func CopyTo(ctx context.Context, path, to string) (at string, err error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	at = join(to, filepath.Base(path))
	if same, err := filepath.Abs(at); err == nil && same == path {
		return at, nil
	}
	t, err := openTarget(to)
	if err != nil {
		return "", err
	}
	name := filepath.Base(path)
	if other, err := t.open(ctx, name); err == nil { // a full backup, or one of another cloud, from the same second
		other.Close()
		made, _ := Made(path)
		if name, err = freeName(ctx, t, made); err != nil {
			return "", err
		}
	}
	if err := putFile(ctx, t, name, f); err != nil {
		return "", fmt.Errorf("copy the backup to %s: %w", to, explainFull(err))
	}
	return join(to, name), nil
}

// explainFull adds the remedy to the error of a full disk.
func explainFull(err error) error {
	if IsDiskFull(err) {
		return fmt.Errorf("%w; earlier backups are intact; free some space, for example with eucad backup prune", err)
	}
	return err
}

// IsDiskFull reports whether a backup failed for lack of space.
func IsDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// InTarget reports whether the backup at a location was written to the target place.
func InTarget(place, at string) bool { return at == join(place, filepath.Base(at)) }

// Vanished reports whether the target place no longer lists a backup that was written to it.
func Vanished(ctx context.Context, place, at string) (bool, error) {
	name := filepath.Base(at)
	t, err := openTarget(place)
	if err != nil {
		return false, err
	}
	found := false
	if err := t.walk(ctx, "", func(other string, _ int64, _ time.Time) { found = found || other == name }); err != nil {
		return false, fmt.Errorf("list %s: %w", place, err)
	}
	return !found, nil
}

// Open opens the backup at, a file or s3://BUCKET/KEY.
func Open(ctx context.Context, at string) (r io.ReadCloser, err error) {
	if !strings.HasPrefix(at, scheme) {
		return os.Open(at)
	}
	t, err := openTarget(placeOf(at))
	if err == nil {
		r, err = t.open(ctx, path.Base(at))
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", at, err)
	}
	return r, nil
}

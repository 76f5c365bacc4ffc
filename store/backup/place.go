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

	"eucad/store/sql/postgres"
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

// CheckTarget returns an error if place is a mistyped URL, or a bucket of the cloud in dir
// itself. The access key identifies the cloud under any of its addresses.
func CheckTarget(ctx context.Context, dir string, db *postgres.Database, place string) error {
	if !strings.HasPrefix(place, scheme) {
		if strings.Contains(place, "://") || strings.HasPrefix(strings.ToLower(place), "s3:") {
			return fmt.Errorf("%q is neither a directory nor s3://BUCKET/PREFIX", place) // it would become a local directory
		}
		return nil
	}
	if err := Settled(dir); err != nil {
		return err
	}
	own, err := hasAccessKey(ctx, dir, db, targetEnv("AWS_ACCESS_KEY_ID"))
	if own {
		return fmt.Errorf("%s is in this cloud itself, so the backup would be lost with it; set AWS_ENDPOINT_URL_S3, "+
			"AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for another S3 service", place)
	}
	return err
}

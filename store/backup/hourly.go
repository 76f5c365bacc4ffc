package backup

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"filippo.io/age"

	"eucad/store/base/crash"
)

// hourlyPolicy keeps the newest backups in Dir, for mistakes, and one per day, for damage that is noticed late. The
// rule by hours keeps a burst of backups for new KMS keys from displacing the others.
var hourlyPolicy = Policy{Last: 6, hourly: 6, Daily: 7}

// PruneHourly removes the superfluous backups in Dir of the front end in dir. Those that are damaged or dated in the
// future do not count as kept. Unless among is nil, it removes only backups that among names.
func PruneHourly(dir string, among []string, now time.Time) error {
	backups, key, err := prepare(dir)
	if err != nil {
		return err
	}
	lock, err := lockBackups(backups)
	if err != nil {
		return err
	}
	defer lock.Close()
	all, err := List(backups)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(path string) bool {
		made, _ := Made(path)
		return InFuture(made, now) || among != nil && !slices.Contains(among, path)
	})
	// Whether a backup is kept depends only on newer ones, so one pass from the newest suffices.
	gone := superfluous(all)
	for _, path := range slices.Clone(all) {
		if len(gone) == 0 || slices.Contains(gone, path) {
			continue
		}
		if err := verifyFile(path, key); err != nil {
			slog.Warn("a backup is unreadable, so an older one is kept", "file", filepath.Base(path), "err", err)
			all = slices.DeleteFunc(all, func(other string) bool { return other == path })
			gone = superfluous(all)
		}
	}
	for _, path := range gone {
		crash.Before("remove", path)
		err = errors.Join(err, os.Remove(path))
	}
	return err
}

// verifyFile authenticates an archive without decompressing it, which was tested when it was written.
func verifyFile(path string, key age.Identity) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return authenticate(f, key)
}

// superfluous returns which of all backups, the newest first, need not be kept.
func superfluous(all []string) (out []string) {
	times := make([]time.Time, len(all))
	for n, path := range all {
		times[n], _ = Made(path)
	}
	for n, keep := range hourlyPolicy.keeps(times) {
		if !keep {
			out = append(out, all[n])
		}
	}
	return out
}

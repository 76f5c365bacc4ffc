package backup

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"
	"sync"
	"time"

	"filippo.io/age"

	"eucad/store/base/clock"
)

// A repository is one cloud's part of a target. Packs, locks and logs are in folders named after
// the cloud's key, so that clouds that share a target never prune each other's data.
type repository struct {
	target
	place        string
	key          *age.X25519Identity
	packs, locks string // folders
	log          logFolder
}

func openRepository(place string, key *age.X25519Identity) (*repository, error) {
	t, err := openTarget(place)
	id := shortHash(key.Recipient().String())
	return &repository{t, place, key, "packs/" + id + "/", "locks/" + id + "/", logFolder{t, "log/" + id + "/"}}, err
}

func shortHash(s string) string {
	sum := sha256.Sum256([]byte(s))
	return hex.EncodeToString(sum[:8])
}

// listPacks returns the size of each pack by name.
func (r *repository) listPacks(ctx context.Context) (map[string]int64, error) {
	sizes := map[string]int64{}
	err := r.walk(ctx, r.packs, func(name string, size int64, _ time.Time) { sizes[path.Base(name)] = size })
	return sizes, err
}

// requireBackups returns an error if the target has no backup.
func (r *repository) requireBackups(ctx context.Context) error {
	found := false
	err := r.walk(ctx, "", func(name string, _ int64, _ time.Time) { found = found || strings.HasSuffix(name, suffix) })
	if err != nil || found {
		return err
	}
	return fmt.Errorf("%s no longer has its backups; mount it, or start over with eucad backup --to %[1]s",
		r.place)
}

// S3 has no locks, so each run announces itself with a file and then looks for others.
// Backups may overlap; a prune must run alone.
const (
	backupLock = "backup-"
	pruneLock  = "prune-"

	lockRefresh = time.Minute
	lockExpiry  = 10 * time.Minute // after which a lock counts as left by a dead process
)

// lock announces a run of some kind until unlock is called. owner names the state
// directory, in which only one run exists at a time, so that a run replaces the lock of a
// killed predecessor. The returned context ends if the lock cannot be refreshed.
func (r *repository) lock(ctx context.Context, kind, owner string) (_ context.Context, unlock func(), err error) {
	name := r.locks + kind + owner
	refresh := func(ctx context.Context) error { // the file is empty, so that a full disk can be pruned
		return r.put(ctx, name, 0, func(io.Writer) error { return nil })
	}
	if err := refresh(ctx); err != nil {
		return nil, nil, fmt.Errorf("write to %s: %w", r.place, err)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var refresher sync.WaitGroup
	refresher.Go(func() {
		for last := time.Now(); clock.Sleep(ctx, clock.System, lockRefresh); {
			if err := refresh(ctx); err == nil {
				last = time.Now()
			} else if time.Since(last) > lockExpiry/2 {
				cancel(fmt.Errorf("refresh the lock in %s: %w", r.place, err))
			}
		}
	})
	unlock = func() {
		cancel(nil)
		refresher.Wait()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
		defer cancel()
		_ = r.remove(ctx, name) // it expires otherwise
	}
	if err := r.checkLocks(ctx, name, owner); err != nil {
		unlock()
		return nil, nil, err
	}
	return ctx, unlock, nil
}

// checkLocks returns an error if a lock conflicts with ours. It removes stale locks, and
// what interrupted runs have left if no other run is active.
func (r *repository) checkLocks(ctx context.Context, ours, owner string) error {
	locks := map[string]time.Time{}
	if err := r.walk(ctx, r.locks, func(name string, _ int64, at time.Time) { locks[name] = at }); err != nil {
		return err
	}
	now, ok := locks[ours] // by the target's clock, like the others
	if !ok {
		return fmt.Errorf("%s does not list the file that was just written to it", r.place)
	}
	delete(locks, ours)
	alone := true
	var errs []error
	for name, at := range locks {
		switch {
		case strings.HasSuffix(name, owner) || now.Sub(at) > lockExpiry:
			_ = r.remove(ctx, name) // backups need no permission to delete
		case strings.HasPrefix(name, r.locks+pruneLock) || strings.HasPrefix(ours, r.locks+pruneLock):
			errs = append(errs, fmt.Errorf("another backup or prune is running (%s); try again when it has finished, "+
				"or %v after it was killed", join(r.place, name), lockExpiry))
		default:
			alone = false
		}
	}
	if len(errs) > 0 || !alone {
		return errors.Join(errs...)
	}
	return r.sweep(ctx, r.packs)
}

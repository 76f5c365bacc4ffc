package frontend

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"sync"

	"eucad/api/s3"
	"eucad/net/guard"
	"eucad/roles/config"
	"eucad/roles/frontend/gate"
	"eucad/store"
	"eucad/store/backup/identity"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/object"
	"eucad/store/object/remote"
	"eucad/store/sql/postgres"
)

// objects are what S3's clients have in this cloud.
type objects struct {
	s3.Server
	db      *store.DB
	limitMu sync.Mutex
	limits  map[string]knownLimits // by account
}

const maxKnownLimits = 1 << 16

type knownLimits struct {
	cloud.Limits
	rev uint64 // of the store that says so
}

// openObjectStore opens the store that holds S3's objects and the blocks of snapshots.
func openObjectStore(ctx context.Context, cfg config.Config, db *store.DB, term *postgres.Term) (*object.Store, error) {
	restored, err := wasRestored(ctx, db)
	if err == nil && cfg.Hypervisor == "sim" {
		err = identity.TrustUnbound(ctx, db)
	}
	if err != nil {
		return nil, err
	}
	opt := object.Options{Troubles: db.Troubles(), Restored: restored, Sealer: db, Term: term,
		Capture: cfg.BackupEvery > 0}
	if cfg.Objects != "" {
		b, err := remote.Open(cfg.Objects, os.Getenv)
		if err != nil {
			return nil, fmt.Errorf("--objects: %w", err)
		}
		if u, err := url.Parse(cfg.Endpoint); err == nil && u.Host == b.Host() { // as eucad credentials --env sets it
			return nil, fmt.Errorf("--objects: AWS_ENDPOINT_URL_S3 is this cloud itself, at %s", u.Host)
		}
		opt.Blobs = b
	}
	all, err := identity.OpenObjects(ctx, db, cfg.Dir, opt)
	if err != nil {
		return nil, err
	}
	if err := s3.MigratePolicies(ctx, all); err != nil {
		return nil, errors.Join(err, all.Close())
	}
	return all, nil
}

// newObjects returns S3. It is served at the address of the other APIs: every S3 client
// identifies itself as one, so one port and one certificate are enough.
func newObjects(db *store.DB, cfg config.Config, all *object.Store, g *gate.Gate) *objects {
	o := &objects{db: db, limits: map[string]knownLimits{}}
	o.Server = s3.Server{Store: all, Region: cfg.Region, Limits: o.limitsOf, Welcome: guard.Welcome,
		AccessLogs: new(s3.AccessLogs), PlainBuckets: cfg.PlainBuckets}
	g.Protect(&o.Server)
	if u, err := url.Parse(cfg.Endpoint); err == nil {
		o.Host = u.Hostname()
	}
	if u, err := url.Parse(cfg.ConsoleURL); err == nil {
		o.ConsoleHost = u.Hostname()
	}
	if cfg.Objects == "" {
		o.Dir = filepath.Join(cfg.Dir, "objects")
	}
	return o
}

// limitsOf returns what an account may have. What it found stays good while the store
// stays as it is.
func (o *objects) limitsOf(ctx context.Context, account string) (cloud.Limits, error) {
	rev := o.db.Rev()
	o.limitMu.Lock()
	known, ok := o.limits[account]
	o.limitMu.Unlock()
	if ok && known.rev == rev {
		return known.Limits, nil
	}
	err := o.db.Read(ctx, func(rx store.Rx) (err error) {
		known.Limits, err = rx.Limits(ctx, account)
		return err
	})
	if err != nil {
		return known.Limits, err
	}
	known.rev = rev
	o.limitMu.Lock()
	defer o.limitMu.Unlock()
	if len(o.limits) >= maxKnownLimits {
		clear(o.limits)
	}
	o.limits[account] = known
	return known.Limits, nil
}

// bucketOwner returns the account that owns a bucket.
func (o *objects) bucketOwner(name string) (account string, ok bool) {
	b, err := o.Store.Bucket(name)
	if err != nil {
		return "", false
	}
	return b.Owner, true
}

// checkDeletion refuses to delete an account that has locked objects: without its keys nobody could lift a legal hold.
// It also protects other accounts' data under its KMS keys.
func (f *FrontEnd) checkDeletion(ctx context.Context, account string) error {
	for _, b := range f.objects.Store.Buckets(account) {
		n, err := f.objects.Store.CountLocked(ctx, b)
		if err != nil {
			return err
		}
		if n > 0 {
			return cloud.Faultf("InvalidParameterValue", "The account cannot be deleted: bucket %s has %d locked object "+
				"versions. Suspend the account until their locks end, or override them with 'eucad account lift-locks %s'.",
				b.Name, n, account)
		}
	}
	if err := f.db.Read(ctx, func(rx store.Rx) error { return ec2.CheckNoLocks(ctx, rx, account) }); err != nil {
		return err
	}
	return f.Disks.CheckSharedKeys(ctx, account)
}

// wasRestored reports whether the store was ever restored from a backup.
func wasRestored(ctx context.Context, db *store.DB) (restored bool, err error) {
	err = db.Read(ctx, func(rx store.Rx) (err error) {
		restored, err = rx.Restored(ctx)
		return err
	})
	return restored, err
}

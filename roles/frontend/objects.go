package frontend

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/api/s3"
	"eucad/net/guard"
	"eucad/roles/loop"
	"eucad/store"
	"eucad/store/clock"
	"eucad/store/cloud"
	"eucad/store/object"
	"eucad/store/object/remote"
)

// objects are what S3's clients have in this cloud.
type objects struct {
	s3.Server
	f         *FrontEnd
	endpoints *endpoints
	contents  *contents
	expire    *loop.Loop // has life cycles end objects
	empty     *loop.Loop // empties the buckets of accounts that are being deleted
	limitMu   sync.Mutex
	limits    map[string]knownLimits // by account
}

type knownLimits struct {
	cloud.Limits
	rev uint64 // of the store that says so
}

// openObjects opens the store of objects. It is served at the address of the other
// APIs: every client of S3's shows that it is one, and so one port, one certificate
// and one way in are enough.
func (f *FrontEnd) openObjects() error {
	opt := object.Options{Troubles: f.db.Troubles()}
	if f.cfg.Objects != "" {
		b, err := remote.Open(f.cfg.Objects, os.Getenv)
		if err != nil {
			return fmt.Errorf("--objects: %w", err)
		}
		if u, err := url.Parse(f.cfg.Endpoint); err == nil && u.Host == b.Host() { // as eucad credentials --env sets it
			return fmt.Errorf("--objects: AWS_ENDPOINT_URL_S3 is this cloud itself, at %s", u.Host)
		}
		opt.Blobs = b
	}
	all, err := object.Open(filepath.Join(f.cfg.Dir, "objects"), opt)
	if err != nil {
		return err
	}
	o := &objects{f: f, limits: map[string]knownLimits{}}
	o.Server = s3.Server{Store: all, Region: f.cfg.Region, Open: f.gate.Open, OpenForm: f.gate.OpenForm,
		Limits: o.limitsOf, Admit: f.admit, Suspended: f.suspended.has, Done: f.done, Welcome: guard.Welcome}
	if u, err := url.Parse(f.cfg.Endpoint); err == nil {
		o.Host = u.Hostname()
	}
	inside := o.Server
	inside.Host = cloud.S3Host(cloud.PrivateDomain(f.cfg.Region))
	o.endpoints = &endpoints{db: f.db, server: inside, conns: make(chan net.Conn)}
	o.expire = loop.New(clock.System, f.db.Troubles(), "life cycles of objects", time.Hour,
		func(ctx context.Context) error {
			return o.Expire(ctx, time.Now())
		})
	o.empty = loop.New(clock.System, f.db.Troubles(), "buckets of deleted accounts", time.Hour, o.emptyDeleted)
	o.contents = &contents{Disks: all.Disks(), db: f.db, open: f.opt.OpenImage, images: map[string]Image{}}
	f.objects = o
	return nil
}

func (o *objects) run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return o.endpoints.run(ctx) })
	g.Go(func() error { return o.expire.Run(ctx) })
	g.Go(func() error { return o.empty.Run(ctx) })
	return g.Wait()
}

// limitsOf returns what an account may have. What it found stays good while the store
// stays as it is.
func (o *objects) limitsOf(ctx context.Context, account string) (cloud.Limits, error) {
	rev := o.f.db.Rev()
	o.limitMu.Lock()
	known, ok := o.limits[account]
	o.limitMu.Unlock()
	if ok && known.rev == rev {
		return known.Limits, nil
	}
	err := o.f.db.Read(ctx, func(rx store.Rx) (err error) {
		known.Limits, err = rx.Limits(ctx, account)
		return err
	})
	if err != nil {
		return known.Limits, err
	}
	known.rev = rev
	o.limitMu.Lock()
	defer o.limitMu.Unlock()
	if len(o.limits) >= keyringMax {
		clear(o.limits)
	}
	o.limits[account] = known
	return known.Limits, nil
}

// deliver puts a file of the cloud's into a bucket of an account's.
func (f *FrontEnd) deliver(ctx context.Context, account, bucket, key string, in io.Reader) error {
	switch {
	case f.opt.Deliver != nil:
		return f.opt.Deliver(ctx, account, bucket, key, in)
	case f.objects == nil:
		return errors.New("this cloud has no S3")
	}
	return f.objects.Deliver(ctx, account, bucket, key, "application/octet-stream", in)
}

// bucketOwner returns whose a bucket is.
func (f *FrontEnd) bucketOwner(name string) (account string, ok bool) {
	b, err := f.objects.Store.Bucket(name)
	if err != nil {
		return "", false
	}
	return b.Owner, true
}

// bucketsLeft returns the buckets of an account that is being deleted, and has them go.
func (f *FrontEnd) bucketsLeft(account string) (names []string) {
	if f.objects == nil {
		return nil
	}
	for _, b := range f.objects.Store.Buckets(account) {
		names = append(names, b.Name)
	}
	if len(names) > 0 {
		f.objects.empty.Wake()
	}
	return names
}

func (o *objects) emptyDeleted(ctx context.Context) error {
	var gone []cloud.Account
	err := o.f.db.Read(ctx, func(rx store.Rx) (err error) {
		gone, err = rx.AccountsMoving(ctx)
		return err
	})
	for _, a := range gone {
		if err == nil && len(o.Store.Buckets(a.ID)) > 0 {
			err = o.Empty(ctx, a.ID)
			o.f.Control.Wake()
		}
	}
	return err
}

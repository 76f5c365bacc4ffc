// Package serviceguest runs the virtual machines in which services do their tenants' work.
//
// A service guest is an instance of its tenant's companion account, so no action of EC2 shows it, and placement, plans
// and networks treat it like any other. It boots from packs, and eucad's own binary supervises it (roles/supervisor).
// Its tenant may become root in it, so it has no credential of the cloud, and nothing that it sends is trusted.
//
// A Guest is disposable: only the process that has started it uses it, and the next one terminates it. A durable guest
// has a volume, and lasts until its service removes it; see Keeper.Launch.
package serviceguest

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/ec2"
)

// watchEvery is how soon a guest notices a drain, a suspension or a newer pack.
const watchEvery = time.Second

// Options are what a Keeper uses.
type Options struct {
	DB     *store.DB
	Zones  func() []string
	Policy place.Policy

	PublicRange netip.Prefix // see cloud.Site

	// Attach connects to a port of a running instance.
	Attach func(ctx context.Context, i cloud.Instance, port string) (io.ReadWriteCloser, error)

	// Supervisor stores the disk with this program among the images.
	Supervisor func(context.Context) (cloud.PackFile, error)

	// Simulated guests need no packs, and cannot be called.
	Simulated bool
}

// A Keeper starts, watches and terminates service guests.
type Keeper struct {
	Options
	wake chan struct{}

	supervisor struct {
		sync.Mutex
		installed bool
	}

	mu     sync.Mutex
	guests map[string]*Guest
	ending map[string]string // why, by ID, until that is stored
	ended  []*Guest          // lately; see leaving
}

// New returns a Keeper, whose guests are not watched or terminated before Run.
func New(o Options) *Keeper {
	return &Keeper{Options: o, wake: make(chan struct{}, 1), guests: map[string]*Guest{}, ending: map[string]string{}}
}

func (k *Keeper) signal() {
	select {
	case k.wake <- struct{}{}:
	default:
	}
}

// Run works until ctx ends. It sleeps while there is no guest.
func (k *Keeper) Run(ctx context.Context) error {
	for swept := false; ctx.Err() == nil; {
		var err error
		if !swept {
			err = k.sweep(ctx)
			swept = err == nil
		}
		if err = errors.Join(err, k.watch(ctx), k.terminate(ctx)); ctx.Err() == nil {
			k.DB.Troubles().Note("service guests", err, "")
		}
		k.sleep(ctx, err != nil || len(k.all()) > 0)
	}
	for _, g := range k.all() {
		g.End("eucad has stopped")
	}
	return nil
}

func (k *Keeper) sleep(ctx context.Context, briefly bool) {
	var due <-chan time.Time
	if briefly {
		t := k.DB.Clock().NewTimer(watchEvery)
		defer t.Stop()
		due = t.C()
	}
	select {
	case <-ctx.Done():
	case <-k.wake:
	case <-due:
	}
}

func (k *Keeper) all() []*Guest {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Collect(maps.Values(k.guests))
}

// sweep finds the guests of earlier processes.
func (k *Keeper) sweep(ctx context.Context) error {
	return k.DB.Read(ctx, func(rx store.Rx) error {
		companions, err := rx.Companions(ctx)
		for _, a := range companions {
			instances, readErr := ec2.ServiceGuests(ctx, rx, a.ID)
			err = errors.Join(err, readErr)
			k.mu.Lock()
			for _, i := range instances {
				if k.guests[i.ID] == nil && !i.Ending() && i.Disposable() {
					k.ending[i.ID] = "the front end has restarted"
				}
			}
			k.mu.Unlock()
		}
		return err
	})
}

// terminate stores what Guest.End has decided.
func (k *Keeper) terminate(ctx context.Context) (err error) {
	k.mu.Lock()
	ending := maps.Clone(k.ending)
	k.mu.Unlock()
	for id, why := range ending {
		failed := k.DB.Write(ctx, func(tx store.Tx) error { return ec2.EndServiceGuest(ctx, tx, id, why) })
		if err = errors.Join(err, failed); failed == nil {
			k.mu.Lock()
			delete(k.ending, id)
			k.mu.Unlock()
		}
	}
	return err
}

// watch compares each started guest with the store.
func (k *Keeper) watch(ctx context.Context) (err error) {
	for _, g := range k.all() {
		if g.started.Load() {
			err = errors.Join(err, g.follow(ctx))
		}
	}
	return err
}

// Blocker keeps a tenant until its companion is deleted, whose guests may have interfaces in the tenant's subnets.
func Blocker(ctx context.Context, rx store.Rx, account string) ([]store.Left, error) {
	tenant, _, err := store.Accounts.Find(ctx, rx, account)
	if err != nil {
		return nil, err
	}
	companion, ok, err := rx.Companion(ctx, &tenant)
	if !ok {
		return nil, err
	}
	state := strings.TrimSuffix("ending: "+companion.Late, ": ")
	return []store.Left{{ID: "a service guest", State: state, Ending: true}}, nil
}

// pause waits between attempts, and reports whether ctx is still alive.
func (k *Keeper) pause(ctx context.Context) bool {
	return clock.Sleep(ctx, k.DB.Clock(), 200*time.Millisecond)
}

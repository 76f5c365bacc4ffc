// Package share keeps accounts from filling a disk with volumes, instance store, snapshots or images, alone or
// together.
//
// In the second half of the Recycle Bin's reserve, an account may add data only within its quota disk-share. By default
// it must hold less than remains free, so the largest accounts stop first. The bin evicts their own entries before
// that, by the same count (bin.go). Only stored bytes count. Nothing is counted while there is plenty of space.
//
// A volume server or node enforces the rule itself, from a list of volumes that it gets ahead of time and that expires
// (volumes.go). The front end checks snapshot blocks and imports as they arrive (snapshots.go), against a cached count
// of the state directory (count.go).
package share

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"eucad/roles/frontend/recycle"
	"eucad/roles/loop"
	"eucad/roles/peer/volume"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/object"
)

const passEvery = 5 * time.Second

// Options are what a Guard works with.
type Options struct {
	Zones  func() []string
	Server func(ctx context.Context, zone string) (volume.Server, error)

	InstanceStore func(ctx context.Context, node string, req plan.InstanceStoreRequest) (plan.InstanceStore, error)

	Dir       string // of Objects, in the state directory; "" if an external backend has the objects and snapshots
	Objects   *object.Store
	ImagePath func(hash string) (string, bool)
}

// A Guard enforces the shares.
type Guard struct {
	db    *store.DB
	opt   Options
	zones map[string]*zone // by name and pool, or by node; only the pass uses them

	local   sync.Map // by place: the holdings of its volumes, if they share the state directory's file system
	refused sync.Map // by account: the bytes of its import, if any, when it was last refused

	counting sync.Mutex
	count    count
	binned   binnedSizes
}

// New returns a Guard. It restricts no volume before Run.
func New(db *store.DB, o Options) *Guard { return &Guard{db: db, opt: o, zones: map[string]*zone{}} }

// Run works until ctx ends.
func (g *Guard) Run(ctx context.Context) error {
	return loop.New(g.db.Clock(), g.db.Troubles(), "disk shares", passEvery, g.pass).Run(ctx)
}

func (g *Guard) pass(ctx context.Context) error {
	if err := g.followPools(ctx); err != nil {
		return err
	}
	var all sync.WaitGroup
	defer all.Wait()
	for _, z := range g.zones {
		if !g.db.Clock().Now().Before(z.next) {
			all.Go(func() {
				if err := g.watch(ctx, z); err != nil { // package storage reports a server that is down
					slog.Debug("cannot check the shares of a disk", "zone", z.name, "node", z.node, "err", err)
					z.next = g.db.Clock().Now().Add(lease / 3)
				}
			})
		}
	}
	return g.reviewRefusals(ctx)
}

// holdings are the bytes that count against each account.
type holdings map[string]int64

// A space is the size of a file system, in bytes.
type space struct{ used, total int64 }

func (s space) free() int64 { return s.total - s.used }

// forOthers returns the bytes that an account over its share must leave free.
func (s space) forOthers() int64 { return recycle.Reserve(s.total) / 2 }

func (s space) nearlyFull() bool { return s.free() < s.forOthers() }

// overShare reports whether an account may add nothing once the disk is nearly full.
func (s space) overShare(l cloud.Limits, held int64) bool {
	return l.MustLeave(cloud.QuotaDiskShare, held) > min(s.free(), s.forOthers())
}

// problem describes an account that is over its share to the operator.
func (s space) problem(account string, held int64, effect string) error {
	return fmt.Errorf("%s holds %d of %d MiB and the disk is nearly full, so %s", account, held>>20, s.total>>20, effect)
}

// NameOf returns the name of an account or of a companion's tenant, or the ID if that cannot be read.
func (g *Guard) NameOf(ctx context.Context, id string) (name string) {
	_ = g.db.Read(ctx, func(rx store.Rx) error { // a finding matters more than the name in it
		a, _, err := store.Accounts.Find(ctx, rx, id)
		name = strings.TrimSuffix(a.Name, cloud.CompanionName(""))
		return err
	})
	return cmp.Or(name, id)
}

const fix = "have it delete data, add disk space, or exempt it with eucad account limit ACCOUNT " +
	cloud.QuotaDiskShare + "=unlimited"

func isExempt(l cloud.Limits) bool { return l.Of(cloud.QuotaDiskShare) == 100 }

// allLimits returns the limits by account.
func allLimits(ctx context.Context, rx store.Rx) (map[string]cloud.Limits, error) {
	accounts, err := store.Accounts.All(ctx, rx)
	all := map[string]cloud.Limits{}
	for _, a := range accounts {
		all[a.ID] = a.Limits
	}
	return all, err
}

// Package meter records the usage that no row of the store shows, such as requests, S3's storage and guests' traffic,
// and rolls all usage up.
package meter

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"eucad/api/query"
	"eucad/net/fabric"
	"eucad/roles/config"
	"eucad/roles/frontend/zones"
	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/cloud/sla"
	"eucad/store/cloud/usage"
	"eucad/store/module/elb"
	"eucad/store/module/formername"
	"eucad/store/object"
)

const (
	// BookEvery is the time between notes of what S3 has and does; a crash loses the requests of so long.
	BookEvery = time.Minute

	rollUpEvery = time.Hour
	rollUpBytes = 1 << 20 // of events, which are rolled up before their time

	// A roll-up costs in proportion to the ledger. Waiting for events of so many times its compressed size keeps
	// the cost per event the same in a large cloud as in a small one.
	rollUpRatio = 8
)

// Books note the usage that no row of the store tells, and have all of it rolled up.
type Books struct {
	Prices *usage.PriceFile

	db      *store.DB
	objects *object.Store
	targets string        // --sla
	keep    time.Duration // --keep-usage
	types   *cloud.Types
	zones   *zones.Zones

	rolled time.Time        // last, by the clock's Now
	warned []string         // about the prices, as last logged
	stored map[string]int64 // bytes in S3 by account, as last noted
	owners guestOwners

	traffic gatherer

	mu      sync.Mutex
	counted map[usage.Event]int64 // since the last note: N, by the rest of the event
}

// New returns the books of a cloud.
func New(db *store.DB, objects *object.Store, cfg config.Config, types *cloud.Types, zones *zones.Zones) *Books {
	return &Books{db: db, objects: objects, Prices: usage.NewPriceFile(cfg.Prices), targets: cfg.SLA,
		keep: cfg.KeepUsage, types: types, zones: zones, rolled: db.Clock().Now()}
}

// CountS3 counts a call for the owner of its bucket. As at AWS, those of others that are refused cost nothing.
func (b *Books) CountS3(req *query.Request) {
	o := req.Objects
	if o.Owner == "" || req.Code != "" && o.Out == 0 && req.Account != o.Owner {
		return
	}
	tier := "write"
	if strings.HasPrefix(req.Action, "Get") || strings.HasPrefix(req.Action, "Head") {
		tier = "read"
	}
	takes := func(what, state string) usage.Event {
		return usage.Event{Op: usage.Takes, Account: o.Owner, Kind: usage.Kind{What: what, State: state}}
	}
	b.Count(takes(usage.S3Requests, tier), 1)
	b.Count(takes(usage.S3Traffic, "in"), o.In)
	b.Count(takes(usage.S3Traffic, "out"), o.Out)
}

// Count adds n to a kind of usage, in memory until the next Note.
func (b *Books) Count(e usage.Event, n int64) {
	if n == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.counted == nil {
		b.counted = map[usage.Event]int64{}
	}
	b.counted[e] += n
}

// checkPrices reports an unreadable price list, and logs the warnings about a readable one when they change.
func (b *Books) checkPrices() {
	prices, err := b.Prices.Check()
	b.db.Troubles().Note("--prices", err,
		"fix the file; until then the last prices that eucad has read since its start apply")
	if err != nil {
		return
	}
	warnings := prices.Warnings(b.types.Names(), b.zones.Names())
	for _, w := range warnings {
		if !slices.Contains(b.warned, w) {
			slog.Warn("check the price list", "problem", w)
		}
	}
	b.warned = warnings
}

// Pass notes what was counted, and rolls up when that is due.
func (b *Books) Pass(ctx context.Context) error {
	db := b.db
	b.checkPrices()
	_, err := sla.LoadTargets(b.targets)
	db.Troubles().Note("--sla", err, "fix the file; until then service levels are recorded but cannot be reported")
	due := clock.Since(db.Clock(), b.rolled) >= rollUpEvery
	if err := b.Note(ctx, due); err != nil {
		return err
	}
	err = db.Read(ctx, func(rx store.Rx) error {
		waiting, err := rx.UsageWaiting(ctx)
		if err != nil {
			return err
		}
		ledger, err := rx.UsageLedgerSize(ctx)
		due = due || waiting > max(rollUpBytes, rollUpRatio*ledger)
		return err
	})
	if err != nil || !due {
		return err
	}
	if err := db.RollUpUsage(ctx, b.keep); err != nil {
		return err
	}
	b.rolled = db.Clock().Now()
	return db.Write(ctx, func(tx store.Tx) error { return formername.Prune(ctx, tx, b.keep) })
}

// Note stores what was counted; with mark the meter's reading, though nothing was.
func (b *Books) Note(ctx context.Context, mark bool) error {
	if err := b.db.StoreRefusals(ctx); err != nil {
		return err
	}
	stored, err := b.objects.Bytes(ctx)
	if err != nil {
		return err
	}
	maps.DeleteFunc(stored, func(owner string, _ int64) bool { return len(owner) != 12 }) // the cloud's own
	b.mu.Lock()
	counted := b.counted
	b.counted = nil
	b.mu.Unlock()
	if !mark && len(counted) == 0 && maps.Equal(stored, b.stored) {
		return nil
	}
	err = b.db.Write(ctx, func(tx store.Tx) error {
		for e, n := range counted {
			e.N = n
			tx.Meter(e)
		}
		for account, n := range stored {
			if was, known := b.stored[account]; !known || was != n {
				tx.Meter(usage.Event{Account: account, ID: "s3 " + account, Kind: usage.Kind{What: usage.S3Storage}, N: n})
			}
		}
		tx.MarkMeter()
		return nil
	})
	if err != nil {
		for e, n := range counted {
			b.Count(e, n)
		}
		return err
	}
	b.stored = stored
	return nil
}

// TakeTraffic notes what guests of a node have sent and received, unless it has before. They may have
// left the node since, but not its zone.
func (b *Books) TakeTraffic(ctx context.Context, node, zone string, t plan.Traffic) error {
	return b.db.Write(ctx, func(tx store.Tx) error {
		key, life := "traffic "+node, cloud.Clip(t.Life)+" "
		last, err := tx.Setting(ctx, key)
		if n, bad := strconv.ParseInt(strings.TrimPrefix(last, life), 10, 64); err != nil || bad == nil && t.Number <= n {
			return err
		}
		ids := slices.Collect(maps.Keys(t.Bytes))
		guests, err := b.owners.of(ctx, tx.Rx, node, ids)
		if err != nil {
			return err
		}
		ids = slices.DeleteFunc(ids, func(id string) bool { return guests[id] != guestOwner{} })
		balancers, err := elb.Nodes.Among(ctx, tx, ids)
		if err != nil {
			return err
		}
		meter := func(id, in, account, resource string) {
			for _, kind := range fabric.TrafficKinds {
				if n := int64(t.Bytes[id][kind]); n > 0 && b.zones.ClusterOf(in) == zone {
					tx.Meter(usage.Event{Op: usage.Takes, Account: account, ID: resource, N: n,
						Kind: usage.Kind{What: usage.Traffic, Zone: in, State: kind}})
				}
			}
		}
		for id, o := range guests {
			meter(id, o.zone, o.account, o.resource)
		}
		for id, n := range balancers {
			meter(id, n.Zone, n.AccountID, n.Balancer)
		}
		return tx.PutSetting(ctx, key, life+strconv.FormatInt(t.Number, 10))
	})
}

// HandleTraffic takes that of the caller's guests.
func (b *Books) HandleTraffic(ctx context.Context, in plan.Traffic) (out struct{}, err error) {
	if err := b.traffic.wait(ctx); err != nil {
		return out, err
	}
	id := peer.Caller(ctx)
	return out, b.TakeTraffic(ctx, id.Name, id.Zone, in)
}

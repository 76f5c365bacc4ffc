package frontend

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"eucad/api/query"
	"eucad/net/fabric"
	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/clock"
	"eucad/store/cloud"
	"eucad/store/usage"
)

const (
	bookEvery   = time.Minute // between notes of what S3 has and does; a crash loses the requests of so long
	rollUpEvery = time.Hour
	rollUpBytes = 1 << 20 // of events, which are rolled up before their time
)

// books note the usage that no row of the store tells, and have all of it rolled up.
type books struct {
	f      *FrontEnd
	rolled time.Time        // last, by the clock's Now
	stored map[string]int64 // bytes in S3 by account, as last noted

	mu      sync.Mutex
	counted map[usage.Event]int64 // since the last note: N, by the rest of the event
}

// countS3 counts a call for the owner of its bucket. As at AWS, those of others that are refused cost nothing.
func (b *books) countS3(req *query.Request) {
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
	b.count(takes(usage.S3Requests, tier), 1)
	b.count(takes(usage.S3Traffic, "in"), o.In)
	b.count(takes(usage.S3Traffic, "out"), o.Out)
}

func (b *books) count(e usage.Event, n int64) {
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

// pass notes what was counted, and rolls up when that is due.
func (b *books) pass(ctx context.Context) error {
	db := b.f.db
	_, unread := usage.LoadPrices(b.f.cfg.Prices)
	db.Troubles().Note("--prices", unread, "mend that file: usage is counted meanwhile, and not shown")
	due := clock.Since(db.Clock(), b.rolled) >= rollUpEvery
	if err := b.note(ctx, due); err != nil {
		return err
	}
	err := db.Read(ctx, func(rx store.Rx) error {
		waiting, err := rx.UsageWaiting(ctx)
		due = due || waiting > rollUpBytes
		return err
	})
	if err != nil || !due {
		return err
	}
	if err = db.RollUpUsage(ctx, b.f.cfg.KeepUsage); err == nil {
		b.rolled = db.Clock().Now()
	}
	return err
}

// note stores what was counted; with mark the meter's reading, though nothing was.
func (b *books) note(ctx context.Context, mark bool) (err error) {
	var stored map[string]int64
	if o := b.f.objects; o != nil {
		if stored, err = o.Store.Bytes(ctx); err != nil {
			return err
		}
		maps.DeleteFunc(stored, func(owner string, _ int64) bool { return len(owner) != 12 }) // the cloud's own
	}
	b.mu.Lock()
	counted := b.counted
	b.counted = nil
	b.mu.Unlock()
	if !mark && len(counted) == 0 && maps.Equal(stored, b.stored) {
		return nil
	}
	err = b.f.db.Write(ctx, func(tx store.Tx) error {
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
			b.count(e, n)
		}
		return err
	}
	b.stored = stored
	return nil
}

// TakeTraffic notes what guests of a node have sent and received, unless it has before. They may have
// left the node since, but not its zone.
func (f *FrontEnd) TakeTraffic(ctx context.Context, node, zone string, t plan.Traffic) error {
	return f.db.Write(ctx, func(tx store.Tx) error {
		key, life := "traffic "+node, cloud.Clip(t.Life)+" "
		last, err := tx.Setting(ctx, key)
		if n, bad := strconv.ParseInt(strings.TrimPrefix(last, life), 10, 64); err != nil || bad == nil && t.Number <= n {
			return err
		}
		guests, err := store.Instances.Among(ctx, tx, slices.Collect(maps.Keys(t.Bytes)))
		if err != nil {
			return err
		}
		for id, i := range guests {
			for _, kind := range fabric.TrafficKinds {
				if n := int64(t.Bytes[id][kind]); n > 0 && i.Zone == zone {
					tx.Meter(usage.Event{Op: usage.Takes, Account: i.AccountID, ID: id, N: n,
						Kind: usage.Kind{What: usage.Traffic, Zone: zone, State: kind}})
				}
			}
		}
		return tx.PutSetting(ctx, key, life+strconv.FormatInt(t.Number, 10))
	})
}

// traffic takes that of the caller's guests.
func (p *peers) traffic(ctx context.Context, in plan.Traffic) (out struct{}, err error) {
	id := peer.Caller(ctx)
	return out, p.f.TakeTraffic(ctx, id.Name, id.Zone, in)
}

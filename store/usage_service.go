package store

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"time"

	"eucad/store/cloud"
	"eucad/store/cloud/usage"
)

// Service calls f with the service that one account, or all (""), received in the hours that begin at from or later
// and before to. An hour may come in several parts.
func (db *DB) Service(
	ctx context.Context, account string, from, to time.Time, f func(account string, hour time.Time, s *usage.Service),
) error {
	if err := db.StoreRefusals(ctx); err != nil { // they stay in memory, and the rest can still be reported
		slog.Warn("the latest refusals are missing from a service-level report", "err", err)
	}
	return db.eachSheet(ctx, account, from, to, func(day usage.Day, sheet *usage.Sheet) {
		for n, s := range sheet.Service {
			if hour := day.Hour(n); !hour.Before(from) && hour.Before(to) {
				f(day.Account, hour, s)
			}
		}
	})
}

// refusals counts refused requests in memory, because their transactions are rolled back, and so that a tenant who
// retries in a loop causes no writes.
type refusals struct {
	mu     sync.Mutex
	counts map[string][]usage.Event // by account
}

// maxRefusalCauses limits the distinct refusals of an account between two calls of StoreRefusals.
const maxRefusalCauses = 20

func (r *refusals) add(e usage.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := r.counts[e.Account]
	for n := range all {
		if o := &all[n]; o.Kind == e.Kind && o.Cause == e.Cause &&
			o.Wall/time.Hour.Milliseconds() == e.Wall/time.Hour.Milliseconds() {
			o.N += e.N
			return
		}
	}
	switch {
	case len(all) > maxRefusalCauses:
		all[maxRefusalCauses].N += e.N
		return
	case len(all) == maxRefusalCauses:
		e.Kind, e.Cause = usage.Kind{}, "various causes"
	case r.counts == nil:
		r.counts = map[string][]usage.Event{}
	}
	r.counts[e.Account] = append(all, e)
}

// NoteRefusal counts a request for guaranteed instances, not Spot, that failed with err. It ignores nil, dry runs,
// background work and errors other than a lack of capacity. It may be called inside a transaction, and the count
// survives a rollback.
func (db *DB) NoteRefusal(ctx context.Context, instanceType, zone string, err error) {
	f, ok := errors.AsType[*cloud.Fault](err)
	if !ok || !strings.HasPrefix(f.Code, "Insufficient") || !strings.HasSuffix(f.Code, "Capacity") {
		return
	}
	if call := cloud.CallFrom(ctx); call.AccountID != "" && !call.DryRun {
		db.meter.refusals.add(usage.Event{Op: usage.Refused, Account: call.AccountID, N: 1, Wall: db.Now().UnixMilli(),
			Kind:   usage.Kind{Type: cloud.Clip(instanceType), Zone: cloud.Clip(zone)},
			Health: usage.Health{Cause: cmp.Or(f.Detail, f.Code)}})
	}
}

// StoreRefusals writes what NoteRefusal has counted.
func (db *DB) StoreRefusals(ctx context.Context) error {
	r := &db.meter.refusals
	r.mu.Lock()
	counts := r.counts
	r.counts = nil
	r.mu.Unlock()
	if len(counts) == 0 {
		return nil
	}
	each := func(f func(usage.Event)) {
		for _, all := range counts {
			for _, e := range all {
				f(e)
			}
		}
	}
	err := db.Write(ctx, func(tx Tx) error {
		each(tx.Meter)
		return nil
	})
	if err != nil {
		each(r.add)
	}
	return err
}

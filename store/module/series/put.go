package series

import (
	"context"
	"errors"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
	"eucad/store/traffic"
)

// A Datum is observations of a custom metric.
type Datum struct {
	Key
	Unit           string // "" for None
	Time           time.Time
	Stats          Stats
	HighResolution bool // keep its second, rather than its minute
}

// Put durably stores all data or none. It ignores the accounts in their keys.
func (s *Store) Put(ctx context.Context, account string, data []Datum) error {
	var updates []*update
	byID := map[setID]*update{}
	for _, d := range data {
		at := d.Time.Unix()
		if !Custom(d.Namespace) || d.Name == "" || !d.Stats.valid() || at < 0 {
			return cloud.Faultf("InvalidParameterValue", "The namespace, time or value of the metric '%s' is not valid.",
				cloud.Clip(d.Name))
		}
		if d.Account = account; !d.HighResolution {
			at -= at % minute
		}
		r := d.resource()
		if byID[r.id] == nil {
			byID[r.id] = &update{Resource: r}
			updates = append(updates, byID[r.id])
		}
		byID[r.id].column(d.Name, d.Unit).add(at, d.Stats)
	}
	if len(updates) == 0 {
		return nil
	}
	begun := s.now()
	err := s.commit(ctx, account, updates)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.use()
	// A gap applies to all accounts, so neither a client that has gone nor a quota may cause one.
	if err != nil && ctx.Err() == nil && !errors.Is(err, context.Canceled) && cloud.FaultCode(err) != LimitExceeded {
		s.state.Refused.note(begun-minute, s.now()+1) // clients send a minute when it is over
	}
	return err
}

func (s *Store) commit(ctx context.Context, account string, updates []*update) error {
	var limits cloud.Limits
	err := s.cloud.Read(ctx, func(rx store.Rx) (err error) {
		limits, err = rx.Limits(ctx, account)
		return err
	})
	if err != nil {
		return err
	}
	return s.db.Write(ctx, func(tx traffic.Tx) error {
		g, err := writeUpdates(tx, updates)
		if err != nil {
			return err
		}
		tx.OnCommit(func() {
			s.meter(usage.Event{Op: usage.Takes, Account: account, Kind: usage.Kind{What: usage.Metrics}}, g.metricHours)
		})
		return g.charge(tx, account, limits)
	})
}

package store

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"time"

	"eucad/store/cloud/usage"
)

// keepHistory stores the runs that ended in the events of a roll-up, and drops those older than keep.
func (tx Tx) keepHistory(ctx context.Context, l *ledger, keep time.Duration) error {
	err := tx.c.exec(ctx, `DELETE FROM usage_history WHERE at < ?`, l.Now.At-keep.Milliseconds())
	if err != nil || len(l.History.Ended()) == 0 {
		return err
	}
	packed, err := usage.Pack(l.History.Ended())
	if err != nil {
		return err
	}
	return tx.c.exec(ctx, `INSERT INTO usage_history (at, wall, packed) VALUES (?, ?, ?)`, l.Now.At, l.Now.Wall, packed)
}

// Runs calls f with the runs of instances that were running at some time from from until to. They are not sorted.
func (rx Rx) Runs(ctx context.Context, from, to time.Time, f func(usage.Run)) error {
	l, err := rx.ledger(ctx)
	if err != nil {
		return err
	}
	each := func(runs []usage.Run) {
		for _, r := range runs {
			_, ended := r.Lifetime()
			if r.Requested.Wall < to.UnixMilli() &&
				(!ended || r.Requested.Wall+r.Ended-r.Requested.At >= from.UnixMilli()) {
				f(r)
			}
		}
	}
	rows, err := rx.c.query(ctx, `SELECT wall, packed FROM usage_history WHERE wall >= ? ORDER BY seq`,
		from.UnixMilli())
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var wall int64
		var packed sql.RawBytes
		var runs []usage.Run
		if err := cmp.Or(rows.Scan(&wall, &packed), ctx.Err()); err != nil {
			return err
		}
		if err := usage.Unpack(packed, &runs); err != nil {
			return fmt.Errorf("the history until %s is damaged; export from a later time: %w",
				time.UnixMilli(wall).UTC().Format(time.DateTime), err)
		}
		each(runs)
	}
	each(l.History.Ended())
	each(l.History.Running(&l.Ledger))
	return rows.Err()
}

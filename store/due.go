package store

import (
	"context"
	"fmt"
	"time"
)

// A Due is an item of background work.
type Due struct {
	ID      string
	Account string    // "" for the cloud's own
	At      time.Time // zero for an item without a date, which is due at once
}

// Due returns the items that a query selects by ID, account and time in Unix milliseconds. A time below 1 is no date.
func (rx Rx) Due(ctx context.Context, query string, args ...any) (all []Due, _ error) {
	rows, err := rx.c.query(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var d Due
		var ms int64
		if err := rows.Scan(&d.ID, &d.Account, &ms); err != nil {
			return nil, err
		}
		if ms > 0 {
			d.At = time.UnixMilli(ms).UTC()
		}
		all = append(all, d)
	}
	return all, rows.Err()
}

// DueIn returns the items of a table whose time has come, the oldest first, and then the next one. id and at name
// columns. The time is in Unix milliseconds, or 0 for never. No row's body is read, so a damaged one is listed too.
func (rx Rx) DueIn(ctx context.Context, kind Kind, id, at string) ([]Due, error) {
	from := fmt.Sprintf("SELECT %s, account_id, %s FROM %s WHERE %[2]s > 0 AND %[2]s", id, at, kind)
	due, err := rx.Due(ctx, from+" <= ? ORDER BY "+at+", id", rx.now.UnixMilli())
	if err != nil {
		return nil, err
	}
	next, err := rx.Due(ctx, from+" > ? ORDER BY "+at+" LIMIT 1", rx.now.UnixMilli())
	return append(due, next...), err
}

package ec2

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"eucad/store"
	"eucad/store/cloud"
)

// consolesMax bounds, in bytes, what is kept of all consoles together: of some
// 20,000 usual boot logs.
const consolesMax = 256 << 20

// PutConsole keeps what instance i last wrote to its console, for an hour from
// now; see ExpireConsoles. The change feed does not tell of it.
func PutConsole(ctx context.Context, tx store.Tx, i cloud.Instance, c cloud.Console) error {
	return tx.Exec(ctx, `INSERT INTO console (id, account_id, posted, at, size, output) VALUES (?, ?, ?, ?, ?, ?)
  ON CONFLICT (id) DO UPDATE SET posted = excluded.posted, at = excluded.at, size = excluded.size,
    output = excluded.output`,
		i.ID, i.AccountID, tx.Now().UnixMilli(), c.At.UnixMilli(), len(c.Packed), tx.Seal(c.Packed, "console "+i.ID))
}

// Console returns what instance id last wrote to its console, and whether that
// is kept.
func Console(ctx context.Context, rx store.Rx, id string) (cloud.Console, bool, error) {
	var c cloud.Console
	var at int64
	err := rx.Row(ctx, `SELECT at, output FROM console WHERE id = ?`, id).Scan(&at, &c.Packed)
	if errors.Is(err, sql.ErrNoRows) {
		return c, false, nil
	}
	if err == nil {
		c.Packed, err = rx.Unseal(c.Packed, "console "+id)
	}
	c.At = time.UnixMilli(at).UTC()
	return c, err == nil, err
}

// ConsolesTooMany returns whether some of what is kept of consoles is to go: it
// was posted before then, or all of it together is too much.
func ConsolesTooMany(ctx context.Context, rx store.Rx, then time.Time) (bool, error) {
	var first, size sql.NullInt64
	err := rx.Row(ctx, `SELECT MIN(posted), SUM(size) FROM console`).Scan(&first, &size)
	return first.Valid && first.Int64 < then.UnixMilli() || size.Int64 > consolesMax, err
}

// ExpireConsoles forgets what was posted before then, and the oldest of what is
// left while all of it together is too much.
func ExpireConsoles(ctx context.Context, tx store.Tx, then time.Time) error {
	return tx.Exec(ctx, `DELETE FROM console WHERE posted < ? OR id IN (
  SELECT id FROM (SELECT id, SUM(size) OVER (ORDER BY posted DESC, id) AS total FROM console) c WHERE total > ?)`,
		then.UnixMilli(), consolesMax)
}

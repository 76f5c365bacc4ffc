package store

import (
	"bytes"
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"time"

	"eucad/store/cloud/usage"
)

// A ledger is the stored one, with the events that came after it.
type ledger struct {
	usage.Ledger
	from, upto int64 // the last row of events that the stored one has, and this one
	anew       bool  // something of that is damaged, so it has to be told again what there is
}

// sound reports whether a part of usage could be read. One that can't is named and left out, as rows are.
func (rx Rx) sound(part string, err error) bool {
	if err != nil {
		rx.c.troubles.Set(part, err, "metering continues without it; to recover it, restore a backup with "+
			"eucad restore")
	}
	return err == nil
}

func (rx Rx) ledger(ctx context.Context) (*ledger, error) {
	var l ledger
	var packed []byte
	if err := rx.c.queryRow(ctx, `SELECT upto, packed FROM usage_ledger`).Scan(&l.from, &packed); err != nil {
		return nil, fmt.Errorf("read the usage ledger: %w", err)
	}
	l.anew = !rx.sound("the usage ledger", usage.Unpack(packed, &l.Ledger))
	rows, err := rx.c.query(ctx, `SELECT seq, at, wall, away, lines FROM usage_event WHERE seq > ? ORDER BY seq`, l.from)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for l.upto = l.from; rows.Next(); {
		var m usage.Moment
		var lines sql.RawBytes
		if err := rows.Scan(&l.upto, &m.At, &m.Wall, &m.Away, &lines); err != nil {
			return nil, err
		}
		l.Pass(m)
		var e usage.Event // which Decode resets
		for line := range bytes.Lines(lines) {
			if rx.sound("a usage event", Decode(line, &e)) {
				l.Note(e)
			} else {
				l.anew = true
			}
		}
	}
	return &l, rows.Err()
}

// sheets calls f with those of some days, of one account or of all (""), one at a time.
func (rx Rx) sheets(ctx context.Context, account string, first, last int64, f func(usage.Day, *usage.Sheet)) error {
	rows, err := rx.c.query(ctx, `SELECT account, day, packed FROM usage_sheet
		WHERE day BETWEEN ? AND ? AND ? IN ('', account) ORDER BY day, account`, first, last, account)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var day usage.Day
		var packed sql.RawBytes
		var sheet usage.Sheet
		if err := cmp.Or(rows.Scan(&day.Account, &day.Number, &packed), ctx.Err()); err != nil {
			return err
		}
		if rx.sound("a daily usage record of account "+day.Account, usage.Unpack(packed, &sheet)) {
			f(day, &sheet)
		}
	}
	return rows.Err()
}

// Usage calls f with what one account, or all (""), used in the hours that begin at from or later and
// before to, up to this moment. An hour may come in several parts.
func (db *DB) Usage(ctx context.Context, account string, from, to time.Time, f func(usage.Use)) error {
	return db.eachSheet(ctx, account, from, to, func(day usage.Day, sheet *usage.Sheet) { sheet.Each(day, from, to, f) })
}

// eachSheet calls f with the stored sheets of a period, and with those that are not rolled up yet.
func (db *DB) eachSheet(
	ctx context.Context, account string, from, to time.Time, f func(usage.Day, *usage.Sheet),
) error {
	each := func(day usage.Day, sheet *usage.Sheet) {
		if account == "" || day.Account == account {
			f(day, sheet)
		}
	}
	return db.Read(ctx, func(rx Rx) error {
		l, err := rx.ledger(ctx)
		if err != nil {
			return err
		}
		l.Pass(db.meter.after(l.Now))
		for day, sheet := range l.Close() {
			each(day, sheet)
		}
		return rx.sheets(ctx, account, usage.DayOf(from), usage.DayOf(to), each)
	})
}

// UsageWaiting returns how many bytes of events have not been rolled up.
func (rx Rx) UsageWaiting(ctx context.Context) (n int64, err error) {
	err = rx.c.queryRow(ctx, `SELECT COALESCE(SUM(octet_length(lines)), 0) FROM usage_event
		WHERE seq > (SELECT upto FROM usage_ledger)`).Scan(&n)
	return n, err
}

// UsageLedgerSize returns the size in bytes of the stored ledger, all of which RollUpUsage reads and writes.
func (rx Rx) UsageLedgerSize(ctx context.Context) (n int64, err error) {
	err = rx.c.queryRow(ctx, `SELECT COALESCE(octet_length(packed), 0) FROM usage_ledger`).Scan(&n)
	return n, err
}

// RollUpUsage has hours take the place of the events that there are, and drops days that were
// written longer ago than keep. Others wait only while the result is stored.
func (db *DB) RollUpUsage(ctx context.Context, keep time.Duration) error {
	var l *ledger
	sheets := map[usage.Day][]byte{}
	err := db.Read(ctx, func(rx Rx) (err error) {
		if l, err = rx.ledger(ctx); err != nil {
			return err
		}
		for day, more := range l.Close() {
			sheet := &usage.Sheet{}
			err := rx.sheets(ctx, day.Account, day.Number, day.Number, func(d usage.Day, stored *usage.Sheet) {
				if d == day {
					sheet = stored
				}
			})
			if err != nil {
				return err
			}
			sheet.Add(more)
			if sheets[day], err = usage.Pack(sheet); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	packed, err := usage.Pack(&l.Ledger)
	if err != nil {
		return err
	}
	return db.Write(ctx, func(tx Tx) error {
		var upto int64
		if err := tx.c.queryRow(ctx, `SELECT upto FROM usage_ledger`).Scan(&upto); err != nil || upto != l.from {
			return err // or somebody was quicker
		}
		for day, b := range sheets {
			if err := tx.c.exec(ctx, `INSERT INTO usage_sheet (day, account, at, packed) VALUES (?, ?, ?, ?)
				ON CONFLICT (day, account) DO UPDATE SET at = excluded.at, packed = excluded.packed`,
				day.Number, day.Account, l.Now.At, b); err != nil {
				return err
			}
		}
		err := tx.c.exec(ctx, `UPDATE usage_ledger SET upto = ?, packed = ?`, l.upto, packed)
		if err == nil {
			err = tx.c.exec(ctx, `DELETE FROM usage_event WHERE seq < ?`, l.upto)
		}
		if err == nil {
			err = tx.c.exec(ctx, `DELETE FROM usage_sheet WHERE at < ?`, l.Now.At-keep.Milliseconds())
		}
		if err == nil {
			err = tx.keepHistory(ctx, l, keep)
		}
		if err == nil && l.anew {
			err = tx.meterAll(ctx)
		}
		return err
	})
}

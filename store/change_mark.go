package store

import (
	"context"
	"crypto/rand"
	"slices"
	"strconv"

	"eucad/store/cloud"
	"eucad/store/sql/sqlite"
)

// Each call that changes something gives a new mark to its account, and to the owners of the rows that it writes. So
// two states of a store show which accounts have changed in between, whatever the clock says, and although the change
// feed is short and omits raw writes. eucad's own work leaves no mark, because the restored cloud does it again.
const (
	markSetting  = "changed/"  // and the account's ID, which is "" for the cloud's own rows
	markedSince  = "changed/*" // random: two stores have the same only if both have had marks since they parted
	markAllQuery = `SELECT key, value FROM setting WHERE key LIKE 'changed/%'`
)

// A marker is the writer's state for marks.
type marker struct {
	prefix  string // random, so that no mark repeats after a restart or a restore
	count   int64
	audited bool     // the open write is that of a call which changes something
	owners  []string // of the rows that it has written
}

func (m *marker) noteOwner(account string) {
	if n := len(m.owners); n == 0 || m.owners[n-1] != account {
		m.owners = append(m.owners, account)
	}
}

// beginMarks runs when a store is opened.
func beginMarks(ctx context.Context, c *conn) error {
	tx := Tx{Rx{c: c}}
	if since, err := tx.Setting(ctx, markedSince); since != "" || err != nil {
		return err
	}
	return tx.PutSetting(ctx, markedSince, rand.Text())
}

// markChanges ends a write.
func (tx Tx) markChanges(ctx context.Context) error {
	m, call := &tx.c.marker, cloud.CallFrom(ctx)
	byOperator := call.Action != "" && call.AccountID == ""
	if tx.c.scratch != nil || !m.audited && !byOperator {
		return nil
	}
	if m.audited {
		m.noteOwner(call.AccountID)
	}
	for _, account := range slices.Compact(slices.Sorted(slices.Values(m.owners))) {
		if err := tx.mark(ctx, account); err != nil {
			return err
		}
	}
	return nil
}

func (tx Tx) mark(ctx context.Context, account string) error {
	m := &tx.c.marker
	if m.prefix == "" {
		m.prefix = rand.Text()[:13]
	}
	m.count++
	return tx.PutSetting(ctx, markSetting+account, m.prefix+strconv.FormatInt(m.count, 36))
}

// findChangedAccounts compares the marks of the restored store with the newest ones.
func findChangedAccounts(ctx context.Context, r *Restoration) error {
	restored, newest, accounts := map[string]string{}, map[string]string{}, map[string]string{}
	if err := readPairs(r.c.file, restored, markAllQuery); err != nil {
		return err
	}
	known := r.ReadNewest(func(c *sqlite.Conn) error {
		if err := readPairs(c, newest, markAllQuery); err != nil {
			return err
		}
		return readPairs(c, accounts, `SELECT id, id FROM account WHERE NOT `+isCompanion)
	}) && restored[markedSince] == newest[markedSince]
	r.report.Blind = r.IndexRewound || r.Records == RewoundRecords && !(known && r.Last)
	if r.changed = map[string]bool{}; !known {
		return nil
	}
	ids, err := r.texts(ctx, `SELECT id FROM account WHERE NOT `+isCompanion)
	for _, id := range append(ids, "") {
		deleted := id != "" && accounts[id] == ""
		r.changed[id] = deleted || restored[markSetting+id] != newest[markSetting+id]
	}
	for id := range accounts {
		if _, restored := r.changed[id]; !restored {
			r.changed[id] = true
		}
	}
	return err
}

// InDoubt reports whether an account may have made changes that the restored records lack. "" is the operator.
func (r *Restoration) InDoubt(account string) bool { return r.report.Blind || r.changed[account] }

package store

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"strings"

	"eucad/store/cloud"
)

// A Use is what a row takes of a limit of its account's.
type Use struct {
	Kind string // of quota, in SQL; the columns of the row are row.NAME
	N    string // how much, in SQL too: an integer, not a condition
}

// useSetting holds the hash of what countUse has made.
const useSetting = "counted-use"

// countUse has the database count what accounts have of what is limited, in the
// transaction that changes a row: an account with 25,000 instances launches as fast
// as one with none. Where it counts otherwise than it did, it begins anew.
func countUse(ctx context.Context, c *conn) error {
	was, err := Rx{c: c}.Setting(ctx, useSetting)
	if err != nil || was == useHash(c.modules) {
		return err
	}
	return c.transaction(func() error { return recountUse(ctx, c) })
}

// recountUse replaces the triggers and the counts, inside the caller's transaction.
func recountUse(ctx context.Context, c *conn) error {
	tx := Tx{Rx{c: c}}
	drop, err := tx.texts(ctx, c.dialect.useTriggers)
	if err == nil {
		err = c.Script(strings.Join(append(drop, "DELETE FROM account_use", useScript(c.dialect, c.modules)), ";\n"))
	}
	if err != nil {
		return fmt.Errorf("count quota usage: %w", err)
	}
	return tx.PutSetting(ctx, useSetting, useHash(c.modules))
}

// useHash covers both engines' scripts, so that it stays valid in a copy on the other engine.
func useHash(modules []Module) string {
	sum := sha256.New()
	for i := range dialects {
		io.WriteString(sum, useScript(&dialects[i], modules))
	}
	return hex.EncodeToString(sum.Sum(nil))
}

func useScript(d *dialect, modules []Module) string {
	var script strings.Builder
	for _, n := range tablesOf(modules) {
		for i, u := range n.noun().Uses {
			u.count(&script, d, string(n.noun().Kind), i)
		}
	}
	return script.String()
}

// count adds what counts the i-th Use of a table's rows: those there are, and
// whatever comes, changes and goes.
func (u *Use) count(script *strings.Builder, d *dialect, table string, i int) {
	of := func(row string) (kind, n string) {
		return "(" + strings.ReplaceAll(u.Kind, "row.", row+".") + ")", "(" + strings.ReplaceAll(u.N, "row.", row+".") + ")"
	}
	// Several tables may count one kind.
	const orAdd = " ON CONFLICT (account_id, kind) DO UPDATE SET used = account_use.used + excluded.used;"
	kind, n := of(table)
	fmt.Fprintf(script, "INSERT INTO account_use SELECT account_id, %s, SUM(%s) FROM %s WHERE %[2]s <> 0 GROUP BY 1, 2"+
		orAdd+"\n", kind, n, table)
	kind, n = of("NEW")
	add := fmt.Sprintf("INSERT INTO account_use VALUES (NEW.account_id, %s, %s)"+orAdd, kind, n)
	oldKind, oldN := of("OLD")
	take := fmt.Sprintf("UPDATE account_use SET used = used - %s WHERE account_id = OLD.account_id AND kind = %s;", oldN,
		oldKind)
	trigger := func(event, when, do string) {
		script.WriteString(d.createTrigger(fmt.Sprintf("use_%s_%d_%s", table, i, event), event, table, when, do))
	}
	trigger("INSERT", n+" <> 0", add)
	trigger("DELETE", oldN+" <> 0", take)
	if strings.Contains(u.Kind+u.N, "row.") {
		trigger("UPDATE", fmt.Sprintf("%s <> %s OR %s <> %s", oldN, n, oldKind, kind), take+" "+add)
	}
}

// Used returns what an account has of each kind of quota that is counted by the
// account.
func (rx Rx) Used(ctx context.Context, account string) (map[string]int64, error) {
	return rx.Counts(ctx, `SELECT kind, used FROM account_use WHERE account_id = ?`, account)
}

// Limits returns what an account may have. Who is no account has a new one's.
func (rx Rx) Limits(ctx context.Context, account string) (cloud.Limits, error) {
	a, _, err := Accounts.Find(ctx, rx, account)
	return a.Limits, err
}

// Allow returns the Fault of so many more of a kind of quota, when the account
// may not have them beside what it has.
func (rx Rx) Allow(ctx context.Context, account, kind string, more int64) error {
	q, limited := rx.quota(kind)
	limits, err := rx.Limits(ctx, account)
	if err != nil || !limited || limits.OfQuota(&q) == cloud.NoLimit {
		return err
	}
	used, err := rx.Used(ctx, account)
	if err != nil {
		return err
	}
	return limits.AllowQuota(&q, used[kind], more)
}

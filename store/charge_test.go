package store

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store/base/budget"
	"eucad/store/cloud"
)

type note struct{ ID, Account, State, Text string }

// notes belong to a module that knows nothing of limits. It borrows a table that a migration makes.
var notes = BuildTable(Noun{Kind: "iam_account_alias"}, func(n *note) (id, account string) { return n.ID, n.Account },
	Column[note]{Name: "alias", Value: func(n *note) any { return n.ID }},
).Stated(func(n *note) string { return n.State }).Table()

// A tenant is an account in a store of its own.
type tenant struct {
	t    *testing.T
	db   *DB
	open func()
	id   string
	ids  int
}

func newTenant(t *testing.T, limits ...string) *tenant {
	a, file, term := &tenant{t: t}, filepath.Join(t.TempDir(), "db"), selectedTerm(t)
	a.open = func() {
		var err error
		a.db, err = Open(file, WithPostgres(term), WithModules(Module{Name: "test", Tables: []AnyTable{notes}}))
		a.must(err)
	}
	a.open()
	t.Cleanup(func() { a.db.Close() })
	a.id = a.addAccount("alice")
	a.limit(limits...)
	return a
}

func (a *tenant) must(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

func (a *tenant) restart() {
	a.must(a.db.Close())
	a.open()
}

func (a *tenant) addAccount(name string) (id string) {
	a.must(a.db.Write(a.t.Context(), func(tx Tx) error {
		account, err := tx.AddAccount(a.t.Context(), name)
		id = account.ID
		return err
	}))
	return id
}

func (a *tenant) limit(limits ...string) {
	ctx := a.t.Context()
	a.must(a.db.Write(ctx, func(tx Tx) error {
		account, _, err := Accounts.Find(ctx, tx, a.id)
		return errors.Join(err, account.Limits.ChangeAmong(tx.Quotas(), limits...), Accounts.Put(ctx, tx, account))
	}))
}

// Besides the names of actions, these say who writes.
const inBackground, byEucad = "background", "eucad"

func (a *tenant) write(as string, fn func(context.Context, Tx) error) error {
	ctx := a.t.Context()
	switch as {
	case byEucad:
	case inBackground:
		var work *budget.Work
		ctx, work = budget.New(nil).Begin(ctx, a.id, budget.Background)
		defer work.End()
	default:
		ctx = cloud.WithCall(ctx, cloud.Call{AccountID: a.id, Service: "notes", Action: as})
	}
	return a.db.Write(ctx, func(tx Tx) error { return errors.Join(fn(ctx, tx), tx.Audit(ctx)) })
}

func (a *tenant) put(as, id, state string, size int) error {
	return a.write(as, func(ctx context.Context, tx Tx) error {
		return notes.Put(ctx, tx, note{id, a.id, state, strings.Repeat("x", size)})
	})
}

func (a *tenant) add(as string, size int) error {
	a.ids++
	return a.put(as, fmt.Sprint("n", a.ids), "", size)
}

func (a *tenant) delete(id string) error {
	return a.write("DeleteNote", func(ctx context.Context, tx Tx) error {
		return notes.Delete(ctx, tx, note{ID: id, Account: a.id})
	})
}

func (a *tenant) refused(err error, quota string) {
	a.t.Helper()
	code := cloud.FaultCode(err)
	if code != "LimitExceededException" || !strings.Contains(err.Error(), "'"+quota+"'") || Unusable(err) {
		a.t.Fatalf("got %v, want a refusal by %s", err, quota)
	}
}

// until repeats a write, which must be refused after between least and most successes.
func (a *tenant) until(quota string, least, most int, write func() error) {
	a.t.Helper()
	for n := 0; n <= most; n++ {
		if err := write(); err != nil {
			a.refused(err, quota)
			if n < least {
				a.t.Fatalf("refused after %d writes, want at least %d", n, least)
			}
			return
		}
	}
	a.t.Fatalf("more than %d writes have passed", most)
}

func (a *tenant) isNamed() bool {
	return strings.Contains(fmt.Sprint(a.db.Troubles().All()), "the account alice ("+a.id+") in the store")
}

const tenth = 1<<20/10 + 1 // of a MiB

func TestRowsAreLimited(t *testing.T) {
	t.Parallel()
	a := newTenant(t, "store-mib=1")
	for range 30 { // only what is stored counts
		a.must(a.put("PutNote", "same", "", tenth))
	}
	a.until("store-mib", 9, 9, func() error { return a.add("CreateNote", tenth) })
	if !a.isNamed() {
		t.Errorf("the problems are %v", a.db.Troubles().All())
	}
	a.restart()
	a.refused(a.add("CreateNote", 1), "store-mib")
	a.refused(a.put("PutNote", "same", "", 2*tenth), "store-mib")
	a.must(a.put("PutNote", "same", "unprotected", tenth))
	a.must(a.add("StopNote", 1))
	other := *a
	other.id = a.addAccount("bob")
	other.must(other.put("CreateNote", "bob's", "", tenth))

	a.must(a.delete("n1"))
	a.until("store-mib", 1, 1, func() error { return a.add("CreateNote", tenth) })
	a.limit("store-mib=2")
	a.must(a.add("CreateNote", tenth))
	if a.isNamed() {
		t.Errorf("with a higher limit, the problems are %v", a.db.Troubles().All())
	}
}

func TestRawRowsAreLimited(t *testing.T) {
	t.Parallel()
	value := strings.Repeat("x", tenth)
	for name, add := range map[string]func(ctx context.Context, tx Tx, account, key string) error{
		"tags": func(ctx context.Context, tx Tx, account, key string) error {
			return tx.PutTag(ctx, account, cloud.Tag{ResourceID: "i-1", Key: key, Value: value})
		},
		"SQL": func(ctx context.Context, tx Tx, account, key string) error {
			_, err := tx.InsertNew(ctx, `INSERT INTO iam_account_alias (id, account_id, alias, body)
				VALUES (?1, ?2, ?1, ?3)`, key, account, `"`+value+`"`)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := newTenant(t, "store-mib=1")
			a.until("store-mib", 10, 10, func() error {
				a.ids++
				return a.write("Add", func(ctx context.Context, tx Tx) error { return add(ctx, tx, a.id, fmt.Sprint(a.ids)) })
			})
		})
	}
}

// Writes that were queued while the account had room must not all pass, nor may a single large one.
func TestRowsAreLimitedInBursts(t *testing.T) {
	t.Parallel()
	a := newTenant(t, "store-mib=1")
	a.refused(a.add("CreateNote", 3<<20), "store-mib")
	results := make(chan error)
	for n := range 100 {
		go func() { results <- a.put("CreateNote", fmt.Sprint(n), "", tenth) }()
	}
	passed := 0
	for range 100 {
		if <-results == nil {
			passed++
		}
	}
	if passed != 10 {
		t.Errorf("%d writes have passed, want 10", passed)
	}
}

// An account that is far above its limit, as after an upgrade, has the whole reserve for its background work.
func TestBackgroundWorkHasAReserve(t *testing.T) {
	t.Parallel()
	a := newTenant(t, "store-mib=1")
	a.must(a.put(byEucad, "large", "", 5<<20))
	a.refused(a.add("CreateNote", 1), "store-mib")
	a.until("store-mib", 9, 9, func() error { return a.add(inBackground, tenth) })
	a.must(a.put(inBackground, "n2", "deleting", tenth))
	a.must(a.add(byEucad, tenth))
	a.must(a.delete("large"))
	a.must(a.db.Write(t.Context(), func(tx Tx) error {
		return tx.DeleteAccount(t.Context(), cloud.Account{ID: a.id})
	}))
	if rows, _, err := a.db.Charged(t.Context(), a.id); rows != 0 || err != nil {
		t.Errorf("the deleted account has %d bytes, %v", rows, err)
	}
}

func TestLogIsLimited(t *testing.T) {
	t.Parallel()
	a := newTenant(t, "store-write-mib=2")
	rewrite := func(as string) func() error { return func() error { return a.put(as, "n", "", tenth) } }
	a.until("store-write-mib", 20, 20, rewrite("PutNote"))
	if !a.isNamed() {
		t.Errorf("the problems are %v", a.db.Troubles().All())
	}
	a.restart()
	a.until("store-write-mib", 0, 1, rewrite("PutNote"))
	a.until("store-write-mib", 9, 10, rewrite(inBackground))
	a.until("store-write-mib", 9, 10, rewrite("UntagNote")) // it frees nothing
	a.must(a.put("StopNote", "n", "stopping", tenth))
	a.must(a.put(inBackground, "n", "stopped", tenth))
	a.must(rewrite(byEucad)())
	a.must(a.delete("n"))
}

func TestLogLimitRefills(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := newTenant(t, "store-write-mib=2")
		rewrite := func() error { return a.put("PutNote", "n", "", tenth) }
		a.until("store-write-mib", 20, 20, rewrite)
		time.Sleep(6 * time.Hour)
		if a.isNamed() {
			t.Errorf("hours later, the problems are %v", a.db.Troubles().All())
		}
		a.until("store-write-mib", 5, 5, rewrite)
		a.must(a.db.Close())
		time.Sleep(12 * time.Hour)
		a.open()
		a.until("store-write-mib", 10, 11, rewrite)
	})
}

func TestWriterTimeIsLimited(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := newTenant(t)
		other := *a
		other.id = a.addAccount("bob")
		slow := func() error {
			return a.write("UpdateNotes", func(context.Context, Tx) error {
				time.Sleep(time.Second)
				return nil
			})
		}
		for range 30 { // nobody waits for these
			a.must(slow())
		}
		var err error
		n := 0
		for ; err == nil && n < 30; n++ {
			other.must(other.put("PutNote", "bob's", "", 1))
			err = slow()
		}
		if !errors.Is(err, budget.ErrExceeded) || n < 10 || !a.isNamed() {
			t.Fatalf("write %d: %v; the problems are %v", n, err, a.db.Troubles().All())
		}
		a.must(a.delete("n"))
		a.must(a.add(inBackground, 1))
		time.Sleep(time.Minute)
		a.must(slow())
	})
}

func TestAuditTrailIsBounded(t *testing.T) {
	t.Parallel()
	a := newTenant(t)
	var lines int64
	a.must(a.write("DeleteNothing", func(ctx context.Context, tx Tx) (err error) {
		tx.c.auditLines = 500
		for range 3 * auditCut {
			err = errors.Join(err, tx.Audit(ctx))
		}
		return errors.Join(err, tx.Row(ctx, `SELECT COUNT(*) FROM audit`).Scan(&lines))
	}))
	if lines != 501 {
		t.Errorf("the audit trail has %d lines, want 501", lines)
	}
}

package schema

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"eucad/scripts/tier"
	"eucad/store"
)

func TestEveryTableHasARestorePolicy(t *testing.T) {
	t.Parallel()
	s := newSite(t, Modules())
	policies, err := store.RestorePolicies(s.modules...)
	s.must(err)
	tables := s.column(`SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite%'`)
	for _, p := range policies {
		if n := slices.Index(tables, string(p.Kind)); n < 0 {
			t.Errorf("%s has a restore policy too many", p.Kind)
		} else {
			tables = slices.Delete(tables, n, n+1)
		}
	}
	if len(tables) > 0 {
		t.Errorf("these tables need a policy in their module's Restore: %q", tables)
	}

	forgetful := Modules()
	forgetful[1].Restore = forgetful[1].Restore[1:]
	if _, err := store.RestorePolicies(forgetful...); err == nil {
		t.Error("a table without a policy is accepted")
	}
}

// A fact is a guard of one row.
type fact struct {
	table
	guard
	account, id string

	restricted bool // by the owner's last decision
}

// A world is a site with a row in every table for each account, and a model of the owners' decisions.
type world struct {
	*site
	facts    []*fact
	accounts int
	updates  int
	backups  []string
	open     map[string]map[*fact]bool // by backup
	ever     map[*fact]bool            // has been restricted
}

func newWorld(t *testing.T, modules []store.Module) *world {
	return &world{site: newSite(t, modules), open: map[string]map[*fact]bool{}, ever: map[*fact]bool{}}
}

// addAccounts adds one account whose fields change, and one whose rows are deleted. A deletion can take others along.
func (w *world) addAccounts() {
	for _, deletions := range []bool{false, true} {
		w.accounts++
		account := fmt.Sprintf("account-%c", '@'+w.accounts)
		w.write(func(ctx context.Context, tx store.Tx) (err error) {
			for _, t := range allTables(w.modules) {
				err = errors.Join(err, w.addRow(ctx, tx, t, account, deletions))
			}
			return err
		})
	}
}

func (w *world) addRow(ctx context.Context, tx store.Tx, t table, account string, deletions bool) error {
	guards := slices.DeleteFunc(t.guards(), func(g guard) bool {
		return notGuards[g.name] != "" || deletions != (g.field == nil)
	})
	row := t.newRow(account)
	for _, g := range guards {
		if g.field != nil {
			row.FieldByIndex(g.field).Set(g.open)
		}
	}
	_, err1 := t.call(ctx, tx, "Put", row)
	ids, err2 := tx.Column(ctx, "SELECT id FROM "+string(t.kind)+" WHERE instr(body, ?) > 0", account)
	for _, g := range guards {
		if len(ids) > 0 { // or it is the table's only row, which all accounts overwrite
			w.facts = append(w.facts, &fact{table: t, guard: g, account: account, id: ids[0]})
		}
	}
	return errors.Join(err1, err2)
}

// eachFact calls visit with the facts whose rows exist.
func (w *world) eachFact(visit func(tx store.Tx, f *fact, row reflect.Value) error) {
	w.write(func(ctx context.Context, tx store.Tx) error {
		for _, f := range w.facts {
			out, err := f.call(ctx, tx, "Find", reflect.ValueOf(f.id))
			if out[1].Bool() {
				row := reflect.New(f.row).Elem()
				row.Set(out[0])
				err = visit(tx, f, row)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", f.name, err)
			}
		}
		return nil
	})
}

// decide restricts the chosen facts, or opens them again.
func (w *world) decide(restrict bool, choose func() bool) {
	w.eachFact(func(tx store.Tx, f *fact, row reflect.Value) error {
		method := "Put"
		switch {
		case !choose() || f.field == nil && !restrict:
			return nil
		case f.field == nil:
			method = "Delete"
		case restrict:
			row.FieldByIndex(f.field).Set(f.closed)
		default:
			row.FieldByIndex(f.field).Set(f.open)
		}
		// Without the change feed, a repeated decision shows only in the time that the service records with it.
		if updated := row.FieldByName("Updated"); updated.IsValid() && f.Elem().FieldByName("Unlisted").Bool() {
			w.updates++
			updated.Set(sample(updated.Type(), w.updates))
		}
		f.restricted, w.ever[f] = restrict, w.ever[f] || restrict
		_, err := f.call(w.Context(), tx, method, row)
		return err
	})
}

// openFacts returns the facts that the store does not restrict.
func (w *world) openFacts() map[*fact]bool {
	open := map[*fact]bool{}
	w.eachFact(func(_ store.Tx, f *fact, row reflect.Value) error {
		open[f] = f.field == nil || !reflect.DeepEqual(row.FieldByIndex(f.field).Interface(), f.closed.Interface())
		return nil
	})
	return open
}

func (w *world) addBackup() {
	name := w.backUp()
	w.backups, w.open[name] = append(w.backups, name), w.openFacts()
}

// restoreAndCheck returns the violations of the properties, by the name of the guard.
func (w *world) restoreAndCheck(backup string) map[string]string {
	report := w.restore(backup)
	if report.InDoubt() {
		w.Errorf("the history is whole, but in doubt: incomplete: %v, damaged: %v", report.Incomplete, report.Damaged)
	}
	open, violations := w.openFacts(), map[string]string{}
	for _, f := range w.facts {
		named := slices.ContainsFunc(report.Rows, func(r store.RestoredRow) bool { return r.Kind == f.kind && r.ID == f.id })
		switch {
		case f.restricted && open[f]:
			violations[f.name] = "the restore has undone a restriction of " + f.account
		case !w.open[backup][f]:
		case !w.ever[f] && !open[f] && f.field != nil:
			violations[f.name] = "the restore has taken from " + f.account + " what nobody had revoked"
		case f.restricted && !named && !f.Elem().FieldByName("Unlisted").Bool():
			violations[f.name] = "the report does not name the row of " + f.account
		}
	}
	return violations
}

// After any sequence of decisions, backups and restores, what an owner has last restricted stays restricted, and is
// named. What nobody has restricted is as in the backup.
func TestRestoresKeepRestrictions(t *testing.T) {
	t.Parallel()
	seed, _ := strconv.ParseUint(os.Getenv("EUCAD_SEED"), 10, 64) // 0 without it
	for run := range tier.Size[uint64](1, 20, 200) {
		w, random := newWorld(t, Modules()), rand.New(rand.NewPCG(seed, run))
		some := func() bool { return random.IntN(6) == 0 }
		for round := range 10 {
			if round == 0 || some() {
				w.addAccounts()
			}
			for range 4 {
				if len(w.backups) == 0 || random.IntN(3) == 0 {
					w.addBackup()
				}
				w.decide(random.IntN(3) > 0, some)
			}
			for name, violation := range w.restoreAndCheck(w.backups[random.IntN(len(w.backups))]) {
				t.Errorf("seed %d, run %d, restore %d: %s: %s", seed, run, round, name, violation)
			}
			if t.Failed() {
				t.Fatal("correct the table's restore policy, or explain in notGuards why this guards nothing")
			}
		}
	}
}

// restrictEverything returns the violations after the restore of a wrong backup, and then of the right one.
func restrictEverything(t *testing.T, modules []store.Module) (*world, map[string]string) {
	w := newWorld(t, modules)
	w.addBackup()
	w.addAccounts()
	w.addBackup()
	w.decide(true, func() bool { return true })
	w.restore(w.backups[0])
	return w, w.restoreAndCheck(w.backups[1])
}

func TestRestoreKeepsEveryGuard(t *testing.T) {
	t.Parallel()
	w, violations := restrictEverything(t, Modules())
	for name, violation := range violations {
		t.Errorf("%s: %s; correct the table's restore policy, or explain in notGuards", name, violation)
	}
	unused := maps.Clone(notGuards)
	for _, table := range allTables(w.modules) {
		for _, g := range table.guards() {
			delete(unused, g.name)
		}
	}
	if len(unused) > 0 {
		t.Errorf("notGuards has unused entries: %v", unused)
	}
}

// The properties can fail: if modules only roll back, each of their guards is reported.
func TestWrongRestorePoliciesAreFound(t *testing.T) {
	t.Parallel()
	modules := Modules()
	for i := range modules {
		m := &modules[i]
		m.Recover, m.Restore, m.Restored, m.Encrypted = nil, nil, nil, nil
		for _, table := range m.Tables {
			m.Restore = append(m.Restore, store.RollBack(table))
		}
	}
	w, violations := restrictEverything(t, modules)
	for _, f := range w.facts {
		ofEngine := f.kind == store.KindAccount || f.kind == store.KindAccessKey
		if !ofEngine && !strings.Contains(violations[f.name], "undone") {
			t.Errorf("%s is rolled back unnoticed", f.name)
		}
	}
	if t.Log(len(violations), "violations"); len(violations) < 80 {
		t.Error("the test finds too few guards")
	}
}

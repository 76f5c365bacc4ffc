package store

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"
)

const restoredSetting = "restored" // when the store was last restored from a backup

// RestoreOptions describe the surroundings of a backup that is being restored.
type RestoreOptions struct {
	// Recent are the replaced stores that were still in use when the backup was made, or later, and Outdated the
	// others. Both are sorted newest first. Lost says that the store that was last in use is not among them.
	Recent, Outdated []ReplacedStore
	Lost             bool

	// BringBack names the accounts and rows that the operator wants as in the backup, whatever their policies say.
	BringBack []string

	// Saved is the store of the backup that holds the data, if the log has brought the records beyond it.
	Saved *ReplacedStore

	ImageHashes    []string             // of the image files that the restored cloud has
	HaveSnapshots  bool                 // the content of snapshots is available
	LacksSnapshot  func(id string) bool // reports whether the content of one is known to be gone
	KeptTrafficDBs []string             // the names of the traffic databases that are not rolled back
}

// A Restoration is the transaction that turns a backup's store into the cloud's.
type Restoration struct {
	Tx
	RestoreOptions

	history     *history
	comparisons map[Kind]*comparison
	accessTags  map[string]bool
	report      RestoreReport
}

// A RestoreRule does what a RestorePolicy cannot, because it spans rows or tables.
type RestoreRule func(context.Context, *Restoration) error

// Restore readies db, which is a backup's store in SQLite, to replace the cloud's. It first finds the newest known
// version of every row. Then each module in turn recovers its data, has its policies applied, and runs its rules. The
// report compares the result with the backup and with the newest versions. After an error, discard db.
func (db *DB) Restore(ctx context.Context, o RestoreOptions) (report RestoreReport, err error) {
	if db.Postgres() {
		return report, errors.New("a restore must be prepared in SQLite")
	}
	policies, err := RestorePolicies(db.modules...)
	if err != nil {
		return report, err
	}
	policies = slices.DeleteFunc(policies, func(p RestorePolicy) bool { return p.query == "" })
	err = db.Write(ctx, func(tx Tx) error {
		r := &Restoration{Tx: tx, RestoreOptions: o, comparisons: map[Kind]*comparison{}, accessTags: map[string]bool{}}
		err := tx.c.withoutSavepoint(func() error { return r.run(ctx, policies) })
		report = r.report
		return err
	})
	return report, err
}

func (r *Restoration) run(ctx context.Context, policies []RestorePolicy) (err error) {
	if r.history, err = openHistory(r.Tx, slices.Concat(r.Recent, r.Outdated), r.Lost); err != nil {
		return fmt.Errorf("read the backup's lineage: %w", err)
	}
	defer r.history.close()
	for i := range policies {
		r.comparisons[policies[i].Kind] = r.history.compare(&policies[i], r.findAccessTags)
	}
	if err := r.reportDoubt(ctx); err != nil {
		return err
	}
	if err := errors.Join(r.RaiseEpoch(ctx), r.PutSetting(ctx, restoredSetting, r.now.Format(time.RFC3339))); err != nil {
		return err
	}
	if err := r.bringingBack(ctx, r.restoreModules); err != nil {
		return err
	}
	for _, p := range policies {
		rows, complete := r.history.backup.readRows(&p)
		if !complete {
			return fmt.Errorf("the restored table %s cannot be read", p.Kind)
		}
		c := r.comparisons[p.Kind]
		if err := errors.Join(r.reportRows(ctx, c, rows), r.saveBaseline(ctx, c, rows)); err != nil {
			return err
		}
	}
	return r.saveLineage(ctx)
}

func (r *Restoration) restoreModules(ctx context.Context) error {
	engine := Module{Name: "accounts", Restore: enginePolicies(),
		Restored: []RestoreRule{keepAccountsDeleted, settleAccounts, keepSecretSettings, keepAccessTags}}
	last := Module{Name: "accounts", Restored: []RestoreRule{repeatSuspensions, recordKeysInDoubt}}
	for _, m := range slices.Concat([]Module{engine}, r.c.modules, []Module{last}) {
		rules := slices.Clone(m.Recover)
		if m.Encrypted != nil {
			rules = append(rules, m.Encrypted.recover)
		}
		for _, p := range m.Restore {
			if p.table != nil {
				rules = append(rules, r.comparisons[p.Kind].apply)
			}
		}
		for _, rule := range append(rules, m.Restored...) {
			if err := rule(ctx, r); err != nil {
				return fmt.Errorf("%s: %w", m.Name, err)
			}
		}
	}
	return nil
}

// apply carries out a table's policy.
func (c *comparison) apply(ctx context.Context, r *Restoration) error {
	t := c.table
	put := func(row any) error {
		return r.Try(ctx, func() error { return t.write(ctx, r.Tx, Replacing, t.upsert, row) })
	}
	var conflicts []any // their unique names belong to rows that may yet be renamed or deleted
	for id, d := range c.sorted() {
		row, err := c.decide(ctx, r, id, d)
		if row != nil && err == nil {
			err = put(row)
		}
		if violatesUnique(err) {
			conflicts, err = append(conflicts, row), t.delete(ctx, r.Tx, row)
		}
		if err != nil {
			return err
		}
	}
	for _, row := range conflicts {
		if err := put(row); err != nil && !violatesUnique(err) { // the report names it as dropped
			return err
		}
	}
	return nil
}

// decide deletes a row that stays deleted. For any other it returns what to store, or nil if the row is right.
func (c *comparison) decide(ctx context.Context, r *Restoration, id string, d *difference) (any, error) {
	if d.broughtBack {
		return nil, nil
	}
	newest, _ := c.decode(d.newest) // compare has decoded it
	row, before := reflect.New(c.rowType()).Interface(), reflect.New(c.rowType()).Interface()
	switch found, err := c.table.find(ctx, r, id, row); {
	case Damaged(err):
		return nil, nil // an unreadable row has no effect, and eucad check names it
	case err != nil, !found && (d.newest == "" || !c.keepsNew):
		return nil, err
	case found && d.newest == "" && c.staysDeleted:
		return nil, c.table.delete(ctx, r.Tx, row)
	case !found:
		row = newest
	default:
		if c.merge != nil {
			c.merge(row, newest)
		}
		r.mergeAccessTags(row, newest)
		if _, err := c.table.find(ctx, r, id, before); err != nil || reflect.DeepEqual(row, before) {
			return nil, err
		}
	}
	if _, account := c.table.key(row); account != "" {
		if _, ok, err := Accounts.Find(ctx, r, account); !ok { // its owner is newer than the backup
			return nil, errors.Join(err, r.c.exec(ctx, c.table.remove, id))
		}
	}
	return row, nil
}

// Restored reports whether the store was ever restored from a backup.
func (rx Rx) Restored(ctx context.Context) (bool, error) {
	at, err := rx.Setting(ctx, restoredSetting)
	return at != "", err
}

// RestoredAt returns when the store was last restored from a backup, or the zero time.
func (rx Rx) RestoredAt(ctx context.Context) (time.Time, error) {
	at, err := rx.Setting(ctx, restoredSetting)
	if at == "" {
		return time.Time{}, err
	}
	return time.Parse(time.RFC3339, at)
}

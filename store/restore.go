package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

const restoredSetting = "restored" // when the store was last restored from a backup

// Records says which records a restore gives the cloud.
type Records int

// The choices.
const (
	RewoundRecords Records = iota // those of an earlier moment, so later changes are undone
	LoggedRecords                 // the newest ones, up to the log's lag
	CurrentRecords                // the cloud keeps its store, and only data returns
)

// RestoreOptions describe the surroundings of a store that is being restored.
type RestoreOptions struct {
	Records Records
	AsOf    time.Time // when the backup was made or the log was cut; zero if that is unknown

	// Newest is the latest readable state that follows the restored one, if there is any. Last says that the cloud has
	// had none after it. Others are the directory's remaining stores, newest first, which supply only key material.
	Newest ReplacedStore
	Last   bool
	Others []ReplacedStore

	// IndexRewound says that buckets have the permissions of an earlier moment.
	IndexRewound bool

	// Saved is the store of the backup that holds the data, if its snapshots may be needed to recreate volumes.
	Saved ReplacedStore

	ImageHashes    []string             // of the image files that the restored cloud has
	HaveSnapshots  bool                 // the content of snapshots is available
	LacksSnapshot  func(id string) bool // reports whether the content of one is known to be gone; may be nil
	KeptTrafficDBs []string             // the names of the traffic databases that are not rolled back
}

// A Restoration is the transaction that turns a backup's store into the cloud's.
type Restoration struct {
	Tx
	RestoreOptions

	changed map[string]bool // the accounts that have changed something later; "" stands for the cloud
	report  RestoreReport
}

// A RestoreReport is what the operator has to know about restored records.
type RestoreReport struct {
	Moment time.Time // of the records
	Held   []string  // the names of the accounts that the restore has held
	Blind  bool      // nothing shows which accounts changed after the Moment
	Notes  []string  // sentences from the modules' rules
}

// A RestoreRule adapts restored records to what has moved on outside the store: hosts, data and keys.
type RestoreRule func(context.Context, *Restoration) error

// Restore readies db, which is a copy of a store in SQLite, to replace the cloud's. After an error, discard db.
func (db *DB) Restore(ctx context.Context, o RestoreOptions) (report RestoreReport, err error) {
	if db.Postgres() {
		return report, errors.New("a restore must be prepared in SQLite")
	}
	if o.LacksSnapshot == nil {
		o.LacksSnapshot = func(string) bool { return false }
	}
	err = db.Write(ctx, func(tx Tx) error {
		r := &Restoration{Tx: tx, RestoreOptions: o}
		err := tx.c.withoutSavepoint(func() error { return r.run(ctx, db) })
		report = r.report
		return err
	})
	return report, err
}

func (r *Restoration) run(ctx context.Context, db *DB) error {
	var wall int64
	err := r.Row(ctx, `SELECT COALESCE((SELECT wall FROM change ORDER BY rev DESC LIMIT 1), 0)`).Scan(&wall)
	if err != nil {
		return err
	}
	r.report.Moment = time.UnixMilli(max(wall, r.AsOf.UnixMilli())).UTC()
	rules := []RestoreRule{dropForeignStore, findChangedAccounts, raiseEpoch, noteLogEnd}
	if r.Records != CurrentRecords {
		rules = append(rules, db.keepNewestUsage, keepNewestTables, keepNewestSecrets)
	}
	if err := r.apply(ctx, "store", rules); err != nil {
		return err
	}
	for _, m := range r.c.modules {
		if rules = m.Refilled; r.Records != CurrentRecords {
			rules = slices.Concat(m.Restored, m.Refilled)
		}
		if err := r.apply(ctx, m.Name, rules); err != nil {
			return err
		}
	}
	return r.holdAccounts(ctx)
}

func (r *Restoration) apply(ctx context.Context, owner string, rules []RestoreRule) error {
	for _, rule := range rules {
		if err := rule(ctx, r); err != nil {
			return fmt.Errorf("%s: %w", owner, err)
		}
	}
	return nil
}

func raiseEpoch(ctx context.Context, r *Restoration) error {
	if err := r.RaiseEpoch(ctx); err != nil || r.Records == CurrentRecords {
		return err
	}
	return r.PutSetting(ctx, restoredSetting, r.now.Format(time.RFC3339))
}

// Notef adds a sentence to the report.
func (r *Restoration) Notef(format string, args ...any) {
	r.report.Notes = append(r.report.Notes, fmt.Sprintf(format, args...))
}

// NoteList adds "TEXT: NAME, NAME." to the report, unless there are no names.
func (r *Restoration) NoteList(text string, names []string) {
	if len(names) > 0 {
		r.Notef("%s: %s.", text, strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ", "))
	}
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

package store

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
)

// A RestoreReport says what a restore did with everything that has changed since the backup.
type RestoreReport struct {
	Rows  []RestoredRow // in the order of the policies, and then by ID
	Notes []string      // sentences from the modules' rules

	Incomplete bool      // a store that was in use since the backup is lost
	Damaged    []Kind    // tables that a replaced store has only in part
	Since      time.Time // of the backup's last change
}

// InDoubt reports whether the restore may have missed changes.
func (r *RestoreReport) InDoubt() bool { return r.Incomplete || len(r.Damaged) > 0 }

// An Outcome is what a restore did with a change.
type Outcome int

// The outcomes. A merged row can have both RolledBack and ChangeKept, for different fields.
const (
	RolledBack   Outcome = iota // it was changed, and is as in the backup
	Returned                    // it was deleted, and is back
	Dropped                     // it was created, and is gone
	ChangeKept                  // it was changed, and stays so
	DeletionKept                // it was deleted, and stays so
	CreationKept                // it was created, and stays
	BroughtBack                 // it is as in the backup, because the operator has named it
)

// A RestoredRow is one line of a RestoreReport.
type RestoredRow struct {
	Outcome Outcome
	Kind    Kind
	ID      string
	Name    string   // or ARN; "" if it has none
	Account string   // its name; "" for the cloud
	Fields  []string // to which the outcome applies; none for the whole row
}

func (row RestoredRow) String() string {
	text := strings.TrimSpace(strings.ReplaceAll(string(row.Kind), "_", " ") + " " + row.ID)
	if !strings.Contains(row.ID, row.Name) {
		text += " (" + row.Name + ")"
	}
	if row.Account != "" && row.Kind != KindAccount {
		text += " of account " + row.Account
	}
	if len(row.Fields) > 0 {
		text += ": " + strings.Join(row.Fields, ", ")
	}
	return text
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

// reportDoubt records what the history lacks.
func (r *Restoration) reportDoubt(ctx context.Context) error {
	r.report.Incomplete = !r.history.complete()
	for kind, c := range r.comparisons {
		if c.damaged {
			r.report.Damaged = append(r.report.Damaged, kind)
		}
	}
	slices.Sort(r.report.Damaged)
	var wall int64
	err := r.c.queryRow(ctx, `SELECT COALESCE((SELECT wall FROM change ORDER BY rev DESC LIMIT 1), 0)`).Scan(&wall)
	r.report.Since = time.UnixMilli(wall).UTC()
	return err
}

// reportRows compares the restored rows of a table with their versions in the backup and the newest ones.
func (r *Restoration) reportRows(ctx context.Context, c *comparison, restored map[string]storedRow) error {
	if c.silent {
		return nil
	}
	for id, d := range c.sorted() {
		account, exists, err := Accounts.Find(ctx, r, d.account)
		if err != nil && !Damaged(err) {
			return err
		}
		if !exists && d.account != "" && d.newest == "" && c.Kind != KindAccount {
			continue // the line of its deleted account covers it
		}
		c.outcomes(d, restored[id].body, func(o Outcome, fields ...string) {
			body := cmp.Or(d.backup, d.newest)
			r.report.Rows = append(r.report.Rows, RestoredRow{o, c.Kind, id, cmp.Or(c.arnIn(body), nameIn(body)),
				cmp.Or(account.Name, d.account), fields})
		})
	}
	return nil
}

func (p *RestorePolicy) outcomes(d *difference, restored string, add func(Outcome, ...string)) {
	switch {
	case restored == "" && d.newest != "":
		add(Dropped)
	case restored == "" && d.backup != "":
		add(DeletionKept)
	case restored == "":
	case d.broughtBack && d.backup != "":
		add(BroughtBack)
	case d.newest == "":
		add(Returned)
	case d.backup == "":
		add(CreationKept)
	default:
		changed := p.differingFields(d.backup, d.newest)
		if others := slices.DeleteFunc(slices.Clone(changed), isStamp); len(others) > 0 {
			changed = others
		}
		if fields := Intersect(p.differingFields(restored, d.newest), changed); len(fields) > 0 {
			add(RolledBack, fields...)
		}
		if fields := Intersect(p.differingFields(restored, d.backup), changed); len(fields) > 0 {
			add(ChangeKept, fields...)
		}
	}
}

// isStamp reports whether a field only records that others have changed.
func isStamp(field string) bool {
	return slices.Contains([]string{"Changed", "Configured", "Modified", "Revision", "Since", "Updated"}, field)
}

// arnIn returns the ARN of a row that derives one from its fields, or "".
func (p *RestorePolicy) arnIn(body string) string {
	type named interface{ ARN() string }
	if body == "" || !reflect.PointerTo(p.rowType()).Implements(reflect.TypeFor[named]()) {
		return ""
	}
	row, _ := p.decode(body) // a damaged one gets an ARN that matches nothing
	return row.(named).ARN()
}

// nameIn returns the field Name of a body, or "".
func nameIn(body string) string {
	var row struct{ Name string }
	_ = json.Unmarshal([]byte(body), &row) // an auxiliary table has no fields
	return row.Name
}

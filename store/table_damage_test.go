package store

import (
	"fmt"
	"path/filepath"
	"testing"
)

func TestQueriesLeaveOutDamagedRows(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	type row struct {
		ID  string
		Due int64
	}
	rows := NewTable(Noun{Kind: "events_schedule"}, func(r *row) (id, account string) { return r.ID, "1" },
		Column[row]{Name: "due", Value: func(r *row) any { return r.Due }})
	db, err := Open(filepath.Join(t.TempDir(), "db"), WithPostgres(selectedTerm(t)))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.Write(ctx, func(tx Tx) error {
		for _, r := range []row{{"a", 4}, {"b'?", 1}, {"c", 3}, {"d", 2}} {
			if err := rows.Put(ctx, tx, r); err != nil {
				return err
			}
		}
		return tx.Exec(ctx, `UPDATE events_schedule SET body = '[7]' WHERE due = 1`)
	})
	if err != nil {
		t.Fatal(err)
	}
	for query, want := range map[string]string{
		rows.Where("due <= ? + 2"):                                                    "[{c 3} {d 2}]",
		`SELECT body FROM events_schedule ORDER BY due LIMIT ?`:                       "[{d 2}]",
		`SELECT body FROM events_schedule WHERE due >= ?1 ORDER BY due DESC`:          "[{a 4} {c 3} {d 2}]",
		`SELECT s.body FROM events_schedule s WHERE s.due >= ? ORDER BY s.id LIMIT 2`: "[{a 4} {c 3}]",
	} {
		var got []row
		err := db.Read(ctx, func(rx Rx) (err error) {
			got, err = rows.Query(ctx, rx, query, 1)
			return err
		})
		if err != nil || fmt.Sprint(got) != want {
			t.Errorf("%s: %v, %v; want %s", query, got, err, want)
		}
	}
}

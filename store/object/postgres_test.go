package object

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"eucad/store/cloud"
	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
	"eucad/store/sql/sqldb"
)

// Both engines have the same tables, columns and keys, and Load creates them on either.
func TestSchemasAgree(t *testing.T) {
	t.Parallel()
	r := newRigIn(t, nil)
	file, err := connect(filepath.Join(t.TempDir(), IndexFile))
	r.must(err)
	defer file.Close()
	db := pgtest.Database(t)
	server, err := pgtest.Term(t, db).Writer(postgres.Objects)
	r.must(err)
	defer server.Close()
	describe := func(c sqldb.Conn, query string) (all []string) {
		load := func() error {
			return Load(c, func() error {
				return c.Exec(`INSERT INTO bucket (id, name, owner, created, versions, settings) VALUES (1, 'a', '', 0, '', '{}')`)
			})
		}
		if CheckVersion(c) == nil {
			t.Error("an empty database passes CheckVersion")
		}
		r.must(errors.Join(transaction(c, load), CheckVersion(c)))
		if transaction(c, load) == nil {
			t.Error("Load accepts a database that has an index")
		}
		var table, column string
		var integer, required bool
		var key int
		r.must(eachRow(c, []any{&table, &column, &integer, &required, &key}, func() {
			all = append(all, fmt.Sprintf("%s.%s integer=%v required=%v key=%d", table, column, integer, required, key))
		}, query))
		slices.Sort(all)
		return all
	}
	want := describe(file, `SELECT t.name, c.name, c.type = 'INTEGER', c."notnull" OR c.pk > 0, c.pk
		FROM sqlite_schema t, pragma_table_info(t.name) c WHERE t.type = 'table' AND t.name NOT LIKE 'sqlite%'`)
	got := describe(server, `SELECT columns.table_name, columns.column_name, data_type = 'bigint', is_nullable = 'NO',
			COALESCE(k.ordinal_position, 0)
		FROM information_schema.columns LEFT JOIN information_schema.key_column_usage k
			ON (k.table_schema, k.table_name, k.column_name) = (columns.table_schema, columns.table_name, columns.column_name)
			AND constraint_name LIKE '%pkey'
		WHERE columns.table_schema = current_schema() AND columns.table_name NOT IN ('state', 'hold')`)
	if !slices.Equal(got, want) {
		t.Errorf("PostgreSQL has\n%s\nand SQLite\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	newRigIn(t, db) // its bucket gets an id after the loaded one
}

// Odd keys sort and page alike on both engines, and both find the same values in metadata.
func TestEnginesListAlike(t *testing.T) {
	t.Parallel()
	list := func(r *rig) (all []string) {
		ctx, random := t.Context(), rand.New(rand.NewPCG(1, 2))
		r.must(r.s.SetBucket(ctx, r.b, func(b *Bucket) error { b.Versions = Enabled; return nil }))
		parts := []string{"a", "B", "/", "\x00", "é", "\U0010ffff", `\`}
		metas := []string{`{"e":{"a":"one"}}`, `{"e":{"a":"two"},"x":"\u0000"}`, `{"a":"other"}`, `"a" is not JSON`}
		for n := range 250 {
			name := "a/" // many in one group and many versions of one key, which a list jumps over
			if n%2 == 0 {
				name = parts[random.IntN(len(parts))]
			}
			for range random.IntN(3) {
				name += parts[random.IntN(len(parts))]
			}
			var err error
			switch n % 5 {
			case 0:
				_, err = r.s.Delete(ctx, r.b, Target{Name: name})
			case 1:
				_, err = r.s.Begin(ctx, r.b, name, "")
			default:
				_, err = r.s.Put(ctx, r.b, New{Name: name, Body: strings.NewReader(""),
					Seal: func() (string, string, error) { return fmt.Sprint(n), metas[n%len(metas)], nil }})
			}
			r.must(err)
		}
		for _, q := range []Query{{Most: 7}, {Most: 30, All: true}, {Most: 2, Delimiter: "/"},
			{Most: 1000, All: true, Delimiter: "/"}, {Most: 3, Prefix: "a/", Delimiter: "\x00"}} {
			for more := true; more; {
				l, err := r.s.List(ctx, r.b, q)
				r.must(err)
				for _, v := range l.Versions {
					all = append(all, fmt.Sprintf("%q %s %v", v.Name, v.ETag, v.Latest))
				}
				all = append(append(all, l.Prefixes...), "end of page")
				if q.After, more = l.Last, l.More; q.All {
					q.AfterID = l.LastID
				}
			}
		}
		uploads, err := r.s.Uploads(ctx, r.b, "a", "a/", "", 100)
		for _, u := range uploads {
			all = append(all, u.Name)
		}
		values, err2 := r.s.MetaValues(ctx, r.b, "$.e.a")
		slices.Sort(values)
		checked, err3 := r.s.Check(ctx, func(int64) bool { return true })
		r.must(errors.Join(err, err2, err3))
		return append(append(all, values...), fmt.Sprint(checked))
	}
	if got, want := list(newRigIn(t, pgtest.Database(t))), list(newRigIn(t, nil)); !reflect.DeepEqual(got, want) {
		t.Errorf("PostgreSQL lists\n%q\nand SQLite\n%q", got, want)
	}
}

// newLinkedRig returns a store in PostgreSQL whose blobs other leaders can reach.
func newLinkedRig(t *testing.T) (*rig, *pgtest.Link) {
	link := pgtest.NewLink(pgtest.Database(t))
	r := newRigIn(t, link.Database)
	r.blobs = files{t.TempDir()}
	r.reopen()
	r.must(r.s.MoveBlobs(t.Context()))
	r.settle()
	return r, link
}

// settle waits until no blob is left to remove.
func (r *rig) settle() {
	r.await("the removal of loose blobs", func() bool {
		var left int
		r.must(r.s.view(r.t.Context(), func(c sqldb.Conn) error { return c.Row(`SELECT COUNT(*) FROM loose`).Scan(&left) }))
		return left == len(r.s.spare)
	})
}

func wantUnavailable(t *testing.T, what string, err error) {
	t.Helper()
	if cloud.FaultCode(err) != "ServiceUnavailable" {
		t.Errorf("%s: %v, want ServiceUnavailable", what, err)
	}
}

// An object whose COMMIT got no answer keeps its blob, and the next leader has it whole.
func TestUnknownCommitKeepsBlob(t *testing.T) {
	t.Parallel()
	old, link := newLinkedRig(t)
	data := noise(100_000)
	_, err := old.s.Put(t.Context(), old.b, New{Name: "k", Body: bytes.NewReader(data), Size: -1,
		Seal: func() (string, string, error) { link.LoseCommit(); return "", "", nil }})
	wantUnavailable(t, "the write", err)
	_, err = old.read("k", "", 0, -1)
	wantUnavailable(t, "a read after the term", err)

	next := old.second(t.TempDir())
	next.settle()
	next.has("k", "", data)

	link.SetCut(true)
	_, _, err = next.s.Disks().Blocks(t.Context(), "snap-1")
	if wantUnavailable(t, "a read without the database", err); Lost(err) {
		t.Error("a snapshot counts as lost without the database")
	}
	wantUnavailable(t, "a write without the database", next.s.SetAccountSetting(t.Context(), "me", "k", "v"))
}

// A former leader with a fast clock commits nothing, and cannot name a blob of its successor.
func TestFormerLeaderIsHarmless(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	old, _ := newLinkedRig(t)
	old.must(old.s.write(ctx, func(t *tx) error { t.s.last = math.MaxInt64 / 2; return nil }))
	kept := old.put("kept", noise(50_000))
	old.delete("kept")
	late, err := old.s.take(ctx, bytes.NewReader(noise(60_000)), -1)
	old.must(err)

	next := old.second(t.TempDir())
	next.settle()
	if next.stored(kept) || next.stored(Version{blob: late.id}) {
		t.Error("loose blobs stay after a takeover")
	}
	next.reopen() // no row names an id of the first leader any more
	if v := next.put("new", noise(70_000)); v.blob <= late.id+spareMost {
		t.Errorf("the blob %d may be one of the former leader's, who was at %d", v.blob, late.id)
	}
	wantUnavailable(t, "the late commit", old.s.write(ctx, func(t *tx) error { _, err := t.add(&late); return err }))
	_, _, err = old.s.RemoveUnindexedBlobs(ctx)
	wantUnavailable(t, "the removal of blobs", err)
	next.has("new", "", noise(70_000))
	if next.s.inherited.Load() != 0 {
		t.Error("the next leader counts as a copy")
	}
}

// A queued statement fails while a later write of its batch runs. Neither is acknowledged.
func TestQueuedFailureFailsBatch(t *testing.T) {
	t.Parallel()
	r := newRigIn(t, pgtest.Database(t))
	c, err := r.s.term.Writer(postgres.Objects)
	r.must(err)
	defer c.Close()
	for range 2 { // the second time all statements are prepared, and nothing is sent early
		batch := &tx{Conn: c, s: r.s}
		first := &write{ctx: t.Context(), fn: func(t *tx) error { return t.Exec(`INSERT INTO loose VALUES (1), (1)`) }}
		second := &write{ctx: t.Context(), fn: func(t *tx) error { _, err := t.current(r.b); return err }}
		if errors.Join(c.Begin(), batch.run(first, 1), batch.run(second, 2)) == nil {
			t.Error("the batch continues without its first write")
		}
		r.must(c.Rollback())
	}
}

func TestSharedHold(t *testing.T) {
	t.Parallel()
	r, link := newLinkedRig(t)
	v := r.put("k", noise(50_000))
	hold, err := HoldShared(t.Context(), link.Database)
	r.must(err)
	r.delete("k")
	r.reopen()
	if !r.s.Held() || !r.stored(v) {
		t.Errorf("during a backup: Held = %v, stored = %v", r.s.Held(), r.stored(v))
	}
	r.must(hold.Close())
	r.await("the removal", func() bool { return !r.stored(v) })

	hold, err = HoldShared(t.Context(), link.Database)
	r.must(err)
	r.must(r.s.write(context.Background(), func(t *tx) error { return t.Exec(`UPDATE hold SET expires = now()`) }))
	if held := r.s.Held(); held || !errors.Is(hold.Close(), errHoldExpired) {
		t.Errorf("an expired hold: Held = %v, or Close does not report it", held)
	}
}

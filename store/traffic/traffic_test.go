package traffic

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store/base/clock"
	"eucad/store/base/trouble"
	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
)

var notes = Module{Name: "note", Tables: []Table{{Name: "note", Key: "account_id, n"}}, Schemas: []string{`
CREATE TABLE note (account_id TEXT NOT NULL, n INTEGER NOT NULL, body BLOB, PRIMARY KEY (account_id, n)) STRICT`}}

type fixture struct {
	*testing.T
	opt Options
	db  *DB
}

// onEngines runs a test in virtual time, on SQLite and on PostgreSQL.
func onEngines(t *testing.T, test func(*fixture)) {
	t.Run("sqlite", func(t *testing.T) { run(t, nil, test) })
	t.Run("postgres", func(t *testing.T) { run(t, pgtest.Database(t), test) })
}

func run(t *testing.T, pg *postgres.Database, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{T: t, opt: Options{Dir: t.TempDir(), Clock: clock.System, Troubles: &trouble.List{Quiet: true}}}
		if pg != nil {
			f.opt.Term = pgtest.Term(t, pg)
		}
		f.db = Open(Layout{Telemetry, []Module{notes}}, f.opt)
		defer func() { f.must(f.db.Close()) }()
		test(f)
	})
}

func (f *fixture) restart(modules ...Module) {
	f.must(f.db.Close())
	if f.opt.Term != nil {
		f.opt.Term = pgtest.Term(f, f.opt.Term.Database())
	}
	f.db = Open(Layout{Telemetry, modules}, f.opt)
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) contains(got any, want string) {
	f.Helper()
	if text := fmt.Sprint(got); !strings.Contains(text, want) {
		f.Fatalf("got %s, want %q", text, want)
	}
}

func (f *fixture) write(fn func(Tx) error) error { return f.db.Write(f.Context(), fn) }

func (f *fixture) numbers(query string) (all []int) {
	f.Helper()
	f.must(f.db.Read(f.Context(), func(rx Rx) (err error) {
		all, err = Column[int](rx, query)
		return err
	}))
	return all
}

func addNote(account string, size, limit int64) func(Tx) error {
	return func(tx Tx) error {
		body := make([]byte, size)
		rand.Read(body)
		n, err := tx.Next("note", 1)
		return errors.Join(err, tx.Exec(`INSERT INTO note (account_id, n, body) VALUES (?, ?, ?)`, account, n, body),
			tx.Charge(account, "bytes", size, limit))
	}
}

func TestWritesFailAlone(t *testing.T) {
	onEngines(t, func(f *fixture) {
		var all sync.WaitGroup
		var committed, want []int
		for n := range 90 {
			if n%3 == 0 {
				want = append(want, n)
			}
			all.Go(func() {
				err := f.write(func(tx Tx) error {
					tx.OnCommit(func() { committed = append(committed, n) })
					if err := tx.Exec(`INSERT INTO note VALUES ('a', ?, NULL)`, n); n%3 == 0 {
						return err
					} else if n%3 == 1 {
						panic("bug")
					}
					return ErrQuota
				})
				if (err == nil) != (n%3 == 0) {
					f.Errorf("write %d: %v", n, err)
				}
			})
		}
		all.Wait()
		f.numbers(`SELECT n FROM note`)
		time.Sleep(2 * idleTime)
		f.contains(f.numbers(`SELECT count(*) FROM note`), "[30]")
		f.restart(notes)
		slices.Sort(committed)
		got := f.numbers(`SELECT n FROM note ORDER BY n`)
		if !slices.Equal(got, want) || !slices.Equal(committed, want) {
			f.Errorf("stored %v and committed %v; want %v", got, committed, want)
		}
	})
}

func TestCreationAndUpgrade(t *testing.T) {
	onEngines(t, func(f *fixture) {
		resume := f.db.Pause()
		f.contains(f.write(addNote("a", 1, NoLimit)), "moving to another database")
		resume()
		f.restart(notes)
		f.contains(f.db.Exists(), "false")
		f.must(f.write(addNote("a", 1, NoLimit)))

		next := notes
		next.Schemas = []string{notes.Schemas[0], `ALTER TABLE note ADD COLUMN pages INTEGER NOT NULL DEFAULT 7`}
		f.restart(next)
		f.contains(f.db.Exists(), "true")
		f.contains(f.numbers(`SELECT pages FROM note`), "[7]")
		f.restart(notes)
		f.contains(f.write(addNote("a", 1, NoLimit)), "needs a newer eucad")
		if f.opt.Term != nil {
			return
		}

		// The previous release opens the copy from before the migration.
		copies, err := filepath.Glob(f.db.path() + ".before-*")
		if f.must(err); len(copies) != 1 {
			f.Fatalf("the copies are %v, want one", copies)
		}
		f.opt.Dir = f.TempDir()
		f.must(os.Rename(copies[0], filepath.Join(f.opt.Dir, Telemetry.File())))
		f.restart(notes)
		f.must(f.write(addNote("a", 1, NoLimit)))
		f.contains(f.numbers(`SELECT COUNT(*) FROM note`), "[2]")
	})
}

func TestQuotaAndAccountDeletion(t *testing.T) {
	onEngines(t, func(f *fixture) {
		f.must(f.write(addNote("a", 10, 10)))
		f.contains(f.write(addNote("a", 1, 10)), ErrQuota.Error())
		f.must(f.write(func(tx Tx) error { return tx.Charge("a", "bytes", -1, 0) }))
		f.must(f.write(addNote("a", 1, 10)))
		f.must(f.write(func(tx Tx) (err error) {
			for range deleteBatch + 1 {
				err = errors.Join(err, addNote("b", 1, NoLimit)(tx))
			}
			return err
		}))
		f.must(f.db.DeleteAccount(f.Context(), "b"))
		f.contains(f.numbers(`SELECT n FROM note ORDER BY n`), "[1 2]")
		f.contains(f.numbers(`SELECT used FROM traffic_use`), "[10]")
	})
}

// fillAndEmpty writes until the database is full, calls whenFull, and checks that deleting makes it usable again.
func (f *fixture) fillAndEmpty(whenFull func()) {
	f.restart(notes)
	var err error
	for n := 0; n < 500 && err == nil; n++ {
		err = f.write(addNote("a", 1<<19, NoLimit))
		time.Sleep(spaceTime)
	}
	f.contains(err, "Unavailable: The cloud's telemetry database is full")
	f.contains(f.db.Up(), "false")
	whenFull()
	full := f.db.Size()
	f.must(f.db.DeleteAccount(f.Context(), "a"))
	time.Sleep(outageMin)
	f.must(f.write(addNote("a", 1, NoLimit)))
	f.contains(f.opt.Troubles.All(), "[]")
	if f.must(f.db.Trim(f.Context())); f.opt.Term == nil && f.db.Size() > full/4 {
		f.Errorf("the file has shrunk from %d to %d bytes", full, f.db.Size())
	}
}

func TestSizeLimit(t *testing.T) {
	onEngines(t, func(f *fixture) {
		f.opt.Limit = 2 << 20
		f.fillAndEmpty(func() {
			f.contains(f.numbers(`SELECT count(*) FROM note`), "[3]")
			f.contains(f.opt.Troubles.All(), "--database-traffic-gib")
		})
	})
}

func TestLostFileIsNotReplaced(t *testing.T) {
	run(t, nil, func(f *fixture) {
		f.must(f.write(addNote("a", 1, NoLimit)))
		name := f.db.path()
		f.must(os.Rename(name, name+".away"))
		f.contains(f.write(addNote("a", 1, NoLimit)), "is missing")
		f.must(os.Rename(name+".away", name))
		f.must(f.write(addNote("a", 1, NoLimit)))

		f.opt.Created = true
		f.restart(notes)
		f.must(os.Truncate(name, 0))
		f.contains(f.write(addNote("a", 1, NoLimit)), "is missing")
	})
}

func TestTakeoverFencesTheWriter(t *testing.T) {
	pg := pgtest.Database(t)
	run(t, pg, func(f *fixture) {
		c, err := pg.Connect(f.Context(), postgres.Control)
		f.must(err)
		defer c.Close()
		f.must(c.Exec(`DELETE FROM fence WHERE writer = ?`, postgres.Telemetry)) // as earlier releases leave it
		f.restart(notes)
		f.must(f.write(addNote("a", 1, NoLimit)))
		for _, connected := range []bool{true, false} {
			pgtest.Term(f, pg)
			if err := f.write(addNote("a", 1, NoLimit)); err == nil || f.opt.Term.Context().Err() == nil {
				f.Errorf("a former leader (connected: %v) keeps its term: %v", connected, err)
			}
			f.restart(notes)
		}
		f.contains(f.numbers(`SELECT n FROM note`), "[1]")
	})
}

// A memoryArchive stores a file even when it reports failure, as after a crash.
type memoryArchive struct {
	files   map[string][]byte
	failure error
	held    bool
}

func (a *memoryArchive) Held() bool { return a.held }

func (a *memoryArchive) Put(_ context.Context, id string, data []byte) error {
	a.files[id] = data
	return a.failure
}

func (a *memoryArchive) Get(_ context.Context, id string) ([]byte, error) {
	if a.files[id] == nil {
		return nil, ErrChunkLost
	}
	return a.files[id], a.failure
}

func (a *memoryArchive) Delete(_ context.Context, id string) error {
	delete(a.files, id)
	return a.failure
}

func (a *memoryArchive) List(context.Context) (map[string]int64, error) {
	sizes := map[string]int64{}
	for id, data := range a.files {
		sizes[id] = int64(len(data))
	}
	return sizes, a.failure
}

func TestLifeOfAChunk(t *testing.T) {
	onEngines(t, func(f *fixture) {
		archive := &memoryArchive{files: map[string][]byte{"stray": {1}}, failure: errors.New("outage")}
		f.opt.Archive = archive
		f.restart(notes)
		ctx, c := f.Context(), NewChunk([]byte("content"))
		state := func() string {
			err := errors.Join(f.db.PurgeChunks(ctx), f.db.SweepArchive(ctx), f.db.ArchiveChunks(ctx))
			if !errors.Is(err, archive.failure) {
				f.Fatalf("got %v, want %v", err, archive.failure)
			}
			content, _ := f.db.ReadChunk(ctx, c.ID)
			return fmt.Sprintf("%q, %v inline, %d files", content, f.numbers(`SELECT count(*) FROM traffic_chunk_data`),
				len(archive.files))
		}
		f.must(f.write(func(tx Tx) error { return tx.PutChunk("a", c) }))
		f.contains(state(), `"content", [1] inline, 2 files`)
		archive.failure = nil
		f.contains(state(), `"content", [0] inline, 1 files`)
		f.must(f.write(func(tx Tx) error { return tx.DeleteChunk(c.ID) }))
		f.contains(state(), `"content", [0] inline, 1 files`)
		time.Sleep(2 * chunkGrace)
		archive.held = true
		f.contains(state(), `"content", [0] inline, 1 files`)
		archive.held = false
		f.contains(state(), `"", [0] inline, 0 files`)
	})
}

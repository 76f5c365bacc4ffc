package model

import (
	"context"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/backup/redo"
	"eucad/store/sql/capture"
	"eucad/store/sql/postgres/pgtest"
	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

// A backup and the log after it give every row of both databases, whatever the services did and despite kills.
func TestLogHasEveryRow(t *testing.T) {
	t.Parallel()
	testLogHasEveryRow(newCloud(t).boot())
}

func TestLogHasEveryRowInPostgres(t *testing.T) {
	tier.Require(t, tier.Postgres)
	t.Parallel()
	c := newCloud(t)
	c.useExternalBackend()
	c.front.args = append(c.front.args, "--database", pgtest.URL(t))
	testLogHasEveryRow(c.boot())
}

func testLogHasEveryRow(c *cloud) {
	seed := uint64(tier.Size(1, 1, int(time.Now().Unix())))
	c.t.Logf("seed %d", seed)
	m := &model{cloud: c, rand: rand.New(rand.NewPCG(seed, 0))}
	before := c.extractBackup()
	for _, a := range m.accounts() {
		a.call("s3", "PUT", bucketOf(a), nil)
	}
	c.admin.call("s3", "PUT", "/bucket", nil)
	image, _ := c.importImage("services", patternDisk(seedImage))
	c.fillServices(image)
	c.admin.addIdentities()
	c.admin.putUnder(c.admin.createKey(), bucketOf(c.admin)+"/kms", nil)
	for n := range tier.Size(30, 60, 400) {
		if s := steps[m.rand.IntN(len(steps))]; !s.slow && s.name != "move a volume" {
			s.do(m)
			m.trim()
		}
		if n%20 == 10 {
			c.crash(c.front)
			c.await("the front end leads", func() error { _, err := c.try("account", "list"); return err })
		}
	}
	c.front.stop(syscall.SIGTERM)
	after := c.extractBackup()
	key, err := os.ReadFile(c.path("front/eucad.db.key"))
	c.must(err)
	for database, file := range map[string]string{"store": backup.StoreFile, "objects": "objects/index.db"} {
		replayed := filepath.Join(before, file)
		var from capture.Position
		c.must(store.ReadFile(replayed, func(db *sqlite.Conn) (err error) {
			from, err = capture.Current(&sqlite.Engine{Conn: db})
			return err
		}))
		files, err := redo.Log{Database: database, Key: key}.Find(c.t.Context(),
			logFolder{dir: c.files("front/backups/log/*")[0]})
		c.must(err)
		if done, err := files.Replay(c.t.Context(), replayed, from, time.Time{}); err != nil || done.Short != nil {
			c.t.Fatalf("replay of %s: %+v, %v", database, done, err)
		}
		got, want := c.rowsOf(replayed), c.rowsOf(filepath.Join(after, file))
		for _, row := range slices.Concat(got, want) {
			_, logged := slices.BinarySearch(got, row)
			if _, stored := slices.BinarySearch(want, row); logged != stored {
				c.t.Errorf("logged: %t, stored: %t: %.300s", logged, stored, row)
			}
		}
	}
}

// A logFolder can only be read.
type logFolder struct {
	redo.Place
	dir string
}

func (f logFolder) Walk(_ context.Context, fn func(string, int64, time.Time)) error {
	all, err := os.ReadDir(f.dir)
	for _, e := range all {
		if info, err := e.Info(); err == nil {
			fn(e.Name(), info.Size(), info.ModTime())
		}
	}
	return err
}

func (f logFolder) Open(_ context.Context, name string) (io.ReadCloser, error) {
	return os.Open(filepath.Join(f.dir, name))
}

// extractBackup returns a directory with the databases of a new backup.
func (c *cloud) extractBackup() string {
	to := filepath.Join(c.t.TempDir(), "backup")
	_, err := backup.Extract(c.t.Context(), c.backUpStore(), c.front.dir, "", to)
	c.must(err)
	return to
}

// rowsOf returns the sorted rows of all tables in a SQLite file.
func (c *cloud) rowsOf(file string) (rows []string) {
	const selects = `SELECT 'SELECT ''' || t.name || ' '' || ' ||
			group_concat('quote("' || c.name || '")', ' || '' '' || ') || ' FROM ' || t.name
		FROM sqlite_schema AS t, pragma_table_info(t.name) AS c WHERE t.type = 'table' GROUP BY t.name`
	c.must(store.ReadFile(file, func(conn *sqlite.Conn) error {
		column := func(query string) (all []string) {
			c.must(sqldb.Each(&sqlite.Engine{Conn: conn}, query, func(row sqldb.Row) error {
				all = append(all, "")
				return row.Scan(&all[len(all)-1])
			}))
			return all
		}
		for _, query := range column(selects) {
			rows = append(rows, column(query)...)
		}
		return nil
	}))
	return slices.DeleteFunc(slices.Sorted(slices.Values(rows)), func(row string) bool {
		return strings.HasPrefix(row, capture.Prefix) ||
			strings.HasPrefix(row, "sqlite_sequence") && slices.Contains(c.front.args, "--database")
	})
}

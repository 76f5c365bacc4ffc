package database

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"eucad/api/admin"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/backup/dbcopy"
	"eucad/store/base/crash"
	"eucad/store/module/ec2"
	"eucad/store/sql/postgres"
	"eucad/store/sql/sqldb"
)

// A Migration moves the cloud of one state directory to the other engine. Call Copy while nothing writes, and then
// Commit. Prepare finishes it.
type Migration struct {
	dir     string
	journal journal
	db      *postgres.Database
	seen    postgres.Leader // of the target
	term    int64           // in which the source is copied
}

// ToPostgres begins a migration from SQLite. The target must be empty, or hold the copy of an earlier attempt.
func ToPostgres(ctx context.Context, dir string, to admin.DatabaseTarget) (*Migration, error) {
	db, err := postgres.Parse(to.URL, to.PasswordFile)
	if err != nil {
		return nil, err
	}
	earlier, err := readJournal(dir)
	if err != nil {
		return nil, err
	}
	m := &Migration{dir: dir, db: db,
		journal: journal{ID: earlier.ID, URL: to.URL, PasswordFile: to.PasswordFile, MovedDir: newMovedDir(dir)}}
	if earlier.ID == "" {
		m.journal.ID = rand.Text()
	}
	election := db.Election()
	defer election.Close()
	if m.seen, err = election.Leader(ctx); err != nil {
		return nil, err
	}
	switch has, err := db.HasCloud(ctx); {
	case err != nil:
		return nil, err
	case m.seen.Moved != "":
		return nil, postgres.ErrMoved
	case has && m.seen.Copied != m.journal.ID:
		return nil, fmt.Errorf("the database %s already holds a cloud; name an empty database", db)
	}
	return m, nil
}

// ToSQLite begins a migration from the database in which the caller leads.
func ToSQLite(dir string, term *postgres.Term, passwordFile string) (_ *Migration, err error) {
	if passwordFile != "" {
		if passwordFile, err = filepath.Abs(passwordFile); err != nil {
			return nil, err
		}
	}
	for _, p := range backup.Databases(dir).Parts() {
		if p.Schema != postgres.Store && exists(p.File) { // see hasStore
			return nil, fmt.Errorf("%s is in the way, and the cloud does not use it; move it elsewhere", p.File)
		}
	}
	db := term.Database()
	return &Migration{dir: dir, db: db, term: term.Number,
		journal: journal{ID: rand.Text(), ToSQLite: true, URL: db.String(), PasswordFile: passwordFile}}, nil
}

// Copy copies and verifies all databases. The source remains the valid copy.
func (m *Migration) Copy(ctx context.Context) (admin.DatabaseReport, error) {
	if m.journal.ToSQLite {
		sum, err := m.copyToSQLite(ctx)
		return admin.DatabaseReport{Tables: sum.Tables, Rows: sum.Rows}, err
	}
	if err := m.journal.write(m.dir); err != nil {
		return admin.DatabaseReport{}, err
	}
	sum, err := dbcopy.Import(ctx, backup.Databases(m.dir), m.db, m.seen, m.journal.ID)
	if errors.Is(err, postgres.ErrNotElected) {
		err = fmt.Errorf("another front end is using the database %s", m.db)
	}
	return admin.DatabaseReport{Tables: sum.Tables, Rows: sum.Rows, Kept: filepath.Join(m.dir, m.journal.MovedDir)}, err
}

func (m *Migration) copyToSQLite(ctx context.Context) (sum dbcopy.Summary, err error) {
	staged := filepath.Join(m.dir, stagingDir)
	if err := errors.Join(remove(m.dir, journalFile), os.RemoveAll(staged)); err != nil {
		return sum, err
	}
	if sum, err = dbcopy.ExportOriginal(ctx, m.db, backup.Databases(staged)); err == nil {
		err = backup.SyncDatabases(staged)
	}
	if err != nil {
		return sum, errors.Join(err, os.RemoveAll(staged))
	}
	return sum, m.journal.write(m.dir)
}

// Commit marks the source as moved. After an error, only Prepare can tell which copy is valid: the caller must not
// write to the source again, and must restart.
func (m *Migration) Commit(ctx context.Context) error {
	crash.Before("mark as moved", m.dir)
	defer crash.After("mark as moved", m.dir)
	if m.journal.ToSQLite {
		return m.db.MarkMoved(ctx, m.term, m.journal.ID)
	}
	return withStore(m.dir, func(c sqldb.Conn) error { return store.MarkMoved(c, m.journal.ID) })
}

// CheckHosts refuses a cloud whose hosts run another version than the front end self: they could not follow a leader.
func CheckHosts(ctx context.Context, db *store.DB, self, version string) error {
	var others []string
	check := func(name, has string) {
		if name != self && has != version && has != "" { // only nodes in this process report no version
			others = append(others, fmt.Sprintf("%s (%s)", name, has))
		}
	}
	err := db.Read(ctx, func(rx store.Rx) error {
		nodes, err1 := ec2.Nodes.All(ctx, rx)
		for _, n := range nodes {
			check(n.Name, n.Version)
		}
		clusters, err2 := ec2.Clusters.All(ctx, rx)
		for _, k := range clusters {
			for _, h := range k.Heads {
				check(h.Name, h.Version)
			}
		}
		return errors.Join(err1, err2)
	})
	if err != nil || len(others) == 0 {
		return err
	}
	slices.Sort(others)
	return fmt.Errorf("these hosts do not run eucad %s: %s; run eucad upgrade, or remove them with eucad node remove",
		version, strings.Join(slices.Compact(others), ", "))
}

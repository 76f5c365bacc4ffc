package frontend

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/roles/frontend/database"
	"eucad/roles/frontend/disks"
	"eucad/roles/frontend/meter"
	"eucad/store"
	"eucad/store/module/series"
	"eucad/store/traffic"
)

// commitTime bounds the last step of a migration, which outlasts the command that began it.
const commitTime = 30 * time.Second

// A databaseMover implements admin.Databases.
type databaseMover struct {
	cfg                 config.Config
	opt                 Options
	db                  *store.DB
	objects             *objects
	messages, telemetry *traffic.DB
	series              *series.Store
	books               *meter.Books
	disks               *disks.Disks
	frontEnds           admin.FrontEnds

	life context.Context // ends with Run
	end  context.CancelFunc

	running    sync.Mutex
	restarting atomic.Bool // the writers are paused for good
}

func (f *FrontEnd) newDatabaseMover() *databaseMover {
	m := &databaseMover{cfg: f.cfg, opt: f.opt, db: f.db, objects: f.objects, messages: f.Messages,
		telemetry: f.Telemetry, series: f.Series, books: f.Books, disks: f.Disks, frontEnds: f.Hosts.FrontEnds()}
	m.life, m.end = context.WithCancel(context.Background())
	return m
}

// run returns config.ErrRestart once a migration may have been committed.
func (m *databaseMover) run(ctx context.Context) error {
	defer context.AfterFunc(ctx, m.end)()
	<-m.life.Done()
	m.running.Lock()
	defer m.running.Unlock()
	if m.restarting.Load() {
		return config.ErrRestart
	}
	return nil
}

// Engine implements admin.Databases.
func (m *databaseMover) Engine() string {
	switch {
	case m.restarting.Load():
		return ""
	case m.opt.Term != nil:
		return "postgres"
	}
	return database.SQLite
}

// Migrate implements admin.Databases.
func (m *databaseMover) Migrate(
	ctx context.Context, to admin.DatabaseTarget, step func(string),
) (report admin.DatabaseReport, err error) {
	if !m.running.TryLock() {
		return report, errors.New("another migration is running")
	}
	defer m.running.Unlock()
	if m.life.Err() != nil {
		return report, errors.New("eucad is stopping or restarting; try again")
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(m.life, cancel)()

	migration, err := m.prepare(ctx, to, step)
	if err != nil {
		return report, err
	}
	step("pausing writes, and copying and verifying the databases")
	resumes := []func(){m.messages.Pause(), m.telemetry.Pause(), m.objects.Store.Pause(), m.db.Pause()}
	if report, err = migration.Copy(ctx); err == nil {
		err = m.refuseOtherFrontEnds() // one may have joined meanwhile
	}
	if err != nil {
		for _, resume := range resumes {
			resume()
		}
		return report, fmt.Errorf("%w; the cloud continues on its old database", err)
	}
	m.restarting.Store(true)
	defer m.end()
	ctx, cancelCommit := context.WithTimeout(context.WithoutCancel(ctx), commitTime)
	defer cancelCommit()
	if err := migration.Commit(ctx); err != nil {
		return report, fmt.Errorf("switch to the new database: %w; eucad restarts on whichever is valid, so repeat "+
			"the command", err)
	}
	slog.Info("restarting on the new database", "tables", report.Tables, "rows", report.Rows)
	return report, nil
}

// prepare does all that needs no pause.
func (m *databaseMover) prepare(
	ctx context.Context, to admin.DatabaseTarget, step func(string),
) (migration *database.Migration, err error) {
	switch {
	case (to.URL == "") == (m.opt.Term == nil):
		return nil, database.AlreadyThere(m.cfg.Database)
	case to.URL == "":
		migration, err = m.prepareSQLite(ctx, step)
	default:
		migration, err = m.preparePostgres(ctx, to, step)
	}
	if err != nil {
		return nil, err
	}
	// Run would write these after the pause has begun.
	if err := m.series.Flush(ctx); err != nil { // a full disk may be the reason for the migration
		slog.Warn("the last minutes of metrics were not saved", "err", err)
	}
	return migration, errors.Join(m.objects.DeliverLogs(ctx), m.books.Note(ctx, true))
}

func (m *databaseMover) preparePostgres(
	ctx context.Context, to admin.DatabaseTarget, step func(string),
) (*database.Migration, error) {
	if err := database.CheckHosts(ctx, m.db, m.opt.Name, m.opt.Version); err != nil {
		return nil, err
	}
	migration, err := database.ToPostgres(ctx, m.cfg.Dir, to)
	if err != nil {
		return nil, err
	}
	step("storing images in the object store")
	return migration, m.disks.ShareFiles(ctx)
}

func (m *databaseMover) prepareSQLite(ctx context.Context, step func(string)) (*database.Migration, error) {
	if err := m.refuseOtherFrontEnds(); err != nil {
		return nil, err
	}
	migration, err := database.ToSQLite(m.cfg.Dir, m.opt.Term, m.cfg.DatabasePasswordFile)
	if err != nil {
		return nil, err
	}
	step("fetching images and audit files")
	return migration, m.disks.FetchFiles(ctx)
}

func (m *databaseMover) refuseOtherFrontEnds() error {
	var others []string
	for _, member := range m.frontEnds.List() {
		if member.Name != m.opt.Name {
			others = append(others, member.Name)
		}
	}
	if len(others) == 0 {
		return nil
	}
	return fmt.Errorf("SQLite serves one front end, but besides the leader %s this cloud has %s; stop each of the "+
		"others, and run eucad frontend remove for it", m.opt.Name, strings.Join(others, ", "))
}

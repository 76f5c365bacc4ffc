// Package postgres runs PostgreSQL 15 to 18 from a pack, as an engine.Engine.
//
// The pack's data directory already has the roles and the database that this package names; see
// scripts/image/pack.d/postgres.sql.
package postgres

import (
	"context"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"eucad/api/rds/engine"
)

const (
	adminRole       = "rdsadmin" // also the supervisor's database
	replicationRole = "rdsrepladmin"
	masterRole      = "rds_superuser"
)

// An Engine is one PostgreSQL server.
type Engine struct {
	host       engine.Host
	version    string
	supervisor string // our name in the operating system, which alone may log in as adminRole
	process    engine.Process

	// The calls that may come at any time have their own session, so that they never wait for a checkpoint.
	admin, watch *session

	// These belong to the calls that come one at a time.
	run        run
	generation int // of the configuration

	mu      sync.Mutex
	standby *standby // nil without Settings.Standby
	replica replica
}

var _ engine.Engine = (*Engine)(nil)

// A run is what has been applied since the server was started.
type run struct {
	started engine.Settings
	pinned  map[string]string // parameters that override all others
	files   map[string]string // the content of Host.Run that the server has loaded
	open    bool

	secret, password string
	unconfirmed      bool // the standby may lack the password
}

// New returns a stopped engine.
func New(h engine.Host) (*Engine, error) {
	version, err := os.ReadFile(filepath.Join(h.Pack, "version"))
	if err != nil {
		return nil, fmt.Errorf("read the pack's version: %w", err)
	}
	supervisor, err := user.Current()
	if err != nil {
		return nil, err
	}
	return &Engine{
		host: h, version: strings.TrimSpace(string(version)), supervisor: supervisor.Username,
		admin: newSession(), watch: newSession(),
	}, nil
}

// Version implements engine.Engine.
func (e *Engine) Version() string { return e.version }

// data returns the path of a file in the data directory.
func (e *Engine) data(name string) string { return filepath.Join(e.host.Dir, engine.DataDir, name) }

// runFile returns the path of a file in Host.Run.
func (e *Engine) runFile(name string) string { return filepath.Join(e.host.Run, name) }

// poll calls done until it says so or fails. The pauses add about a tenth to the wait.
func poll(ctx context.Context, done func() (bool, error)) error {
	for start := time.Now(); ; {
		ok, err := done()
		if ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(min(max(time.Since(start)/10, 5*time.Millisecond), 250*time.Millisecond)):
		}
	}
}

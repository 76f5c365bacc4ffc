// Package mysql drives MySQL 8.0 and 8.4 from the packs of scripts/image/pack.d/mysql.sh.
package mysql

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"eucad/api/rds/engine"
)

// pollEvery paces the waits on the critical paths of a start and a failover.
const pollEvery = 20 * time.Millisecond

// An Engine is one MySQL server.
type Engine struct {
	host    engine.Host
	version string
	process engine.Process
	server  atomic.Pointer[server] // the last that has started
}

var _ engine.Engine = (*Engine)(nil)

var errStopped = errors.New("mysqld is not running")

// New returns a stopped engine.
func New(h engine.Host) (*Engine, error) {
	version, err := os.ReadFile(filepath.Join(h.Pack, "version"))
	if err != nil {
		return nil, fmt.Errorf("read the version of MySQL's pack: %w", err)
	}
	return &Engine{host: h, version: strings.TrimSpace(string(version))}, nil
}

// Version implements engine.Engine.
func (e *Engine) Version() string { return e.version }

func (e *Engine) is80() bool { return strings.HasPrefix(e.version, "8.0.") }

func (e *Engine) data(name string) string { return filepath.Join(e.host.Dir, engine.DataDir, name) }

func (e *Engine) run(name string) string { return filepath.Join(e.host.Run, name) }

// Running implements engine.Engine.
func (e *Engine) Running() bool { return e.process.Running() }

func (e *Engine) running() (*server, error) {
	if s := e.server.Load(); s != nil && e.Running() {
		return s, nil
	}
	return nil, errStopped
}

// Start implements engine.Engine.
func (e *Engine) Start(ctx context.Context, want engine.Settings) error {
	if e.Running() {
		return nil
	}
	s, err := e.launch(ctx, want, nil)
	if err != nil {
		return err
	}
	if err := s.setUp(ctx, want); err != nil {
		e.Kill()
		s.close()
		return err
	}
	background, cancel := context.WithCancel(context.WithoutCancel(ctx))
	exited := e.process.Signal(0)
	s.workers.Go(func() { s.maintain(background) })
	s.workers.Go(func() {
		<-exited
		cancel()
	})
	e.server.Store(s)
	return nil
}

// launch starts mysqld closed to clients, and connects to it. The overrides replace options of the configuration.
func (e *Engine) launch(ctx context.Context, want engine.Settings, overrides map[string]string) (*server, error) {
	e.Kill() // releases what a crash has left
	r, err := e.prepareData(ctx, want)
	if err != nil {
		return nil, err
	}
	if err := e.writeConfig(want, r, overrides); err != nil {
		return nil, err
	}
	log, err := os.OpenFile(e.textLog(errorLog), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	before, err := log.Seek(0, io.SeekEnd)
	if err = errors.Join(err, log.Chown(e.host.UID, e.host.GID), os.RemoveAll(e.run(socket+".lock"))); err != nil {
		return nil, err
	}
	mysqld := filepath.Join(e.host.Pack, "bin", "mysqld")
	c := e.host.Command(context.WithoutCancel(ctx), mysqld, "--defaults-file="+e.run(configFile))
	c.Stdout, c.Stderr = log, log
	if err := e.process.Start(c); err != nil {
		return nil, err
	}
	s, err := e.connect(ctx, r)
	if err != nil {
		e.Kill()
		return nil, fmt.Errorf("%w%s", err, loggedErrors(io.NewSectionReader(log, before, 1<<20)))
	}
	return s, nil
}

// loggedErrors returns the first errors of a log, each after a colon.
func loggedErrors(log io.Reader) (text string) {
	for lines := bufio.NewScanner(log); lines.Scan() && len(text) < 1000; {
		if _, message, ok := strings.Cut(lines.Text(), "[ERROR] "); ok {
			text += ": " + message
		}
	}
	return text
}

// A server is one run of mysqld.
type server struct {
	*Engine

	// The sessions stay open, because clients may take all other connections. Only writer's commits go to the binary
	// log, so only it can wait for a standby.
	monitor, admin, writer session

	wake    chan struct{} // maintain
	workers sync.WaitGroup

	channel sync.Mutex // held while replication's threads are started or stopped

	// Only Start, Configure and Promote use these.
	variables map[string]string // as they were last set
	tls       string
	accounts  map[string]string // the password that each was last known to have
	following following

	mu       sync.Mutex
	record   record
	settings engine.Settings
	term     int            // grows whenever settings.Standby changes
	synced   int            // the last term in which the standby has confirmed a commit
	released string         // the archive has the files before this one
	logEnd   engine.LogFile // the last whole transaction that LogFiles has seen
	receipt  receipt
}

func (e *Engine) connect(ctx context.Context, r record) (*server, error) {
	s := &server{Engine: e, record: r, term: 1, wake: make(chan struct{}, 1), accounts: map[string]string{}}
	s.monitor, s.admin, s.writer = e.newSession(false), e.newSession(false), e.newSession(true)
	for _, session := range []session{s.monitor, s.admin, s.writer} {
		err := poll(ctx, func() (bool, error) {
			if !e.Running() {
				return false, errors.New("mysqld has exited")
			}
			err := session.db.PingContext(ctx)
			if errorNumber(err) == 0 { // it does not listen yet
				return err == nil, nil
			}
			return false, err
		})
		if err != nil {
			s.close()
			return nil, err
		}
	}
	return s, nil
}

// close follows the exit of mysqld.
func (s *server) close() {
	s.workers.Wait()
	s.disconnect()
}

func (s *server) disconnect() {
	for _, session := range []session{s.monitor, s.admin, s.writer} {
		session.db.Close() // nothing is left to lose
	}
}

// poll calls try until it is done or fails.
func poll(ctx context.Context, try func() (done bool, _ error)) error {
	for {
		if done, err := try(); done || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pollEvery):
		}
	}
}

// Stop implements engine.Engine.
func (e *Engine) Stop(ctx context.Context) error {
	s, err := e.running()
	if err != nil {
		e.Kill()
		return nil
	}
	return s.stop(ctx)
}

func (s *server) stop(ctx context.Context) error {
	defer s.Kill()
	s.channel.Lock()
	defer s.channel.Unlock()
	// A shutdown lets waiting commits succeed, so their clients must be disconnected first.
	s.setStandby("")
	err := s.admin.exec(ctx, "SET GLOBAL offline_mode = ON", "SET GLOBAL rpl_semi_sync_source_enabled = OFF")
	if err == nil {
		err = s.stopReplication(ctx)
	}
	if err != nil {
		return fmt.Errorf("stop mysqld: %w", err)
	}
	s.disconnect() // a shutdown would wait two seconds for the sessions
	select {
	case <-s.process.Signal(syscall.SIGTERM):
		return nil
	case <-ctx.Done():
		return fmt.Errorf("stop mysqld: %w", ctx.Err())
	}
}

// Kill implements engine.Engine.
func (e *Engine) Kill() {
	s := e.server.Swap(nil)
	<-e.process.Signal(syscall.SIGKILL)
	if s != nil {
		s.close()
	}
}

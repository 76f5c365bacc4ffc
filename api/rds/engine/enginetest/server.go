package enginetest

import (
	"context"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"eucad/api/rds/engine"
)

// patience bounds each wait for something that must happen.
const patience = time.Minute

// A Client is one connection of a user.
type Client interface {
	Exec(ctx context.Context, sql string) error
	// Query returns the first column of each row.
	Query(ctx context.Context, sql string) ([]string, error)
	Close()
}

// A Suite describes an engine to the tests.
type Suite struct {
	New  func(engine.Host) (engine.Engine, error)
	Pack string // from Unpack

	// Connect logs in with TLS, whatever the certificate.
	Connect func(ctx context.Context, to netip.AddrPort, user, password, database string) (Client, error)

	// Parameter is a dynamic one that takes numbers, and Value is not its default. A new session's Show returns it.
	Parameter, Value, Show string
}

// A Server is an engine under test, with the settings that its next call gets.
type Server struct {
	engine.Engine
	Host     engine.Host
	Settings engine.Settings

	suite    Suite
	t        *testing.T
	password string
}

func (s Suite) server(t *testing.T, h engine.Host, settings engine.Settings) *Server {
	e, err := s.New(h)
	check(t, err)
	server := &Server{e, h, settings, s, t, settings.Password}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		server.Stop(ctx) // it kills what does not stop
		if t.Failed() {
			logs := server.Logs()
			t.Logf("the end of the logs of %s:\n%s", server.Settings.Server, logs[max(0, len(logs)-2500):])
		}
	})
	return server
}

// Primary returns a new database that admits clients, and has the table t with the integer column n.
func (s Suite) Primary(t *testing.T) *Server {
	t.Helper()
	cert, key := Certificate(t)
	p := s.server(t, NewHost(t, s.Pack), engine.Settings{
		Server: "first", Port: 15432, CPUs: 2, MemoryMiB: 512, TLSCert: cert, TLSKey: key, LogLimit: 1 << 30,
		MasterUser: "Master", Database: "Shop", Password: `the 'first' \password`, Secret: "secret0of0the0replicas",
		Archive: true,
	})
	check(t, p.Create(t.Context()))
	p.Open()
	p.Exec("CREATE TABLE t (n integer PRIMARY KEY)")
	return p
}

// Copy returns another server with an adopted snapshot of this one. It does not run yet.
func (s *Server) Copy(id string, replica bool) *Server {
	s.t.Helper()
	settings := s.Settings
	settings.Server, settings.Replicas, settings.Standby, settings.Open = id, nil, "", false
	if replica {
		settings.Source, settings.Archive = s.Address(), false
	}
	c := s.suite.server(s.t, Snapshot(s.t, s.Host), settings)
	c.password = s.password
	for range 2 { // as after a power failure
		check(s.t, c.Adopt(s.t.Context(), replica))
	}
	return c
}

// Replica returns a new one that is streaming.
func (s *Server) Replica(id string, acknowledge bool) *Server {
	s.t.Helper()
	s.Settings.Replicas = append(s.Settings.Replicas, id)
	s.Apply()
	r := s.Copy(id, true)
	r.Settings.Acknowledge = acknowledge
	r.Open()
	r.Await("streaming", func(s engine.State) bool { return s.Replica && s.Streaming })
	return r
}

// Open starts the engine, and admits clients.
func (s *Server) Open() {
	s.t.Helper()
	s.Settings.Open = false
	check(s.t, s.Start(s.t.Context(), s.Settings))
	s.Settings.Open = true
	s.Apply()
}

// Apply configures the engine, which must accept all parameters. It passes a password only once.
func (s *Server) Apply() {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), patience)
	defer cancel()
	rejected, err := s.Configure(ctx, s.Settings)
	if err != nil || len(rejected) > 0 {
		s.t.Fatalf("configure %s: rejected %q, error %v", s.Settings.Server, rejected, err)
	}
	if s.Settings.Password != "" {
		s.password, s.Settings.Password = s.Settings.Password, ""
	}
}

// Address returns where clients connect.
func (s *Server) Address() netip.AddrPort {
	return netip.AddrPortFrom(s.Host.Listen, uint16(s.Settings.Port))
}

// Login connects as the master user.
func (s *Server) Login() (Client, error) {
	return s.suite.Connect(s.t.Context(), s.Address(), s.Settings.MasterUser, s.password, s.Settings.Database)
}

func (s *Server) client() Client {
	s.t.Helper()
	c, err := s.Login()
	check(s.t, err)
	return c
}

// Exec runs statements in a new session of the master user.
func (s *Server) Exec(statements ...string) {
	s.t.Helper()
	c := s.client()
	defer c.Close()
	ctx, cancel := context.WithTimeout(s.t.Context(), patience)
	defer cancel()
	for _, sql := range statements {
		if err := c.Exec(ctx, sql); err != nil {
			s.t.Fatalf("%s: %s: %v", s.Settings.Server, sql, err)
		}
	}
}

// Query returns the first column in a new session of the master user, separated by spaces.
func (s *Server) Query(sql string) string {
	s.t.Helper()
	c := s.client()
	defer c.Close()
	values, err := c.Query(s.t.Context(), sql)
	check(s.t, err)
	return strings.Join(values, " ")
}

func insertion(n int) string { return fmt.Sprintf("INSERT INTO t VALUES (%d)", n) }

// Insert commits a row to t.
func (s *Server) Insert(n int) {
	s.t.Helper()
	s.Exec(insertion(n))
}

// Has checks the rows of t, such as "1 2". It gives a replica time.
func (s *Server) Has(want string) {
	s.t.Helper()
	const rows = "SELECT n FROM t ORDER BY n"
	if s.state().Replica {
		Eventually(s.t, s.Settings.Server+" has "+want, func() bool { return s.Query(rows) == want })
	} else if got := s.Query(rows); got != want {
		s.t.Fatalf("%s has the rows %q, want %q", s.Settings.Server, got, want)
	}
}

func (s *Server) state() engine.State {
	s.t.Helper()
	state, err := s.State(s.t.Context())
	check(s.t, err)
	return state
}

// Await waits for a state.
func (s *Server) Await(what string, is func(engine.State) bool) {
	s.t.Helper()
	Eventually(s.t, s.Settings.Server+" is "+what, func() bool { return is(s.state()) })
}

// Archive copies the log to a new directory, and returns that.
func (s *Server) Archive() string {
	s.t.Helper()
	dir := tempDir(s.t)
	for _, f := range s.logFiles() {
		content, err := os.ReadFile(filepath.Join(s.LogDir(), f.Name))
		check(s.t, err)
		check(s.t, os.WriteFile(filepath.Join(dir, f.Name), content[:f.Size], 0o644))
	}
	return dir
}

func (s *Server) logFiles() []engine.LogFile {
	s.t.Helper()
	files, err := s.LogFiles(s.t.Context())
	check(s.t, err)
	return files
}

// Logs returns the text of all logs for people.
func (s *Server) Logs() (all string) {
	dir := filepath.Join(s.Host.Dir, engine.LogsDir)
	check(s.t, filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(name)
		all += string(text)
		return err
	}))
	return all
}

// Eventually waits for a condition.
func Eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for start := time.Now(); !holds(); time.Sleep(10*time.Millisecond + time.Since(start)/10) {
		if time.Since(start) > patience {
			t.Fatalf("it never happened that %s", what)
		}
	}
}

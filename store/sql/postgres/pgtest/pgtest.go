// Package pgtest gives tests databases on a private PostgreSQL server, which normally listens only on a Unix socket.
package pgtest

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"eucad/scripts/tier"
	"eucad/store/sql/postgres"
)

//go:embed server.sh
var script string

// Selected reports whether suites that run on either engine are to use PostgreSQL.
func Selected() bool { return os.Getenv("EUCAD_TEST_ENGINE") == "postgres" }

// A server runs until its input is closed.
type server struct {
	dir       string
	input     *os.File
	cmd       *exec.Cmd
	databases atomic.Int64
}

// shared is the server of this process.
var shared = sync.OnceValues(func() (*server, error) { return start("fast") })

// start uses no goroutine and no timer, because its first caller may be in a synctest bubble.
func start(kind string, addresses ...string) (*server, error) {
	dir, err := os.MkdirTemp("/tmp", "eucad-postgres-") // TMPDIR may be closed to the server's user
	if err != nil {
		return nil, err
	}
	s := &server{dir: dir, cmd: exec.Command("sh", "-c", script, "server.sh", dir, kind, strings.Join(addresses, ","))}
	if err := s.run(); err != nil {
		return nil, errors.Join(fmt.Errorf("start PostgreSQL: %w", err), os.RemoveAll(dir))
	}
	return s, nil
}

func (s *server) run() error {
	if os.Geteuid() == 0 { // PostgreSQL refuses to run as root
		u, err := user.Lookup("postgres")
		if err != nil {
			return err
		}
		uid, _ := strconv.Atoi(u.Uid)
		gid, _ := strconv.Atoi(u.Gid)
		if err := os.Chown(s.dir, uid, gid); err != nil {
			return err
		}
		s.cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}}
	}
	in, input, err := os.Pipe()
	if err != nil {
		return err
	}
	defer in.Close()
	s.cmd.Stdin, s.cmd.Dir, s.cmd.Env, s.input = in, "/", []string{"PATH=" + os.Getenv("PATH")}, input
	out, err := s.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := s.cmd.Start(); err != nil {
		return err
	}
	if said, _ := io.ReadAll(out); string(said) != "ready\n" {
		return errors.Join(errors.New(string(said)), s.stop())
	}
	return nil
}

func (s *server) stop() error { return errors.Join(s.input.Close(), s.cmd.Wait()) }

func (s *server) url(database string) string {
	return "postgres://eucad@/" + database + "?host=" + s.dir + "&port=5432&sslmode=disable"
}

// admin runs a statement outside any test's database.
func (s *server) admin(statement string) error {
	db, err := postgres.Parse(s.url("postgres"), "")
	if err != nil {
		return err
	}
	c, err := db.Connect(context.Background(), "public")
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Script(statement)
}

// requireServer looks for PostgreSQL where server.sh does.
func requireServer(t testing.TB) {
	t.Helper()
	tier.NeedsPostgres(t)
	debian, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if _, err := exec.LookPath("initdb"); err != nil && len(debian) == 0 {
		tier.Missing(t, "no initdb: install postgresql to run this")
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// URL returns the URL of an empty database, which is dropped when the test ends.
func URL(t testing.TB) string {
	t.Helper()
	return create(t, "template1")
}

// create copies a database for a test, and returns the copy's URL.
func create(t testing.TB, template string) string {
	t.Helper()
	requireServer(t)
	s, err := shared()
	must(t, err)
	name := fmt.Sprintf("test%d", s.databases.Add(1))
	must(t, s.admin(`CREATE DATABASE `+name+` TEMPLATE `+template))
	t.Cleanup(func() { must(t, s.admin(`DROP DATABASE `+name+` WITH (FORCE)`)) })
	return s.url(name)
}

// ReplicatedURL is URL on a durable server of its own, which has a synchronous standby.
func ReplicatedURL(t testing.TB) string {
	t.Helper()
	requireServer(t)
	s, err := start("replicated")
	must(t, err)
	t.Cleanup(func() { must(t, s.stop()) })
	must(t, s.admin(`CREATE DATABASE test`))
	return s.url("test")
}

// Database returns an empty database, which is dropped when the test ends.
func Database(t testing.TB) *postgres.Database {
	t.Helper()
	db, err := postgres.Parse(URL(t), "")
	must(t, err)
	return db
}

// Term takes the lead of db from whoever has it, until the test ends. It sends no heartbeats.
func Term(t testing.TB, db *postgres.Database) *postgres.Term {
	t.Helper()
	e := db.Election()
	defer e.Close()
	seen, err := e.Leader(context.Background())
	must(t, err)
	term, err := e.TakeOver(context.Background(), seen, "test", "")
	must(t, err)
	t.Cleanup(func() { term.End(errors.New("the test is over")) })
	return term
}

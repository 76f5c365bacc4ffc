package pgtest

import (
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TCPURLs starts a server that listens on some loopback addresses, and returns the URL of one empty database at each.
func TCPURLs(t testing.TB, addresses ...string) (urls []string) {
	t.Helper()
	s, err := start("fast", addresses...)
	must(t, err)
	t.Cleanup(func() { must(t, s.stop()) })
	must(t, s.admin(`CREATE DATABASE test`))
	for _, a := range addresses {
		urls = append(urls, "postgres://eucad@"+a+":5432/test?sslmode=disable")
	}
	return urls
}

// PgBouncer starts a pooler in front of a result of URL, and returns the database's URL there. settings are lines of
// its configuration.
func PgBouncer(t testing.TB, direct string, settings ...string) string {
	t.Helper()
	u, err := url.Parse(direct)
	must(t, err)
	s, err := shared()
	must(t, err)
	dir, err := os.MkdirTemp(s.dir, "pooler") // which only the server's user can enter
	must(t, err)
	must(t, os.Chmod(dir, 0o777))
	config := filepath.Join(dir, "pgbouncer.ini")
	must(t, os.WriteFile(config, fmt.Appendf(nil, "[databases]\n* = host=%s port=5432 user=eucad\n[pgbouncer]\n"+
		"unix_socket_dir = %s\nlisten_port = 5432\nauth_type = any\nlog_connections = 0\nlog_disconnections = 0\n%s\n",
		s.dir, dir, strings.Join(settings, "\n")), 0o644))
	cmd := exec.Command("/usr/sbin/pgbouncer", config)
	cmd.Stderr, cmd.SysProcAttr = t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if s.cmd.SysProcAttr != nil {
		cmd.SysProcAttr.Credential = s.cmd.SysProcAttr.Credential
	}
	must(t, cmd.Start())
	t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
	for began := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		c, err := net.Dial("unix", filepath.Join(dir, ".s.PGSQL.5432"))
		if err == nil || time.Since(began) > time.Minute {
			must(t, err)
			c.Close()
			return (&server{dir: dir}).url(u.Path[1:])
		}
	}
}

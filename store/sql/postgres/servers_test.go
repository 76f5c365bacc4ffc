package postgres_test

import (
	"net"
	"net/url"
	"path/filepath"
	"sync/atomic"
	"testing"

	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
)

func TestDeadServerIsTriedOnce(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	dead, err := net.Listen("unix", filepath.Join(dir, ".s.PGSQL.5432"))
	must(t, err)
	defer dead.Close()
	var tries atomic.Int32
	go func() {
		for c, err := dead.Accept(); err == nil; c, err = dead.Accept() {
			tries.Add(1)
			c.Close()
		}
	}()
	u, err := url.Parse(pgtest.URL(t))
	must(t, err)
	query := u.Query()
	query.Set("host", dir+","+query.Get("host"))
	u.RawQuery = query.Encode()
	db, err := postgres.Parse(u.String(), "")
	must(t, err)
	for range 3 {
		c, err := db.Connect(t.Context(), postgres.Control)
		must(t, err)
		c.Close()
	}
	if n := tries.Load(); n != 1 {
		t.Errorf("three connections tried the dead server %d times", n)
	}
}

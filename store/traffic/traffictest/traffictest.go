// Package traffictest opens a traffic database on the engine that EUCAD_TEST_ENGINE selects.
package traffictest

import (
	"context"
	"testing"

	"eucad/store/base/clock"
	"eucad/store/sql/postgres/pgtest"
	"eucad/store/traffic"
)

// Open returns an empty database on the system's clock.
func Open(t testing.TB, modules ...traffic.Module) *traffic.DB {
	t.Helper()
	return Opener(t, clock.System, modules...)()
}

// Opener returns a function that opens the same database at each call, as a restart does. It closes the previous one.
// On SQLite, the modules' invariants are checked when the test ends.
func Opener(t testing.TB, c clock.Clock, modules ...traffic.Module) func() *traffic.DB {
	t.Helper()
	opt := traffic.Options{Dir: t.TempDir(), Clock: c}
	if pgtest.Selected() {
		opt.Term = pgtest.Term(t, pgtest.Database(t))
	}
	var db *traffic.DB
	open := func() *traffic.DB {
		if db != nil {
			db.Close()
			if opt.Term != nil {
				opt.Term = pgtest.Term(t, opt.Term.Database())
			}
		}
		db = traffic.Open(traffic.Layout{Name: traffic.Messages, Modules: modules}, opt)
		return db
	}
	t.Cleanup(func() {
		if db == nil {
			return
		}
		db.Close()
		if opt.Term == nil && db.Exists() {
			if problems, err := db.Check(context.Background(), opt.Dir); err != nil || len(problems) > 0 {
				t.Errorf("check the database: %q, %v", problems, err)
			}
		}
	})
	return open
}

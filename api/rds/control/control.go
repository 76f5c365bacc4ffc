// Package control runs the front end's side of each database.
package control

import (
	"context"
	"errors"
	"net/http"
	"time"

	"eucad/store"
	"eucad/store/module/rds"
)

// A Manager runs the controller of each database.
type Manager struct{}

// Refresh brings the archived logs of databases up to date, as far as that takes under a second. Call it outside any
// transaction, before Restorable or SourceAt.
func (m *Manager) Refresh(ctx context.Context, ids ...string) {}

// Restorable returns the first and the last time to which d can be restored, or zero times.
func (m *Manager) Restorable(ctx context.Context, rx store.Rx, d *rds.Database) (earliest, latest time.Time, _ error) {
	return earliest, latest, nil
}

// SourceAt returns the backup with d's state at a time, which is zero for the latest, and its snapshot. It returns a
// Fault with AWS's code if there is none.
func (m *Manager) SourceAt(
	ctx context.Context, rx store.Rx, d *rds.Database, t time.Time,
) (rds.Source, rds.Snapshot, error) {
	return rds.Source{}, rds.Snapshot{}, errors.ErrUnsupported
}

// Guest returns the connection to a server's supervisor, or nil if there is none now, as always in a simulation.
func (m *Manager) Guest(database, server string) http.RoundTripper { return nil }

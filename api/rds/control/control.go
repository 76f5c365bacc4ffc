// Package control runs the front end's side of each database: its guests, failovers, backups and maintenance.
//
// Each database has a controller (controller.go). One pass of it is a transaction that compares the row with the
// guests' rows and with what their supervisors have reported (pass.go). It then tells each supervisor its complete
// desired state, through a session (session.go). Only the archive of the log bypasses the store (archive.go).
//
// Package server says why a failover is safe.
package control

import (
	"context"
	"crypto/tls"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"eucad/api/serviceguest"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud/authority"
	"eucad/store/module/rds"
	"eucad/store/object"
)

// Options are what a Manager uses.
type Options struct {
	DB      *store.DB
	Guests  *serviceguest.Keeper
	Objects *object.Store

	// Certify issues a server's certificate.
	Certify func(ca authority.State, names []string, lifetime time.Duration) (*tls.Certificate, error)

	// DeleteSecret deletes a managed master password. It stays until the end, because a deletion can be cancelled.
	DeleteSecret func(ctx context.Context, tx store.Tx, arn string) error
}

// A Manager runs the controller of each database.
type Manager struct {
	Options
	logs  object.Folder
	sweep chan struct{}

	mu          sync.Mutex
	controllers map[string]*controller
}

// New returns a Manager, which does nothing before Run.
func New(o Options) *Manager {
	return &Manager{Options: o, logs: o.Objects.Folder(rds.Folder), sweep: make(chan struct{}, 1),
		controllers: map[string]*controller{}}
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// wait returns after some time or a signal, and reports whether ctx is still alive.
func (m *Manager) wait(ctx context.Context, d time.Duration, wake <-chan struct{}) bool {
	t := m.DB.Clock().NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-wake:
	case <-t.C():
	}
	return ctx.Err() == nil
}

func (m *Manager) elapsed(t time.Time) time.Duration { return clock.Since(m.DB.Clock(), t) }

// Run works until ctx ends.
func (m *Manager) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { m.sweepLogs(ctx) })
	changed := m.DB.Watch(rds.KindDatabase)
	progress, surroundings := serviceguest.Watch(m.DB)
	for all, due := true, true; ; {
		var retry <-chan time.Time
		if due {
			err := m.wakeDue(ctx, &running, !all)
			if ctx.Err() == nil {
				m.DB.Troubles().Note("databases", err, "")
			}
			if due, all = err != nil, all && err != nil; due {
				retry = m.DB.Clock().NewTimer(time.Second).C()
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-retry:
		case <-changed:
			due = true
		case <-progress:
			for _, c := range m.all() {
				if c.busy.Load() || m.Guests.Simulated { // a simulated connection does not end with its guest
					signal(c.wake)
				}
			}
		case <-surroundings:
			for _, c := range m.all() {
				signal(c.wake)
			}
		}
	}
}

// wakeDue wakes controllers, and starts those that are missing.
func (m *Manager) wakeDue(ctx context.Context, running *sync.WaitGroup, onlyDue bool) error {
	var due []store.Due
	err := m.DB.Read(ctx, func(rx store.Rx) (err error) {
		due, err = rds.ListDatabases(ctx, rx, onlyDue)
		return err
	})
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, d := range due {
		if m.controllers[d.ID] == nil {
			c := newController(m, d)
			m.controllers[d.ID] = c
			running.Go(func() { c.run(ctx) })
		}
		signal(m.controllers[d.ID].wake)
	}
	return err
}

func (m *Manager) all() []*controller {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Values(m.controllers))
}

func (m *Manager) controller(id string) *controller {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.controllers[id]
}

// Guest returns the connection to a server's supervisor, or nil if there is none now, as always in a simulation.
func (m *Manager) Guest(database, server string) http.RoundTripper {
	c := m.controller(database)
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.sessions[server]; s != nil {
		if g, ok := s.guest.(realGuest); ok {
			return g.Client
		}
	}
	return nil
}

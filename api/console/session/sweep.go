package session

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"eucad/api/console/page"
	"eucad/store"
	"eucad/store/module/console"
	"eucad/store/module/iam"
)

// sweepEvery is the least time between two sweeps for expired sessions.
const sweepEvery = time.Hour

// Run deletes sessions that have ended, until ctx ends. It does so as soon as a credential or an account changes,
// so that a session does not return with a key that is activated again, or an account that is resumed.
func (m *Manager) Run(ctx context.Context) error {
	var (
		swept                 time.Time
		credentials, sessions uint64 // their revisions at that time
		none                  bool   // no session was left
	)
	for {
		changed := m.DB.Changed()
		c := m.revision(store.Accounts.Kind, store.AccessKeys.Kind, iam.LoginProfiles.Kind, console.Providers.Kind)
		s := m.revision(console.Sessions.Kind)
		if idle := none && s == sessions; !idle && (c != credentials || time.Since(swept) > sweepEvery) {
			left, err := m.sweep(ctx)
			if err != nil && ctx.Err() == nil {
				slog.Warn("cannot delete the console sessions that have ended", "err", err)
			}
			swept, credentials, sessions, none = time.Now(), c, s, err == nil && left == 0
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
}

// sweep deletes the sessions that have ended, and returns how many are left.
func (m *Manager) sweep(ctx context.Context) (left int, err error) {
	var ended []string
	err = m.DB.Read(ctx, func(rx store.Rx) error {
		all, err := console.Sessions.All(ctx, rx)
		for i := range all {
			switch _, err := m.check(ctx, rx, &all[i]); {
			case errors.Is(err, page.ErrNoSession):
				ended = append(ended, all[i].ID)
			case err != nil:
				return err
			}
		}
		left = len(all) - len(ended)
		return err
	})
	if err != nil || ended == nil {
		return left, err
	}
	return left, m.DB.Write(ctx, func(tx store.Tx) error {
		for _, id := range ended {
			if err := remove(ctx, tx, id); err != nil {
				return err
			}
		}
		return nil
	})
}

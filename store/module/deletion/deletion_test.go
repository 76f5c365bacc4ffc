package deletion_test

import (
	"context"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/module/deletion"
	"eucad/store/storetest"
)

const day = 24 * time.Hour

// A site is a store and its Watcher, with a wall clock that is off by some amount.
type site struct {
	*testing.T
	db      *store.DB
	watcher *deletion.Watcher
	off     time.Duration
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) restart() { s.watcher = deletion.Watch(s.Context(), s.db) }

func (s *site) run(d time.Duration) {
	time.Sleep(d)
	_, err := s.watcher.Check(s.Context())
	s.must(err)
}

func (s *site) wantPaused(want bool) {
	s.Helper()
	paused := true
	s.must(deletion.Gated(s.db, func(context.Context) error { paused = false; return nil })(s.Context()))
	if paused != want {
		s.Fatalf("paused = %v, want %v", paused, want)
	}
}

func TestPauses(t *testing.T) {
	for _, tt := range []struct {
		name   string
		mishap func(*site)
		want   time.Duration
	}{
		{"a correction", func(s *site) { s.off = 20 * time.Minute }, 0},
		{"down overnight", func(s *site) { time.Sleep(day / 2); s.restart() }, 0},
		{"a jump, before it is noticed", func(s *site) { s.off = 5 * day; s.wantPaused(true) }, 5 * day},
		{"a jump back", func(s *site) { s.off = -3 * time.Hour }, 3 * time.Hour},
		{"a start far ahead", func(s *site) { s.off = 700 * day; s.restart() }, deletion.MaxPause},
		{"a jump past the pause", func(s *site) { s.off = 9 * day; s.run(0); s.off = 99 * day }, deletion.MaxPause},
		{"downtime in a pause", func(s *site) { s.off = day; s.run(0); time.Sleep(day / 2); s.restart() }, day},
		{"resumed", func(s *site) {
			s.off = 700 * day
			_, err := s.watcher.Resume(s.Context(), false)
			s.must(err)
		}, 0},
		{"a damaged record", func(s *site) {
			s.must(s.db.Write(s.Context(), func(tx store.Tx) error { return tx.PutSetting(s.Context(), "deletion-gate", "{") }))
			s.restart()
		}, deletion.MaxPause},
		{"a long rehearsal that takes over", func(s *site) {
			s.must(s.db.Write(s.Context(), func(tx store.Tx) error {
				_, err := deletion.AfterRestore(s.Context(), tx, true)
				return err
			}))
			s.restart()
			s.run(100 * day)
			s.wantPaused(true)
			s.must(s.db.Write(s.Context(), func(tx store.Tx) error { return deletion.EndRehearsal(s.Context(), tx) }))
		}, deletion.MaxPause},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &site{T: t}
				wall := clock.WithWall(nil, func() time.Time { return time.Now().Add(s.off) })
				var err error
				s.db, err = storetest.Open(t, filepath.Join(t.TempDir(), "db"), store.WithClock(wall))
				s.must(err)
				defer s.db.Close()
				s.restart()
				s.run(30 * day)
				s.wantPaused(false)

				tt.mishap(s)
				if s.run(0); tt.want > 0 {
					s.run(tt.want - time.Minute)
					s.restart()
					s.wantPaused(true)
					if len(s.db.Troubles().All()) != 1 {
						t.Error("doctor does not report the pause")
					}
					s.run(time.Minute)
				}
				s.wantPaused(false)
				if all := s.db.Troubles().All(); len(all) > 0 {
					t.Errorf("doctor reports %v", all)
				}
			})
		})
	}
}

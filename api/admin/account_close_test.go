package admin

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/rbin"
	"eucad/store/storetest"
)

func TestClosedAccountWaits(t *testing.T) {
	for name, tt := range map[string]struct {
		left     time.Duration
		paused   bool
		held     bool
		obstacle error
		want     cloud.AccountState
	}{
		"due":            {left: -time.Hour, want: cloud.AccountDeleting},
		"not due":        {left: time.Hour},
		"paused":         {left: -time.Hour, paused: true},
		"on hold":        {left: -time.Hour, held: true},
		"locked objects": {left: -time.Hour, obstacle: errors.New("locked")},
	} {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			db, err := storetest.Open(t, filepath.Join(t.TempDir(), "eucad.db"))
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			a := cloud.Account{ID: "123456789012", Name: "alice", DeleteAt: db.Now().Add(tt.left)}
			err = db.Write(ctx, func(tx store.Tx) (err error) {
				if tt.paused {
					_, err = deletion.AfterRestore(ctx, tx, false)
				}
				if tt.held {
					err = tx.PutSetting(ctx, "deletion-gate", `{"hold": "maintenance"}`)
				}
				return errors.Join(err, tx.SetSuspension(ctx, &a, store.Stopped))
			})
			s := &Server{DB: db, CheckDeletion: func(context.Context, string) error { return tt.obstacle }}
			if err := errors.Join(err, s.DeleteClosedAccounts(ctx)); !errors.Is(err, tt.obstacle) {
				t.Errorf("error = %v, want %v", err, tt.obstacle)
			}
			err = db.Read(ctx, func(rx store.Rx) (err error) {
				a, _, err = store.Accounts.Find(ctx, rx, a.ID)
				return err
			})
			if err != nil || a.State != tt.want {
				t.Errorf("state = %q, %v; want %q", a.State, err, tt.want)
			}
		})
	}
}

func TestDeletionWaitsForTheBinsPeriod(t *testing.T) {
	ctx := t.Context()
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "eucad.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.Write(ctx, func(tx store.Tx) error {
		err := rbin.UpdateSafetyNet(ctx, tx, func(n *rbin.SafetyNet) { n.Retention = 5 * time.Hour })
		now := tx.Now()
		for closedUntil, want := range map[time.Time]time.Duration{
			{}: 5 * time.Hour, now.Add(time.Hour): time.Hour, now.AddDate(0, 0, 90): 5 * time.Hour,
		} {
			got, err := deletionDate(ctx, tx.Rx, cloud.Account{DeleteAt: closedUntil})
			if err != nil || got.Sub(now).Round(time.Hour) != want {
				t.Errorf("closed until %s: got %s, %v; want %s from now", closedUntil, got, err, want)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

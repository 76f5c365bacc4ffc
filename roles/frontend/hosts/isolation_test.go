package hosts

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"eucad/roles/peer"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/module/deletion"
	"eucad/store/schema"
)

func TestIsolationBoundsTheWaitForAHost(t *testing.T) {
	t.Parallel()
	const never = time.Hour
	for _, tt := range []struct {
		name                string
		operator, rehearsal bool
		connects, want      time.Duration
	}{
		{"it connects", true, false, 3 * time.Second, 3 * time.Second},
		{"it is down", true, false, never, peer.ReconnectTime},
		{"background work", false, false, never, 0},
		{"a rehearsal", true, true, never, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, err := schema.Open(filepath.Join(t.TempDir(), backup.StoreFile))
				if err != nil {
					t.Fatal(err)
				}
				defer db.Close()
				ctx := t.Context()
				var i isolation
				err = db.Write(ctx, func(tx store.Tx) error {
					_, err := deletion.AfterRestore(ctx, tx, tt.rehearsal)
					return errors.Join(err, tx.Isolate(ctx, []string{"head", "other"}), i.load(ctx, tx.Rx))
				})
				if err != nil {
					t.Fatal(err)
				}
				defer time.AfterFunc(time.Second, func() { i.connected(ctx, db, "other") }).Stop()
				defer time.AfterFunc(tt.connects, func() { i.connected(ctx, db, "head") }).Stop()
				defer synctest.Wait()

				start, request := time.Now(), ctx
				if tt.operator {
					request = context.WithValue(ctx, awaitHostsKey{}, true)
				}
				err = i.await(request, "head")
				if got := time.Since(start); got != tt.want || (err == nil) != (tt.connects != never) {
					t.Errorf("await returned %v after %s, want it after %s", err, got, tt.want)
				}
			})
		})
	}
}

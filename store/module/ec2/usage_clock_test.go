package ec2

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store"
	"eucad/store/cloud"
)

func TestStartYearsAheadIsNotCharged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "db")
		for _, want := range []string{"\n volume/ 9?0", "\n volume/ 18?0"} {
			db, err := stores.Open(t, file)
			if err != nil {
				t.Fatal(err)
			}
			for _, wait := range []time.Duration{0, time.Hour} {
				time.Sleep(wait)
				if err := db.Write(t.Context(), func(tx store.Tx) error {
					return Volumes.Put(t.Context(), tx, cloud.Volume{ID: "vol-1", AccountID: "a", SizeGiB: 9})
				}); err != nil {
					t.Error(err)
				}
			}
			if got := used(t, db); got != want {
				t.Errorf("usage = %q, want %q", got, want)
			}
			db.Close()
			time.Sleep(2 * 365 * 24 * time.Hour)
		}
	})
}

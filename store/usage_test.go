package store

import (
	"errors"
	"path/filepath"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store/cloud"
	"eucad/store/cloud/usage"
)

// Each restart once lost a part of a millisecond, which over many instances were seconds.
func TestMeterKeepsUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file, begun := filepath.Join(t.TempDir(), "db"), time.Now()
		for range 4 {
			db, err := Open(file)
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(700 * time.Microsecond)
			err = errors.Join(db.Write(t.Context(), func(tx Tx) error { tx.MarkMeter(); return nil }), db.Close())
			if got := db.meter.last.At; err != nil || got != time.Since(begun).Milliseconds() {
				t.Fatalf("after %v it reads %d ms; %v", time.Since(begun), got, err)
			}
		}
	})
}

func TestRefusalsAreBounded(t *testing.T) {
	t.Parallel()
	db, ctx := open(t), cloud.WithCall(t.Context(), cloud.Call{AccountID: "a"})
	full := &cloud.Fault{Code: "InsufficientInstanceCapacity", Detail: "full"}
	const n = 100_000
	for k := range n {
		db.NoteRefusal(ctx, strconv.Itoa(k), "", full)
	}
	db.NoteRefusal(ctx, "t", "", nil)
	db.NoteRefusal(ctx, "t", "", cloud.Faultf("VcpuLimitExceeded", "quota"))
	db.NoteRefusal(t.Context(), "t", "", full)
	db.NoteRefusal(cloud.WithCall(ctx, cloud.Call{AccountID: "a", DryRun: true}), "t", "", full)

	var refused, bytes int64
	err := errors.Join(
		db.Service(t.Context(), "", time.Time{}, db.Now().Add(time.Hour), func(_ string, _ time.Time, s *usage.Service) {
			refused += s.Missed[usage.Admission]
		}),
		db.Read(t.Context(), func(rx Rx) (err error) { bytes, err = rx.UsageWaiting(t.Context()); return err }))
	if err != nil || refused != n || bytes > 4096 {
		t.Errorf("%d refusals in %d bytes, want %d in at most 4096; %v", refused, bytes, n, err)
	}
}

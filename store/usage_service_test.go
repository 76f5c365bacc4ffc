package store

import (
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store/cloud"
	"eucad/store/cloud/usage"
)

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

func TestNoticeShortfall(t *testing.T) {
	t.Parallel()
	at := func(seconds int64) time.Time { return time.Unix(seconds, 0) }
	for _, tt := range []struct {
		name                      string
		delivered, deadline, lost int64
		expired, counts           bool
		shortSeconds              int64
	}{
		{"whole period", 10, 130, 0, true, true, 0},
		{"early deadline", 10, 40, 0, true, true, 90},
		{"node lost during the period", 10, 130, 50, true, true, 80},
		{"never delivered", 0, 120, 0, true, true, 120},
		{"guest left early", 10, 130, 0, false, true, 0},
		{"owner terminated it before delivery", 0, 120, 0, false, false, 0},
	} {
		n := cloud.Interruption{Cause: cloud.CauseCapacity, Deadline: at(tt.deadline), Expired: tt.expired}
		if tt.delivered > 0 {
			n.Delivered = at(tt.delivered)
		}
		h := instanceHealth(&cloud.Instance{State: cloud.ShuttingDown, Impaired: tt.lost > 0, StatusSince: at(tt.lost),
			Spot: cloud.Spot{RequestID: "sir-1", Interruption: n}})
		if h.Interrupted != tt.counts || h.Shortfall != 1000*tt.shortSeconds {
			t.Errorf("%s: %+v, want counted %v and %d s short", tt.name, h, tt.counts, tt.shortSeconds)
		}
	}
}

func TestSpotPriceSurvivesDamagedLedger(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, ctx := open(t), t.Context()
		i := cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.Running, Type: "t", Zone: "z",
			Spot: cloud.Spot{RequestID: "sir-1"}}
		setPrice := func(price float64) error {
			time.Sleep(time.Second)
			p := SpotPrice{Type: "t", Zone: "z", Price: price}
			return db.Write(ctx, func(tx Tx) error { return tx.SetSpotPrice(ctx, p) })
		}
		err := errors.Join(setPrice(3), setPrice(2), db.RollUpUsage(ctx, time.Hour),
			db.Write(ctx, func(tx Tx) error { return tx.c.exec(ctx, `UPDATE usage_ledger SET packed = ?`, []byte{0}) }),
			db.RollUpUsage(ctx, time.Hour),
			db.Write(ctx, func(tx Tx) error { Instances.core.meter(tx, Adding, &i); return nil }))
		time.Sleep(30 * time.Minute)
		var charge float64
		err = errors.Join(err, db.Usage(ctx, "a", time.Time{}, time.Now(), func(u usage.Use) { charge += u.Charge }))
		if err != nil || charge != 1 {
			t.Errorf("half an hour at 2 costs %v; %v", charge, err)
		}
	})
}

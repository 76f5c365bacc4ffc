package ec2

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
)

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
		running := instanceHolds(&i)
		running.ID, running.Account = i.ID, i.AccountID
		setPrice := func(price float64) error {
			time.Sleep(time.Second)
			p := SpotPrice{Type: "t", Zone: "z", Price: price}
			return db.Write(ctx, func(tx store.Tx) error { return SetSpotPrice(ctx, tx, p) })
		}
		err := errors.Join(setPrice(3), setPrice(2), db.RollUpUsage(ctx, time.Hour),
			db.Write(ctx, func(tx store.Tx) error { return tx.Exec(ctx, `UPDATE usage_ledger SET packed = ?`, []byte{0}) }),
			db.RollUpUsage(ctx, time.Hour),
			db.Write(ctx, func(tx store.Tx) error { tx.Meter(running); return nil }))
		time.Sleep(30 * time.Minute)
		var charge float64
		err = errors.Join(err, db.Usage(ctx, "a", time.Time{}, time.Now(), func(u usage.Use) { charge += u.Charge }))
		if err != nil || charge != 1 {
			t.Errorf("half an hour at 2 costs %v; %v", charge, err)
		}
	})
}

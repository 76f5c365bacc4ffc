package ec2

import (
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
)

func TestHistoryIsBounded(t *testing.T) {
	db, ctx := open(t), t.Context()
	i := cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.Pending}
	first := cloud.Event{Kind: cloud.EventAccepted, At: cloudTime, Boot: 1}
	var all []cloud.Event
	err := db.Write(ctx, func(tx store.Tx) error {
		if err := AddInstance(ctx, tx, i, first); err != nil {
			return err
		}
		for boot := range uint64(150) {
			long := cloud.Event{Kind: cloud.EventWaiting, At: cloudTime, Boot: boot, Text: strings.Repeat("é", 2000)}
			for range 2 { // reports repeat
				if err := Note(ctx, tx, i.ID, long); err != nil {
					return err
				}
			}
			if err := Instances.Put(ctx, tx, i); err != nil { // leaves the history alone
				return err
			}
		}
		if err := Note(ctx, tx, "i-none", first); err != nil {
			return err
		}
		var err error
		all, err = History(ctx, tx.Rx, i.ID)
		return err
	})
	if got := db.Rev(); got != 1+150 {
		t.Errorf("%d changes, want those of the instance only", got)
	}
	if err != nil {
		t.Fatal(err)
	}
	size := 0
	for n, e := range all {
		size += len(e.Text)
		if want := uint64(150 - len(all) + n); e.Boot != want {
			t.Fatalf("event %d is of boot %d, want %d", n, e.Boot, want)
		}
	}
	if len(all) < 30 || len(all) > eventsMax || size > historyMax {
		t.Errorf("%d events of %d bytes", len(all), size)
	}
}

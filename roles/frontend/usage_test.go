package frontend

import (
	"testing"
	"time"

	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
	"eucad/store/module/ec2"
)

// Traffic counts once, and only by the word of a node of the instance's zone.
func TestTraffic(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write(func(tx store.Tx) error {
		return ec2.AddInstance(t.Context(), tx, cloud.Instance{ID: "i-1", AccountID: "a", Zone: "z", State: cloud.Stopped})
	})
	own, stranger := s.join(peer.Node, "z", "own"), s.join(peer.Node, "y", "stranger")
	for n, tt := range []struct {
		from   *host
		life   string
		number int64
	}{{own, "a", 2}, {own, "a", 2}, {own, "a", 1}, {stranger, "a", 3}, {own, "a", 3}, {own, "b", 1}} {
		in := plan.Traffic{Life: tt.life, Number: tt.number,
			Bytes: map[string]map[string]uint64{"i-1": {"zones-in": 1 << 30 << n, "odd": 1, "public-in": 1 << 63}}}
		if err := tt.from.Call(t.Context(), "POST", plan.TrafficPath, in, nil); err != nil {
			t.Fatal(err)
		}
	}
	got := 0.0
	err := s.f.db.Usage(t.Context(), "a", time.Time{}, time.Now().Add(time.Hour), func(u usage.Use) {
		if u.What == usage.Traffic {
			got += u.Amount
		}
	})
	if err != nil || got != 0b110001 {
		t.Errorf("%g GiB, %v", got, err)
	}
}

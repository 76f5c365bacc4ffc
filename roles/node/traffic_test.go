package node

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"eucad/hyper"
	"eucad/net/fabric"
	"eucad/roles/plan"
)

// counters are those of a network with one tap.
type counters struct {
	fabric.Network
	bytes atomic.Uint64
}

func (c *counters) Readings(context.Context) ([]fabric.Reading, error) {
	return []fabric.Reading{{Tap: "tap1", Kind: "public-in", Bytes: c.bytes.Load()}}, nil
}

// Each byte is told once, though eucad is killed again and again, and calls and their answers get lost.
func TestTrafficIsToldOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, told, calls := &counters{}, map[int64]uint64{}, 0
		o := Options{Dir: t.TempDir(), Network: network, Traffic: func(_ context.Context, in plan.Traffic) error {
			if calls++; calls%5 != 0 {
				told[in.Number] = in.Bytes["i-1"]["public-in"]
			}
			if calls%5 < 2 {
				return errors.New("lost")
			}
			return nil
		}}
		for life := range 20 {
			a := New(o)
			a.noteTaps(plan.Machine{Machine: hyper.Machine{ID: "i-1", NICs: []hyper.NIC{{Tap: "tap1"}}}})
			network.bytes.Add(uint64(life + 1))
			ctx, kill := context.WithTimeout(t.Context(), time.Duration(life%5)*trafficEvery+time.Second)
			a.tellTraffic(ctx)
			kill()
		}
		var sum uint64
		for _, n := range told {
			sum += n
		}
		if sum != network.bytes.Load() {
			t.Errorf("%d bytes were told, of %d", sum, network.bytes.Load())
		}
	})
}

func TestCountersBeginAgain(t *testing.T) {
	m := meter{Read: map[string]uint64{"t k": 100}, Guests: map[string]string{"t": "i-1"}}
	passedOver := m.next(nil, nil).next([]fabric.Reading{{Tap: "t", Kind: "k", Bytes: 101}}, m.Guests)
	if got := passedOver.Told.Bytes["i-1"]["k"]; got != 1 {
		t.Errorf("%d bytes of a counter that was passed over once, want 1", got)
	}
	for want, readings := range map[uint64][]fabric.Reading{
		30:  {{Tap: "t", Kind: "k", Bytes: 30}},
		510: {{Tap: "t", Kind: "k", Bytes: 110, Last: true}, {Tap: "t", Kind: "k", Bytes: 500}},
	} {
		if got := m.next(readings, nil).Told.Bytes["i-1"]["k"]; got != want {
			t.Errorf("after %v: %d bytes, want %d", readings, got, want)
		}
	}
}

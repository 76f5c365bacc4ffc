package node

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/hyper"
	"eucad/roles/plan"
)

// A slowHead takes its time to answer that another node has the lease.
type slowHead struct {
	Moves
	delay time.Duration
}

func (h slowHead) Lend(ctx context.Context, _ hyper.Disk, _, _ string) (bool, error) {
	select {
	case <-time.After(h.delay):
	case <-ctx.Done():
	}
	return false, ctx.Err()
}

// The target of an interrupted migration polls for the lease, and the source's retry can arrive during a poll.
func TestReceiveDuringLeaseCheck(t *testing.T) {
	for name, tt := range map[string]struct {
		delay time.Duration
		busy  bool
	}{
		"slow head":         {time.Second, false},
		"unresponsive head": {time.Hour, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, source := guest(one, hyper.On), newDesk(t).driver
				var state bytes.Buffer
				if err := source.Apply(t.Context(), m.Machine); err != nil {
					t.Fatal(err)
				}
				if err := source.Send(t.Context(), one, &state); err != nil {
					t.Fatal(err)
				}
				state.WriteString("{}") // no connections

				d := newDesk(t)
				d.options = func(o *Options) { o.Moves = slowHead{delay: tt.delay} }
				defer d.start()()
				m.From, m.Disks = "n2", []hyper.Disk{{ID: "vol-1", Format: "raw", SizeBytes: 1 << 30, Target: "vda"}}
				if err := d.Receive(t.Context(), "n2", one, nil); err == nil || !strings.Contains(err.Error(), "not expect") {
					t.Errorf("without a plan: %v", err)
				}
				time.AfterFunc(time.Second, func() { // the source has got its plan first
					if err := d.Deliver(plan.Batch{Full: true, Machines: []plan.Machine{m}}); err != nil {
						t.Error(err)
					}
				})
				if err := d.Receive(t.Context(), "n2", one, bytes.NewReader(state.Bytes())); err != nil {
					t.Fatal(err)
				}
				time.Sleep(stillAgain)
				synctest.Wait()
				err := d.Receive(t.Context(), "n2", one, &state)
				if (err != nil) != tt.busy || tt.busy && !strings.Contains(err.Error(), "busy") {
					t.Errorf("the retry: %v, want busy = %t", err, tt.busy)
				}
			})
		})
	}
}

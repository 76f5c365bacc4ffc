package integration

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// posted returns what is kept of the instance's console.
func (s *rescueSite) posted(id string) string {
	s.t.Helper()
	var text []byte
	s.read(func(ctx context.Context, rx store.Rx) error {
		c, ok, err := ec2.Console(ctx, rx, id)
		if err == nil && ok {
			text, err = c.Output()
		}
		return err
	})
	return string(text)
}

// What a guest wrote last is there for an hour after its end, though its node
// has forgotten it, and while its node is away.
func TestConsoleStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRescueSite(t, "n1", "n2")
		away := s.launch(1, "n1", cloud.PoolNode, nil)
		id := s.launch(2, "n2", cloud.PoolNode, nil)
		s.settled(id, "n2", time.Minute)
		s.sleep(2 * time.Minute)
		s.lose("n1")
		if got := s.posted(away); !strings.Contains(got, "simulated machine") {
			t.Errorf("its node is away: %q", got)
		}
		s.change(id, cloud.ShuttingDown)
		s.until(time.Minute, func() bool { return s.instance(id).State == cloud.Terminated })
		ended := s.posted(id)
		if !strings.Contains(ended, "simulated machine "+id) {
			t.Errorf("terminated: %q", ended)
		}

		// Nobody else may write there, nor too much.
		at := time.Now()
		for _, c := range []*cloud.Console{{At: at, Packed: cloud.PackConsole([]byte("not mine"))},
			{At: at, Packed: make([]byte, cloud.MaxPacked+1)}} {
			from := "n1"
			if len(c.Packed) > cloud.MaxPacked {
				from = "n2"
			}
			err := s.cloud.FrontEnd().Control.ReportFrom(t.Context(), from, []plan.Status{{ID: id, Console: c}})
			if got := s.posted(id); err != nil || got != ended {
				t.Errorf("from %s: %v, and now it is %q", from, err, got)
			}
		}
		s.sleep(59 * time.Minute)
		if got := s.posted(id); got != ended {
			t.Errorf("after 59 minutes: %q", got)
		}
		s.sleep(3 * time.Minute)
		if got := s.posted(id); got != "" {
			t.Errorf("after more than an hour: %q", got)
		}
	})
}

package block

import (
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// A full Ceph pool and a lost file server return no error: they just do not answer.
func TestStallOnSilentPool(t *testing.T) {
	t.Parallel()
	var hangs atomic.Bool
	answers := make(chan struct{})
	s := newSite(t, t.TempDir(), Options{readTimeout: 200 * time.Millisecond, syncFault: func(*os.File) error {
		if hangs.Load() {
			<-answers
		}
		return nil
	}})
	defer s.close()
	release := sync.OnceFunc(func() { close(answers) })
	defer release()
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: BlockSize}))
	c, err := s.open("vol-1", "", 0)
	must(t, err)
	must(t, c.write(fill(1, 1), 0))
	hangs.Store(true)
	done := make(chan error, 1)
	go func() { done <- c.flush() }()
	tier.WaitUntil(t, "the flush is reported", func() bool { return s.StallCauses()["vol-1"] == StallOnPool })
	release()
	must(t, <-done)
	if got := s.StallCauses(); len(got) > 0 {
		t.Errorf("still stalled: %v", got)
	}
}

package block

import (
	"context"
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

// A silentWriter is a device whose writes wait for a channel.
type silentWriter struct {
	device
	answers chan struct{}
}

func (w silentWriter) write(context.Context, []byte, int64) error {
	<-w.answers
	return nil
}

// A write without FUA runs in the session's reader, which then reads no flush that a worker could be late with.
func TestStallOnSilentWrite(t *testing.T) {
	t.Parallel()
	s := newSite(t, t.TempDir(), Options{readTimeout: 200 * time.Millisecond})
	defer s.close()
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: BlockSize}))
	v, err := s.find("vol-1")
	must(t, err)
	dev := silentWriter{answers: make(chan struct{})}
	reader := &session{dev: dev, size: BlockSize, slow: watchdogOf(v)}
	done := make(chan error, 1)
	go func() { done <- reader.begin(&request{kind: cmdWrite, n: grain, data: bufferOf(grain)}) }()
	tier.WaitUntil(t, "the write is reported", func() bool { return s.StallCauses()["vol-1"] == StallOnPool })
	close(dev.answers)
	must(t, <-done)
	if causes := s.StallCauses(); len(causes) > 0 {
		t.Errorf("after the write, the stalls are %v", causes)
	}
}

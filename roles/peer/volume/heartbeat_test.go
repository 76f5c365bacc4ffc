package volume

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestHeartbeat(t *testing.T) {
	path := filepath.Join(t.TempDir(), "heartbeat")
	synctest.Test(t, func(t *testing.T) {
		const s = time.Second
		var h *Heartbeat
		start := func() (stop func()) {
			h = OpenHeartbeat(path)
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan error)
			go func() { done <- h.Run(ctx) }()
			synctest.Wait()
			return func() {
				cancel()
				if err := <-done; err != nil {
					t.Error(err)
				}
			}
		}
		expect := func(after string, want ...Gap) {
			t.Helper()
			if got := h.report(); !slices.Equal(got, want) {
				t.Errorf("after %s: gaps %v, want %v", after, got, want)
			}
		}
		stop := start()
		time.Sleep(62 * s)
		expect("the first start")

		stop()
		time.Sleep(3 * s)
		start()()
		time.Sleep(20 * s)
		stop = start()
		expect("two restarts", Gap{Ago: 20 * s, Length: 3 * s}, Gap{Length: 20 * s})
		time.Sleep(keepGaps + s)
		expect("they were reported")

		stop()
		h = OpenHeartbeat(path)
		h.beat() // the last one before a crash, which also damages the file
		if err := os.WriteFile(path, []byte("[{"), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, time.Now(), time.Now()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(15 * s)
		h = OpenHeartbeat(path)
		expect("a crash", Gap{Length: 15 * s})

		time.Sleep(40 * s) // without beats
		expect("SIGSTOP", Gap{Ago: 40 * s, Length: 15 * s}, Gap{Length: 40 * s})
	})
}

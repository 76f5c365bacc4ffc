package volume

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"eucad/store/base/clock"
)

const (
	beatEvery   = 5 * time.Second    // a crash seems up to so much longer than it was
	frozenAfter = 2 * beatEvery      // without a beat, the process was stopped by a signal or starved
	keepGaps    = 10 * time.Minute   // after their first report, in case the front end fails to store them
	maxGaps     = 32                 // the oldest are dropped
	maxGap      = 7 * 24 * time.Hour // a longer one more likely comes from a wrong clock
)

// A Heartbeat finds out when a volume server did not run. The front end cannot: it misses restarts between two probes,
// and may be the same process. The modification time of a file is the last beat, and its content lists the gaps. The
// file is never synced, so a beat costs one system call.
type Heartbeat struct {
	path string

	mu      sync.Mutex
	last    time.Time
	started bool
	gaps    []storedGap
	unsaved bool
}

type storedGap struct {
	From, To time.Time
	Reported time.Time `json:",omitzero"`
}

// OpenHeartbeat reads what an earlier server has left in a file, if anything.
func OpenHeartbeat(path string) *Heartbeat {
	h := &Heartbeat{path: path}
	if info, err := os.Stat(path); err == nil {
		h.last = info.ModTime()
	}
	if text, err := os.ReadFile(path); err != nil || json.Unmarshal(text, &h.gaps) != nil {
		h.gaps, h.unsaved = nil, true // a power failure may have cut it short
	}
	return h
}

// Run beats until ctx ends. Call it while the server takes requests.
func (h *Heartbeat) Run(ctx context.Context) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { // a state disk that delays a beat stalls no volume
		for clock.Sleep(ctx, clock.System, beatEvery) {
			h.mu.Lock()
			h.observe()
			h.mu.Unlock()
		}
	})
	for h.beat(); ctx.Err() == nil; h.beat() {
		clock.Sleep(ctx, clock.System, beatEvery)
	}
	return nil
}

// beat writes without the lock, so that a slow disk delays no report.
func (h *Heartbeat) beat() {
	h.mu.Lock()
	now := h.observe()
	gaps, changed := slices.Clone(h.gaps), h.unsaved
	h.unsaved = false
	h.mu.Unlock()

	var err error
	if changed {
		text, _ := json.Marshal(gaps) // times cannot fail
		err = os.WriteFile(h.path, text, 0o600)
	}
	// It also tries to beat if the gaps cannot be written, as on a full disk.
	if err = errors.Join(err, os.Chtimes(h.path, now, now)); err != nil {
		slog.Debug("cannot record that the volume server runs", "err", err)
		h.mu.Lock()
		defer h.mu.Unlock()
		h.unsaved = true // the file may have been deleted
	}
}

// observe notes that the server runs now.
func (h *Heartbeat) observe() (now time.Time) {
	now = time.Now()
	if gap := now.Sub(h.last); gap > 0 && gap <= maxGap && (!h.started || gap > frozenAfter) {
		h.gaps, h.unsaved = append(h.gaps, storedGap{From: now.Add(-gap), To: now}), true
	}
	h.last, h.started = now, true
	before := len(h.gaps)
	h.gaps = slices.DeleteFunc(h.gaps[max(before-maxGaps, 0):], func(g storedGap) bool {
		return !g.Reported.IsZero() && now.Sub(g.Reported) > keepGaps
	})
	h.unsaved = h.unsaved || len(h.gaps) < before
	return now
}

// report returns the recent gaps, and none for nil.
func (h *Heartbeat) report() (gaps []Gap) {
	if h == nil {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	now := h.observe() // a probe may come before the first beat after a gap
	for n := range h.gaps {
		g := &h.gaps[n]
		if g.Reported.IsZero() {
			g.Reported, h.unsaved = now, true
		}
		gaps = append(gaps, Gap{Ago: now.Sub(g.To), Length: g.To.Sub(g.From)})
	}
	return gaps
}

package simtest

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"eucad/roles/plan"
	"eucad/roles/sim"
)

// heads are the way to those of all zones.
type heads struct {
	cloud *sim.Cloud

	mu     sync.Mutex
	seed   uint64
	calm   bool
	down   map[string]bool         // by zone
	cut    bool                    // nothing passes between them and the front end
	before map[string][]plan.Fence // what each was asked in this life
}

func newHeads(seed uint64) *heads {
	return &heads{seed: seed, down: map[string]bool{}, before: map[string][]plan.Fence{}}
}

func (h *heads) up(zone string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return !h.down[zone]
}

// start starts the head of a zone anew: it has forgotten what it granted.
func (h *heads) start(zone string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.cloud.StartHead(zone)
	h.down[zone], h.before[zone] = false, nil
}

func (h *heads) stop(zone string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.cloud.StopHead(zone)
	h.down[zone] = true
}

// Fence asks the head of a zone; see rescue.Fencer. The call or the answer may
// get lost, and older calls may come again after it.
func (h *heads) Fence(ctx context.Context, zone string, f plan.Fence) (time.Duration, error) {
	h.mu.Lock()
	// By the time and not by how many calls came before, so that it replays.
	r := rand.New(rand.NewPCG(h.seed, uint64(time.Now().UnixNano())^f.Number))
	chance := func(n int) bool { return r.IntN(n) == 0 && !h.calm }
	var again []plan.Fence
	lost := h.down[zone] || h.cut || chance(8)
	unanswered := chance(8)
	if !lost {
		if old := h.before[zone]; len(old) > 0 && chance(3) {
			again = append(again, old[r.IntN(len(old))])
		}
		h.before[zone] = append(h.before[zone], f)
	}
	h.mu.Unlock()
	if lost {
		return 0, plan.ErrNoHead
	}
	wait, err := h.cloud.Fence(ctx, zone, f)
	for _, old := range again {
		h.cloud.Fence(ctx, zone, old)
	}
	if unanswered {
		return 0, plan.ErrNoHead
	}
	return wait, err
}

package simtest

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"eucad/roles/plan"
	"eucad/scripts/tier"
	"eucad/store/base/clock"
)

// A lossyPath is a sim.HeadPath that loses packets, and retransmits them as TCP does.
type lossyPath struct {
	released []string // heads that ignore requests for short leases, as those of version 0.11.0 do

	mu   sync.Mutex
	rand *rand.Rand
	loss float64        // the share of packets
	idle map[string]int // connections, by head
}

// setPaths gives each head a lossyPath.
func (z *headedZone) setPaths(released ...string) map[*headedHost]*lossyPath {
	paths := map[*headedHost]*lossyPath{}
	for _, h := range z.hosts[:3] {
		paths[h] = &lossyPath{released: released, rand: rand.New(rand.NewPCG(0, 0)), idle: map[string]int{}}
		h.SetHeadPath(paths[h])
	}
	time.Sleep(plan.GatewayAfter) // earlier leases end
	return paths
}

func (p *lossyPath) setLoss(loss float64, seed uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.loss, p.rand = loss, rand.New(rand.NewPCG(seed, 0))
}

// send repeats an attempt that needs some packets, first after timeout. It returns false if ctx ends first.
func (p *lossyPath) send(ctx context.Context, packets int, timeout time.Duration) bool {
	for ; ; timeout *= 2 {
		lost := false
		p.mu.Lock()
		for range packets {
			lost = lost || p.rand.Float64() < p.loss
		}
		p.mu.Unlock()
		if !lost || !clock.Sleep(ctx, clock.System, timeout) {
			return !lost
		}
	}
}

func (p *lossyPath) Probe(ctx context.Context) bool { return p.send(ctx, 2, time.Second) }

func (p *lossyPath) Ask(ctx context.Context, head string, r plan.GrantRequest,
	deliver func(plan.GrantRequest) (plan.Grant, error)) (plan.Grant, error) {
	segment := func() bool { return p.send(ctx, 1, 200*time.Millisecond) }
	p.mu.Lock()
	connected := p.idle[head] > 0
	p.idle[head] = max(p.idle[head]-1, 0)
	p.mu.Unlock()
	if !connected && !(p.Probe(ctx) && segment() && segment()) || !segment() { // TCP's and TLS's handshakes, the request
		return plan.Grant{}, ctx.Err()
	}
	r.Short = r.Short && !slices.Contains(p.released, head)
	grant, err := deliver(r)
	if !segment() {
		return plan.Grant{}, ctx.Err()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle[head]++
	return grant, err
}

// disturb plays a fault of the gateway, and reports whether that was replaced.
func (z *headedZone) disturb(f hostFault, lasts time.Duration) (replaced bool) {
	z.t.Helper()
	term := z.row().Term
	z.broken = z.gateway()
	repair := f.begin(z.broken)
	for end := time.Now().Add(lasts); time.Now().Before(end); time.Sleep(min(time.Second/2, time.Until(end))) {
		z.check(f.copies)
	}
	repair()
	for range 2 * plan.LeaseTime / time.Second {
		z.check(f.copies)
		time.Sleep(time.Second)
	}
	z.settle()
	return z.row().Term != term
}

// TestFalseGatewayTakeovers plays the same faults of a live gateway with short leases and without. The leader never
// hears the gateway meanwhile, so only the heads can prevent a takeover.
func TestFalseGatewayTakeovers(t *testing.T) {
	classes := []struct {
		name     string
		loss     float64 // 0 for a pause
		from, to time.Duration
	}{
		{"pause", 0, 5 * time.Second, 35 * time.Second},
		{"30 % loss", 0.3, 30 * time.Second, 40 * time.Second},
		{"70 % loss", 0.7, 30 * time.Second, 40 * time.Second},
		{"brief cut", 1, 5 * time.Second, 10 * time.Second},
	}
	seeds := tier.Size[uint64](2, 20, 100)
	play := func(released ...string) (takeovers []int) {
		inHeadedZone(t, 3, plan.Head, func(t *testing.T, z *headedZone) {
			paths := z.setPaths(released...)
			for _, class := range classes {
				n := 0
				for seed := range seeds {
					fault := freeze
					if class.loss > 0 {
						fault = hostFault{class.name, false, func(h *headedHost) func() {
							h.CutFrontEnd(true)
							paths[h].setLoss(class.loss, seed)
							return func() { paths[h].setLoss(0, 0); h.CutFrontEnd(false) }
						}}
					}
					r := rand.New(rand.NewPCG(seed, 1))
					time.Sleep(plan.LeaseEvery - time.Duration(time.Now().UnixNano())%plan.LeaseEvery) // the same phase
					time.Sleep(time.Duration(r.Int64N(int64(plan.LeaseEvery))))
					if z.disturb(fault, class.from+time.Duration(r.Int64N(int64(class.to-class.from)))) {
						n++
					}
				}
				takeovers = append(takeovers, n)
			}
		})
		return takeovers
	}
	long, short := play("h0", "h1", "h2"), play()
	for n := range min(len(long), len(short)) {
		t.Logf("%s, %d times: %d takeovers with long leases, %d with short ones", classes[n].name, seeds, long[n], short[n])
		if short[n] > long[n] {
			t.Errorf("%s causes more takeovers with short leases", classes[n].name)
		}
	}
}

// One head of version 0.11.0 lets the gateway answer for a long lease, so the takeover must wait for that.
func TestGatewayWithReleasedHead(t *testing.T) {
	inHeadedZone(t, 3, plan.Head, func(t *testing.T, z *headedZone) {
		z.setPaths("h2")
		takeover, _ := z.suffer(z.gateway(), cutOff, 40*time.Second, 0)
		if takeover < plan.StopAfter || takeover > takeoverTime {
			t.Errorf("the takeover took %v", takeover)
		}
	})
}

// A gateway answers throughout a restart of 15 seconds, and is still replaced if it does not return.
func TestGatewayRestart(t *testing.T) {
	inHeadedZone(t, 3, plan.Head, func(t *testing.T, z *headedZone) {
		time.Sleep(plan.GatewayAfter)
		old := z.gateway()
		stop := hostFault{"stop", true, func(h *headedHost) func() { h.Stop(); return h.Boot }}
		boot := stop.begin(old)
		z.endure(15 * time.Second)
		boot()
		if z.endure(plan.GatewayAfter); z.gateway() != old {
			t.Fatal("the gateway was replaced")
		}
		if !z.disturb(stop, plan.GatewayAfter+2*time.Second) {
			t.Error("a stopped gateway was not replaced")
		}
	})
}

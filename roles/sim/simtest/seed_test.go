package simtest

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"syscall"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"eucad/roles/frontend/rescue"
	"eucad/roles/sim"
	"eucad/scripts/tier"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

var (
	seed  = flag.Uint64("seed", 0, "play this seed alone, and tell what happens")
	steps = flag.Int("steps", tier.Size(150, 300, 300), "steps of a seed before all is mended")
)

const (
	settled    = 15 * time.Minute // in which everything must come to an end: the longest deadline, and some
	launchTime = 10 * time.Minute // as in roles/frontend/control
	longWait   = 12 * time.Minute // in which deadlines pass
)

func TestMain(m *testing.M) {
	if part := os.Getenv(rolePower); part != "" {
		if err := playPower(part); err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	flag.Parse()
	if *seed == 0 { // broken hosts complain, as they should
		slog.SetDefault(slog.New(slog.NewTextHandler(io.Discard, nil)))
	}
	os.Exit(m.Run())
}

// TestSeeds plays clouds that fail in ways which a seed decides. Time is
// virtual, ids and addresses are the seed's, and everything is driven by one
// goroutine that waits between steps until all others have nothing to do, so
// that a seed replays as far as the scheduler lets it. One processor makes the
// most of that, and keeps clear of https://go.dev/issue/78156: with -race and
// several of them, timers of a bubble crash the race detector.
func TestSeeds(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	from, n, steps := uint64(1), tier.Size[uint64](4, 24, 200), *steps
	switch {
	case *seed != 0:
		from, n = *seed, 1
	case racing: // takes six times as long: one whose volumes are on the network, and one that is hasty
		from, n, steps = 3, 2, 100
	}
	var list []uint64
	for s := from; s < from+n; s++ {
		if list = append(list, s); *seed == 0 && s < from+n/2 {
			list = append(list, marketSeeds+s)
		}
		if *seed == 0 && s%3 == 2 {
			list = append(list, deviceSeeds+s)
		}
		if *seed == 0 && s%4 == 2 { // its volumes are on the network
			list = append(list, hibernationSeeds+s)
		}
	}
	for _, s := range list {
		t.Run(fmt.Sprint("seed=", s), func(t *testing.T) {
			dir := t.TempDir()
			cryptotest.SetGlobalRandom(t, s)
			synctest.Test(t, func(t *testing.T) {
				newWorld(t, s, dir).play(steps)
			})
			if t.Failed() {
				t.Logf("to replay: go test ./roles/sim/simtest -run TestSeeds -seed %d -steps %d -v", s, steps)
			}
		})
	}
}

// A world is a cloud, its client and its bad luck.
type world struct {
	t      *testing.T
	seed   uint64
	rand   *rand.Rand // of the last throw
	throws uint64
	cloud  *sim.Cloud
	front  *frontEnd
	clock  wallClock // of the front end
	heads  *heads
	hosts  []*host
	zones  []string // that have hosts
	// network says that instances boot from volumes, so that they start elsewhere when their
	// node is lost. Half of the seeds have that; in the others they are of instance store.
	network bool
	// hasty says that messages move while others are still at work, so that more
	// comes between them, and less of it replays. A quarter of the seeds is.
	hasty  bool
	client *client
	late   []lateReport // that are delivered again
	calm   bool         // nothing fails any more
	start  time.Time
	broken bool
	stays  map[string]stay // by instance
	disks  versions

	checked    table // what check last read
	checkedRev uint64
}

type lateReport struct {
	h    *host
	data []byte
	due  time.Time
}

func newWorld(t *testing.T, seed uint64, dir string) *world {
	w := &world{t: t, seed: seed, start: time.Now(), stays: map[string]stay{}}
	w.throw()
	w.network, w.hasty, w.heads = seed/2%2 == 1, seed%4 == 0, newHeads(seed)
	o := options(dir, pool)
	o.Lossy, o.Clock = true, clock.WithWall(nil, w.clock.now)
	o.Fencer = func(*sim.Cloud) rescue.Fencer { return w.heads }
	o.Development.Types = deviceTypes
	w.cloud = sim.New(o)
	w.heads.cloud = w.cloud
	w.front = openFrontEnd(t, w.cloud, 2)
	if !w.network {
		w.front.bootFromNodes()
	}
	w.client = &client{w: w, tokens: map[string]string{}, asked: map[string]string{}, rooted: map[string]bool{},
		market: market{quiet: map[string]time.Time{}}}
	var rows []cloud.Node
	for n := range 3 + w.rand.IntN(4) {
		row := sim.Node(fmt.Sprint("n", n), zones[n%(2+int(seed%2))],
			cloud.Capacity{CPUs: 4, MemoryMiB: 8192, DiskGiB: 40}, cloud.Overcommit{CPU: 2, Memory: 1, Disk: 1})
		row.Devices = w.devices(n)
		row.Net = cloud.Net{Addr: fmt.Sprintf("10.9.0.%d:8774", n+1), Tunnel: netip.AddrFrom4([4]byte{10, 9, 0, byte(n + 1)})}
		rows = append(rows, row)
	}
	w.front.addHeads(rows, own)
	for _, row := range rows {
		h := newHost(w, row, dir)
		w.hosts = append(w.hosts, h)
		if !slices.Contains(w.zones, h.Zone) {
			h.head = true // see addHeads
			w.zones = append(w.zones, h.Zone)
		}
		h.dial()
	}
	return w
}

// play lets the cloud live for so many steps, mends all, and looks whether
// everything came to its end.
func (w *world) play(steps int) {
	defer w.end()
	for n := range steps {
		if w.network && n%scheduleEvery == 0 {
			w.client.scheduleSnapshots()
		}
		w.step()
		w.check()
		if w.broken {
			return
		}
	}
	w.logf("--- all is mended")
	w.calm = true
	w.heads.mu.Lock()
	w.heads.calm, w.heads.cut = true, false
	w.heads.mu.Unlock()
	w.cloud.Volumes.SetDown(nil)
	for _, zone := range w.zones {
		if !w.heads.up(zone) {
			w.heads.start(zone)
		}
	}
	for _, h := range w.hosts {
		w.addNode(h)
		h.mend()
	}
	w.settle()
	w.checkEnd()
	w.checkLifecycle()
	w.checkStore()
	w.client.closeMarket()
	w.client.endAll()
	w.settle()
	w.checkEmpty()
	w.client.launchAnew()
	w.settle()
	w.checkEnd()
}

// settle lets everything come to its end.
func (w *world) settle() {
	for end, tick := time.Now().Add(settled),
		100*time.Millisecond; time.Now().Before(end); tick = min(tick*5/4, 10*time.Second) {
		time.Sleep(tick)
		w.carry()
		synctest.Wait()
	}
	w.check()
}

func (w *world) end() {
	if err := w.cloud.Close(); err != nil {
		w.t.Error(err)
	}
}

// throw has chance begin anew, by the seed and how often that was done, so that
// what one step or one host makes of it changes nothing for the next.
func (w *world) throw() {
	w.rand = rand.New(rand.NewPCG(w.seed, w.throws))
	w.throws++
}

// step does one thing, lets some time pass, and messages with it.
func (w *world) step() {
	w.throw()
	h := w.hosts[w.rand.IntN(len(w.hosts))]
	switch n := w.rand.IntN(100); {
	case n < 45:
		w.client.step()
	case n < 50:
		w.guestEnds(h)
	case n < 55:
		// some guests do not shut down in time
		h.Driver.SetDelays(w.upTo(5*time.Second), w.upTo(2*time.Second)<<(w.rand.IntN(2)*6))
	case n < 58:
		h.Driver.FailStarts(1+w.rand.IntN(2), []error{errors.New("simulated failure"), syscall.ENOSPC}[w.rand.IntN(2)])
	case n < 62:
		if h.IsCut() && w.rand.IntN(2) == 0 {
			h.CutHead(true)
			w.logf("%s cut off from its head too", h.Name)
			break
		}
		cut := !h.IsCut()
		alone := cut && w.rand.IntN(3) > 0
		h.CutFrontEnd(cut)
		h.CutHead(alone)
		w.logf("%s cut off: %v, from its head too: %v", h.Name, cut, alone)
		if cut && w.rand.IntN(2) == 0 { // else the connection looks alive
			h.hangUp()
		}
	case n < 63:
		w.rebootHost(h)
	case n < 66:
		w.crashAgent(h, false)
	case n < 68:
		w.crashAgent(h, true)
	case n < 72:
		if h.Agent() == nil {
			h.boot()
		}
	case n < 74:
		w.restartFrontEnd()
	case n < 75:
		w.pass([]time.Duration{time.Minute, longWait}[w.rand.IntN(2)])
	case n < 78 && w.network:
		w.headFails(w.zones[w.rand.IntN(len(w.zones))])
	case n < 80 && w.network:
		w.pass(w.upTo(90 * time.Second))
	case n < 83:
		w.setClock(h)
	case n < 87:
		w.networkFails(h)
	case n < 90:
		w.diskFails(h)
	case n < 92:
		h.dialAgain()
	case n < 94:
		w.cordon(h)
	case n < 96:
		w.removeNode(h)
	case n < 97:
		w.addNode(h)
	case n < 98:
		w.moveHead(h)
	case n < 100:
		w.client.cutOff()
	}
	w.rest()
	w.carry()
	if w.rand.IntN(2) == 0 {
		synctest.Wait()
		w.carry()
	}
	time.Sleep(w.upTo(time.Second) >> w.rand.IntN(8))
	synctest.Wait()
}

// rest lets all others do what they have to, unless the seed is hasty.
func (w *world) rest() {
	if !w.hasty {
		synctest.Wait()
	}
}

// pass lets time pass, with what is broken staying so.
func (w *world) pass(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end) && !w.broken; {
		time.Sleep(w.upTo(5 * time.Second))
		w.carry()
		synctest.Wait()
		w.check()
	}
}

func (w *world) upTo(d time.Duration) time.Duration { return time.Duration(w.rand.Int64N(int64(d))) }

// chance is true once in n times, while things may fail.
func (w *world) chance(n int) bool { return !w.calm && w.rand.IntN(n) == 0 }

func (w *world) logf(format string, args ...any) {
	if *seed != 0 {
		w.t.Logf("%9.3f "+format, append([]any{time.Since(w.start).Seconds()}, args...)...)
	}
}

func (w *world) failf(format string, args ...any) {
	w.t.Helper()
	w.broken = true
	w.t.Errorf(format, args...)
}

package lead

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"eucad/scripts/tier"
	"eucad/store/sql/postgres"
)

// ignoreShortLeases makes each leader look like one of version 0.11.0 to the standbys.
func (c *cluster) ignoreShortLeases() {
	c.sql(`CREATE FUNCTION ignore() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
		CREATE TRIGGER ignore BEFORE UPDATE ON short_lease FOR EACH ROW EXECUTE FUNCTION ignore()`)
}

// watch lets time pass, and fails if two front ends would answer at once.
func (c *cluster) watch(d time.Duration) {
	c.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(min(20*time.Millisecond, time.Until(end))) {
		var leaders []string
		for _, name := range names {
			if c.host(name).router.current().term != nil {
				leaders = append(leaders, name)
			}
		}
		if len(leaders) > 1 {
			c.t.Fatalf("%v all answer", leaders)
		}
	}
}

// awaitBeat returns just after a heartbeat of the host's.
func (h *host) awaitBeat() {
	for last := h.serving().lease.Load().sent; h.serving().lease.Load().sent == last; {
		time.Sleep(time.Millisecond)
	}
}

// A frozen leader whose session was ended behind a firewall that rejects shows all signs of a crash.
func TestLiveLeaderTakenForCrashed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		a := c.host("a")
		a.awaitBeat()
		a.freeze()
		a.rejects.Store(true)
		c.endSession()
		c.watch(crashGoal)
		if c.host("b").serving() == nil && c.host("c").serving() == nil || a.serving().Context().Err() != nil {
			t.Fatal("want a takeover that the old leader has not noticed")
		}
		c.expect(c.client("b").s3("DELETE", "/bucket", nil), 204, "")
		c.expect(c.client("a").s3("HEAD", "/bucket", nil), 503, "") // the bucket is in its cache
	})
}

// A leader with a long lease may answer for all of it, so its crash is waited out.
func TestCrashWithLongLease(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*cluster){
		"version 0.11.0": func(c *cluster) {
			c.sql(`DROP TABLE short_lease`)
			c.host("a").cut() // its own heartbeats need the table
		},
		"slow database": func(c *cluster) {
			a := c.host("a")
			a.latency.Store(int64(time.Second))
			time.Sleep(leaseTime)
			for range 100 {
				if time.Sleep(100 * time.Millisecond); a.router.current().term == nil {
					c.t.Fatal("a slow database keeps the leader from answering")
				}
			}
			a.awaitBeat()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t)
				c.host("a").awaitBeat()
				prepare(c)
				began := time.Now()
				c.host("a").kill()
				c.awaitSessionEnd()
				if c.awaitLeader("b", "a"); time.Since(began) < leaseTime {
					t.Errorf("the takeover took only %v", time.Since(began))
				}
			})
		})
	}
}

// The calls of hosts, and those to guests' endpoints, wait for a late heartbeat instead of losing their connections.
func TestAwaitLease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		a := c.host("a")
		term := a.serving()
		a.awaitBeat()
		a.latency.Store(int64(shortLeaseTime))
		for end := time.Now().Add(leaseTime); term.Leads(); time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				t.Fatal("the short lease does not lapse")
			}
		}
		a.latency.Store(0)
		if !term.AwaitLease(t.Context()) {
			t.Fatal("a late heartbeat refuses requests")
		}
		a.cut()
		time.Sleep(shortLeaseTime)
		if term.AwaitLease(t.Context()) {
			t.Error("a leader that is cut off admits requests")
		}
	})
}

// The real dialer must let hasCrashed tell a refusal from other errors.
func TestDialReportsRefusal(t *testing.T) {
	t.Parallel()
	a := newSite(t).startServers(false, "a")[0]
	_, err := a.dial(t.Context(), postgres.Leader{Holder: "b", Address: a.ip + ":18784"})
	if !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a port without a listener: %v", err)
	}
}

// A disturbance affects a leader that stays alive.
type disturbance struct {
	name string
	play func(c *cluster, h *host, d time.Duration, r *rand.Rand)
}

var disturbances = []disturbance{
	{"pause", func(c *cluster, h *host, d time.Duration, _ *rand.Rand) { h.freeze(); c.watch(d) }},
	{"cut", func(c *cluster, h *host, d time.Duration, _ *rand.Rand) { h.cut(); c.watch(d) }},
	{"packet loss", func(c *cluster, h *host, d time.Duration, r *rand.Rand) {
		for end := time.Now().Add(2 * d); time.Now().Before(end); c.watch(100 * time.Millisecond) {
			h.cut()
			for timeout := 200 * time.Millisecond; r.IntN(3) > 0 && time.Now().Before(end); timeout *= 2 {
				c.watch(timeout) // until TCP's next retransmission
			}
			h.heal()
		}
	}},
	{"ended sessions", func(c *cluster, h *host, d time.Duration, _ *rand.Rand) {
		for range d / time.Second {
			h.freeze() // or it could lock again before endSession has seen the lock free
			c.endSession()
			h.heal()
			c.watch(time.Second)
		}
	}},
	{"ended session and pause", func(c *cluster, h *host, d time.Duration, _ *rand.Rand) {
		h.freeze()
		c.endSession()
		c.watch(d)
	}},
	{"resets by a proxy", func(c *cluster, h *host, d time.Duration, _ *rand.Rand) {
		h.database.SetCut(true)
		c.awaitSessionEnd()
		c.watch(d)
		h.database.SetCut(false)
	}},
	{"restart of the database", func(c *cluster, _ *host, d time.Duration, _ *rand.Rand) {
		for _, cut := range []bool{true, false} {
			for _, name := range names {
				c.host(name).database.SetCut(cut)
			}
			c.watch(d)
		}
	}},
}

// TestFalseTakeovers plays the same disturbances with short leases and without, and counts the terms that they start.
func TestFalseTakeovers(t *testing.T) {
	t.Parallel()
	play := func(t *testing.T, seed uint64, short bool) (terms []int64) {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t)
			if !short {
				c.ignoreShortLeases()
			}
			for n, f := range disturbances {
				r := rand.New(rand.NewPCG(seed, uint64(n)))
				before := c.awaitLeader("a")
				h := c.host(before.Name)
				h.awaitBeat()
				time.Sleep(time.Duration(r.Int64N(int64(renewEvery))))
				// Even seeds stay between the two takeover times, where short leases could make a difference.
				limit := []time.Duration{leaseTime - beatEvery, takeoverGoal}[seed%2]
				f.play(c, h, crashGoal+time.Duration(r.Int64N(int64(limit-crashGoal))), r)
				h.heal()
				c.watch(2 * beatEvery)
				c.useWriters()
				terms = append(terms, int64(c.awaitLeader("a").Term-before.Term))
			}
		})
		return terms
	}
	for seed := range tier.Size[uint64](2, 8, 20) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			long, short := play(t, seed, false), play(t, seed, true)
			t.Logf("new terms with long leases %v, with short ones %v", long, short)
			for n := range min(len(long), len(short)) {
				if short[n] > long[n] {
					t.Errorf("%s: %d new terms, but %d with long leases", disturbances[n].name, short[n], long[n])
				}
			}
		})
	}
}

// useWriters writes until that succeeds. A writer that has lost its session ends the term only when it is next used.
func (c *cluster) useWriters() {
	c.t.Helper()
	for range 20 {
		if _, a := c.client("a").launch(""); a.ok() && c.client("a").s3("PUT", "/bucket/object", nil).ok() {
			return
		}
		c.watch(beatEvery)
	}
	c.t.Fatal("the cloud accepts no writes")
}

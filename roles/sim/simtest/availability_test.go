package simtest

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"runtime"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"eucad/roles/plan"
	"eucad/scripts/tier"
	"eucad/store/sql/postgres/pgtest"
	"eucad/store/storetest"
)

// TestAvailabilitySeeds makes each host and the database of a zone fail, in an order and for times that a seed
// decides. The zone has three heads, a shared pool and a real PostgreSQL server. The election is left to the tests
// of roles/frontend/lead: here the next leader starts after a time that the seed decides.
func TestAvailabilitySeeds(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))   // see TestSeeds
	from, n := uint64(1), tier.Size[uint64](2, 4, 10) // at least one for each regime
	if *seed != 0 {
		from, n = *seed, 1
	}
	for s := from; s < from+n; s++ {
		t.Run(fmt.Sprint("seed=", s), func(t *testing.T) {
			cryptotest.SetGlobalRandom(t, s)
			dir, link := t.TempDir(), pgtest.NewLink(storetest.Database(t))
			synctest.Test(t, func(t *testing.T) {
				z := newHeadedZone(t, dir, 3, []plan.Regime{plan.Edge, plan.Head}[s%2], link)
				z.clients = newLedger(z)
				r := rand.New(rand.NewPCG(s, 0))
				faults := z.everyFault(r)
				r.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
				if racing { // which takes six times as long
					faults = faults[:3]
				}
				for _, fault := range faults {
					fault()
				}
				z.clients.verify()
			})
		})
	}
}

// everyFault returns each fault of each head, each fault of a host with every leading role, and those of the database.
func (z *headedZone) everyFault(r *rand.Rand) (faults []func()) {
	between := func(from, to time.Duration) time.Duration { return from + time.Duration(r.Int64N(int64(to-from))) }
	for _, f := range []hostFault{powerLoss, freeze, cutOff} {
		for _, h := range z.hosts[:3] {
			faults = append(faults, func() {
				leaderless := between(10*time.Second, 15*time.Second) * time.Duration(r.IntN(2))
				z.suffer(h, f, between(15*time.Second, 70*time.Second), leaderless)
			})
		}
		faults = append(faults, func() {
			takeover, failover := z.suffer(z.gateway(), f, 75*time.Second, between(30*time.Second, 42*time.Second))
			late := z.row().Regime == string(plan.Head) && takeover > takeoverTime
			if takeover == 0 || late || failover == 0 {
				z.t.Errorf("%s of the host with every role: takeover after %v, failover after %v", f.name, takeover, failover)
			}
		})
	}
	return append(faults, z.loseCommit, func() { z.failDatabaseOver(between(30*time.Second, 90*time.Second)) },
		func() { z.fillDatabase(between(30*time.Second, 90*time.Second)) })
}

// loseCommit loses the answer to the COMMIT of a launch, which ends the term. The client repeats the launch.
func (z *headedZone) loseCommit() {
	z.t.Log("a lost answer to COMMIT")
	synctest.Wait()
	z.link.LoseCommit()
	z.mustRefuse("a launch whose COMMIT got no answer", z.clients.launch)
	z.loseLeader()
	z.frontEnd = z.begin()
	z.endure(10 * time.Second)
	z.settle()
}

// failDatabaseOver breaks all connections to the database, and refuses new ones for some time.
func (z *headedZone) failDatabaseOver(lasts time.Duration) {
	z.t.Logf("no database for %v", lasts)
	z.link.SetCut(true)
	z.mustRefuse("a launch without a database", z.clients.launch)
	z.mustRefuse("a PUT without a database", z.clients.put)
	z.endure(lasts)
	z.loseLeader()
	z.frontEnd = z.begin()
	z.endure(10 * time.Second)
	z.settle()
}

func (z *headedZone) fillDatabase(lasts time.Duration) {
	z.t.Logf("a full disk of the database for %v", lasts)
	synctest.Wait()
	free := pgtest.FillDisk(z.t, z.link.Database)
	z.mustRefuse("a launch on a full disk", z.clients.launch)
	z.mustRefuse("a PUT on a full disk", z.clients.put)
	z.endure(lasts)
	synctest.Wait()
	free()
	z.endure(10 * time.Second)
	z.settle()
}

// mustRefuse requires a retryable error, in no virtual time.
func (z *headedZone) mustRefuse(what string, call func() int) {
	z.t.Helper()
	start := time.Now()
	if status := call(); status != http.StatusServiceUnavailable || time.Since(start) > 0 {
		z.t.Errorf("%s got status %d after %v, want 503 at once", what, status, time.Since(start))
	}
}

// endure lets time pass while all hosts are healthy.
func (z *headedZone) endure(d time.Duration) {
	z.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second / 2) {
		if !z.check(false) {
			z.t.Fatal("a public address does not answer")
		}
		z.clients.step()
	}
}

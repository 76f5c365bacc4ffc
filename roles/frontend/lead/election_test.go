package lead

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/admin"
	"eucad/store"
)

// The goals for the time without an answer.
const (
	handoverGoal = 2 * time.Second
	crashGoal    = 3 * time.Second
	takeoverGoal = 15 * time.Second
)

// load starts a client at each front end, which retries at the next one as an SDK would. finish checks what they
// were acknowledged.
func (c *cluster) load() (finish func()) {
	var acknowledged ledger
	var clients sync.WaitGroup
	ctx, stop := context.WithCancel(context.Background())
	c.t.Cleanup(func() { stop(); clients.Wait() })
	for at, name := range names {
		retry := func(call func(client) answer) {
			for try := range 40 {
				a := call(c.client(names[(at+try)%len(names)]))
				if a.ok() {
					return
				}
				if a.status != 0 && a.status != 503 {
					c.t.Errorf("a client got %v, want an answer or a retryable error", a)
					return
				}
				time.Sleep(time.Second)
			}
			c.t.Error("a client has given up")
		}
		clients.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				var id string
				token := fmt.Sprint(name, n)
				retry(func(cl client) (a answer) { id, a = cl.launch(token); return a })
				retry(func(cl client) answer { return cl.s3("PUT", "/bucket/"+token, []byte(id)) })
				acknowledged.add(id, "/bucket/"+token, []byte(id))
				time.Sleep(time.Duration(1300+at*170) * time.Millisecond)
			}
		})
	}
	return func() {
		c.t.Helper()
		stop()
		clients.Wait()
		acknowledged.check(c.client("a"))
	}
}

func other(name string) string { return names[(strings.Index("abc", name)+1)%len(names)] }

func epochOf(t *term) (epoch uint64, err error) {
	ctx := context.Background()
	err = t.frontEnd.DB().Write(ctx, func(tx store.Tx) (err error) { epoch, err = tx.Epoch(ctx); return err })
	return epoch, err
}

// TestLossOfEachHost makes each front end the leader, and then loses it.
func TestLossOfEachHost(t *testing.T) {
	t.Parallel()
	for _, fault := range []string{"kill", "freeze", "cut"} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t)
				finish := c.load()
				for _, name := range names {
					if took := c.handOver(name); took > handoverGoal {
						t.Errorf("the handover to %s took %v", name, took)
					}
					time.Sleep(1700 * time.Millisecond)
					c.loseLeader(name, fault)
				}
				finish()
			})
		})
	}
}

// loseLeader returns how long the takeover took, after the host is back as a standby.
func (c *cluster) loseLeader(name, fault string) time.Duration {
	t, h := c.t, c.host(name)
	old := h.router.current().term
	oldEpoch, err := epochOf(old)
	c.must(err)
	began := time.Now()
	var killed sync.WaitGroup
	earliest, latest := leaseTime, takeoverGoal
	switch fault {
	case "kill":
		h.kill()
		killed.Go(func() { h.stop() })
		c.awaitSessionEnd()
		earliest, latest = shortLeaseTime-renewEvery, crashGoal
	case "freeze":
		h.freeze()
	case "cut":
		h.cut()
	}
	leader := c.awaitLeader(other(name), name)
	took := time.Since(began)
	if took < earliest || took > latest {
		t.Errorf("the takeover from %s took %v", name, took)
	}
	if epoch, err := epochOf(c.host(leader.Name).router.current().term); err != nil || epoch <= oldEpoch {
		t.Errorf("the epoch after %d is %d, %v", oldEpoch, epoch, err)
	}
	if killed.Wait(); fault == "kill" {
		c.start(name)
	} else {
		if fault == "freeze" && old.Context().Err() != nil {
			t.Fatal("the frozen leader has noticed, so only its watchdog would be tested")
		}
		c.expect(c.client(name).s3("HEAD", "/bucket", nil), 503, "") // the bucket is in its cache
		h.heal()
		if _, err := epochOf(old); err == nil {
			t.Errorf("%s has written after the takeover", name)
		}
	}
	if got := c.awaitLeader(name); got.Term != leader.Term {
		t.Errorf("the return of %s has disturbed the leader: %+v after %+v", name, got, leader)
	}
	time.Sleep(2 * beatEvery)
	return took
}

func TestDatabaseFaults(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)

		// Neither a lost answer of the leader nor one of the database makes a standby send a call again.
		for group, lose := range map[string]func(){
			"link":   func() { c.host(c.awaitLeader("a").Name).loseAnswer.Store(true) },
			"commit": func() { c.host(c.awaitLeader("a").Name).database.LoseCommit() },
		} {
			standby := c.client(other(c.awaitLeader("a").Name))
			c.expect(standby.s3("HEAD", "/bucket", nil), 200, "") // so that the lost answer is not a refusal
			lose()
			create := "Action=CreateSecurityGroup&GroupDescription=x&GroupName=" + group
			c.expect(standby.ec2(create), 503, "<Code>Unavailable</Code>")
			c.expect(standby.ec2(create), 400, "InvalidGroup.Duplicate")
		}

		finish := c.load()
		for range 3 {
			c.host(c.awaitLeader("a").Name).database.LoseCommit()
			time.Sleep(3 * time.Second)
		}

		for _, name := range names {
			c.host(name).database.SetCut(true)
		}
		time.Sleep(leaseTime + beatEvery)
		for _, name := range names {
			began := time.Now()
			c.expect(c.client(name).ec2("Action=DescribeInstances"), 503, "<Code>Unavailable</Code>")
			c.expect(c.client(name).s3("GET", "/bucket", nil), 503, "<Code>ServiceUnavailable</Code>")
			c.expect(c.admin(name, "GET", "/nodes", nil), 503, "the link is cut")
			c.expect(c.admin(name, "GET", "/troubles", nil), 200, "the link is cut")
			if took := time.Since(began); took > 0 {
				t.Errorf("%s took %v to refuse", name, took)
			}
		}

		// A process also starts without its database.
		c.must(c.host("b").stop())
		c.start("b")
		c.host("b").database.SetCut(true)
		time.Sleep(2 * beatEvery)
		c.expect(c.admin("b", "GET", "/troubles", nil), 200, "the link is cut")
		for _, name := range names {
			c.host(name).database.SetCut(false)
		}
		c.awaitLeader("b")
		finish()
		c.expect(c.admin("b", "GET", "/troubles", nil), 200, "[]")
	})
}

func TestMembership(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		expectStates := func(want string) {
			t.Helper()
			time.Sleep(2 * beatEvery)
			var all []admin.FrontEnd
			c.admin("b", "GET", "/front-ends", &all)
			var got []string
			for _, f := range all {
				got = append(got, f.Name+" "+f.State())
			}
			if got := strings.Join(got, ", "); got != want {
				t.Fatalf("the front ends are %q, want %q", got, want)
			}
		}
		expectStates("a leader, b standby, c standby")
		c.expect(c.admin("b", "DELETE", "/front-ends/c", nil), 400, "is running")

		// One that is refused is never chosen.
		c.must(c.host("c").stop())
		expectStates("a leader, b standby, c down")
		c.start("c", func(o *Options) { o.Admit = func(context.Context) error { return errors.New("too old") } })
		expectStates("a leader, b standby, c failed")
		c.expect(c.admin("c", "POST", "/front-ends/handover?to=c", nil), 400, "too old")

		// One with another key wins a term, resigns, and goes on as a standby.
		c.must(c.host("c").stop())
		c.must(os.WriteFile(filepath.Join(c.dir, "c", "eucad.db.key"), []byte("not the key"), 0o600))
		c.start("c")
		expectStates("a leader, b standby, c standby")
		c.expect(c.admin("b", "POST", "/front-ends/handover?to=c", nil), 200, "")
		time.Sleep(handoverGoal)
		c.expect(c.client("c").ec2("Action=DescribeInstances"), 200, "")
		c.expect(c.admin("c", "GET", "/troubles", nil), 200, "eucad.db.key")
		c.handOver("a")
		expectStates("a leader, b standby, c failed")

		c.must(c.host("c").stop())
		expectStates("a leader, b standby, c down")
		c.expect(c.admin("b", "DELETE", "/front-ends/c", nil), 200, "")
		expectStates("a leader, b standby")

		// SIGTERM hands over. A crashed leader that restarts does not wait for the whole timeout.
		began := time.Now()
		c.must(c.host("a").stop())
		if leader := c.awaitLeader("b"); leader.Name != "b" || time.Since(began) > handoverGoal {
			t.Errorf("%s leads %v after SIGTERM", leader.Name, time.Since(began))
		}
		c.host("b").kill()
		c.host("b").stop()
		c.start("b")
		began = time.Now()
		if c.awaitLeader("b"); time.Since(began) > crashTakeoverTime+beatEvery {
			t.Errorf("a restarted leader took %v", time.Since(began))
		}
	})
}

// TestHandoverWaitsForLongCall checks that a long call finishes, and does not hold up the others meanwhile.
func TestHandoverWaitsForLongCall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		slow := c.client("b")
		slow.http.Transport = slowUpload{slow.http.Transport, 6 * time.Second}
		content := []byte(strings.Repeat("x", 2*maxBuffered))
		uploaded := make(chan answer)
		go func() { uploaded <- slow.s3("PUT", "/bucket/slow", content) }()
		time.Sleep(time.Second)
		c.expect(c.admin("c", "POST", "/front-ends/handover?to=c", nil), 200, "")
		for range 16 {
			began := time.Now()
			if c.expect(c.client("c").s3("HEAD", "/bucket", nil), 200, ""); time.Since(began) > handoverGoal {
				t.Errorf("a call took %v", time.Since(began))
			}
			time.Sleep(500 * time.Millisecond)
		}
		c.expect(<-uploaded, 200, "")
		if leader := c.awaitLeader("a"); leader.Name != "c" {
			t.Errorf("%s leads", leader.Name)
		}
		c.expect(c.client("a").s3("GET", "/bucket/slow", nil), 200, string(content))
	})
}

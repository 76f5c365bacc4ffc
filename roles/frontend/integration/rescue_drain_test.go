package integration

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/hyper"
	"eucad/roles/frontend/rescue"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

func (s *rescueSite) drain(node string, how cloud.Drain) {
	s.t.Helper()
	s.write(func(ctx context.Context, tx store.Tx) error {
		n, _, err := ec2.Nodes.Find(ctx, tx, node)
		n.Cordoned = true
		return errors.Join(err, ec2.Nodes.Put(ctx, tx, n), ec2.Drain(ctx, tx, node, how))
	})
}

func (s *rescueSite) next(id string) string {
	i := s.instance(id)
	return i.Next()
}

// what returns what an operator is told of an instance on a node that is drained.
func (s *rescueSite) what(node, id string) (what string) {
	s.t.Helper()
	s.read(func(ctx context.Context, rx store.Rx) error {
		all, err := ec2.Residents(ctx, rx, node)
		for _, r := range all {
			if r.ID == id {
				what = r.What
			}
		}
		return err
	})
	return what
}

// Instances go on elsewhere while they run, and nothing of them is left.
func TestDrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRescueSite(t, "n1", "n2")
		one, two := s.launch(1, "n1", cloud.PoolNetwork, nil), s.launch(2, "n1", cloud.PoolNetwork, nil)
		since := map[string]time.Time{one: s.instance(one).Since, two: s.instance(two).Since}
		s.drain("n1", cloud.DrainLive)
		for _, id := range []string{one, two} {
			s.settled(id, "n2", time.Minute)
			s.until(time.Minute, func() bool { return !s.has("n1", id) })
			if i := s.instance(id); i.Boot != 1 || i.Relocation != nil || i.Fencing || !i.Since.Equal(since[id]) {
				t.Errorf("it is %+v", i)
			}
			if got := s.history(id); !strings.Contains(got, "moved from n1 to n2 by live migration") {
				t.Errorf("history = %s", got)
			}
		}
		s.drain("n2", cloud.DrainLive) // n1 is cordoned
		s.sleep(time.Minute)
		s.expect(one, "n2")
		if got := s.what("n2", one); !strings.Contains(got, "stays: no other node can run it") {
			t.Errorf("it is said that it %s", got)
		}
		s.write(func(ctx context.Context, tx store.Tx) error {
			n, _, err := ec2.Nodes.Find(ctx, tx, "n1")
			n.Cordoned, n.Drain = false, ""
			return errors.Join(err, ec2.Nodes.Put(ctx, tx, n))
		})
		s.settled(one, "n1", time.Minute)
		s.settled(two, "n1", time.Minute)
	})
}

// What can't go on elsewhere while it runs stays, or starts there if its operator wants that.
func TestDrainRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRescueSite(t, "n1", "n2")
		id, disk := s.launch(1, "n1", cloud.PoolNetwork, nil), s.launch(2, "n1", cloud.PoolNode, nil)
		s.hosts["n2"].Driver.FailStarts(1, fmt.Errorf("%w: the CPU here lacks avx", hyper.ErrInvalid))
		shares := s.launch(3, "n1", cloud.PoolNetwork, nil)
		s.write(func(ctx context.Context, tx store.Tx) error {
			v, _, err := ec2.Volumes.Find(ctx, tx, "vol-3")
			v.MultiAttach = true
			return errors.Join(err, ec2.Volumes.Put(ctx, tx, v))
		})
		s.drain("n1", cloud.DrainLive)
		s.sleep(time.Minute)
		s.expect(id, "n1")
		if got := s.what("n1", shares); !strings.Contains(got, "vol-3 is a Multi-Attach volume") {
			t.Errorf("of one with a volume that others may have it is said that it %s", got)
		}
		if got := s.what("n1", id); !strings.Contains(got, "n2: ") || !strings.Contains(got, "lacks avx") {
			t.Errorf("it is said that it %s", got)
		}
		if got := s.what("n1", disk); !strings.Contains(got, "its disks are on the node") {
			t.Errorf("of one with disks on the node it is said that it %s", got)
		}
		s.drain("n1", cloud.DrainStopped)
		s.sleep(time.Minute)
		if got := s.what("n1", id); !strings.Contains(got, "it is running") {
			t.Errorf("it is said that it %s", got)
		}
		s.drain("n1", cloud.DrainRestart)
		s.settled(id, "n2", 2*time.Minute)
		if i := s.instance(id); i.Boot != 2 {
			t.Errorf("it was started %d times", i.Boot)
		}
		s.expect(disk, "n1")
	})
}

// Unless the operator says otherwise, instances are restarted that can't move while they run, and no others.
func TestDrainAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRescueSite(t, "n1", "n2")
		one, two := s.launch(1, "n1", cloud.PoolNetwork, nil), s.launch(2, "n1", cloud.PoolNetwork, nil)
		s.hosts["n2"].Driver.FailStarts(1, fmt.Errorf("%w: the CPU here lacks avx", hyper.ErrInvalid))
		s.drain("n1", cloud.DrainAll)
		s.settled(one, "n2", 2*time.Minute)
		s.settled(two, "n2", 2*time.Minute)
		if a, b := s.instance(one).Boot, s.instance(two).Boot; a+b != 3 {
			t.Errorf("they were started %d and %d times, and one was refused", a, b)
		}
	})
}

// An instance that a drain has shut down starts again, whatever happens to its node meanwhile.
func TestDrainRestartCompletes(t *testing.T) {
	for name, tt := range map[string]struct {
		event func(*rescueSite)
		on    string
	}{
		"the node is lost": {func(s *rescueSite) { s.lose("n1") }, "n2"},
		"the drain is cancelled": {func(s *rescueSite) {
			s.write(func(ctx context.Context, tx store.Tx) error {
				n, _, err := ec2.Nodes.Find(ctx, tx, "n1")
				n.Drain, n.Cordoned = "", false
				return errors.Join(err, ec2.Nodes.Put(ctx, tx, n))
			})
		}, "n1"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newRescueSite(t, "n1", "n2")
				id := s.launch(1, "n1", cloud.PoolNetwork, nil)
				s.hosts["n1"].Driver.SetDelays(0, 20*time.Second)
				s.drain("n1", cloud.DrainRestart)
				s.until(time.Minute, func() bool { return s.instance(id).State == cloud.Stopping })
				tt.event(s)
				s.until(15*time.Minute, func() bool { return s.instance(id).State == cloud.Running })
				if i := s.instance(id); i.Node != tt.on || i.Boot != 2 || i.Restarts() {
					t.Errorf("it runs on %s in boot %d, with %+v", i.Node, i.Boot, i.Relocation)
				}
			})
		})
	}
}

// A drain shuts down only instances that can start again, and does so in parallel if there is capacity for all.
func TestDrainRestartsOnlyWhatFits(t *testing.T) {
	multiAttach := func(s *rescueSite) { // the first instance restarts, and the second one could live-migrate
		s.write(func(ctx context.Context, tx store.Tx) error {
			v, _, err := ec2.Volumes.Find(ctx, tx, "vol-1")
			v.MultiAttach = true
			return errors.Join(err, ec2.Volumes.Put(ctx, tx, v))
		})
	}
	for name, tt := range map[string]struct {
		how     cloud.Drain
		places  int
		prepare func(*rescueSite)
	}{
		"one place":                      {cloud.DrainRestart, 1, func(*rescueSite) {}},
		"two places":                     {cloud.DrainRestart, 2, func(*rescueSite) {}},
		"one place and a live migration": {cloud.DrainAll, 1, multiAttach},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newRescueSite(t, "n1", "n2")
				one, two := s.launch(1, "n1", cloud.PoolNetwork, nil), s.launch(2, "n1", cloud.PoolNetwork, nil)
				if tt.places == 1 {
					s.launch(3, "n2", cloud.PoolNetwork, nil)
				}
				tt.prepare(s)
				s.hosts["n1"].Driver.SetDelays(0, 10*time.Second)
				s.drain("n1", tt.how)
				s.sleep(7 * time.Second)
				if got := s.instance(two).State; (got == cloud.Stopping) != (tt.places == 2) {
					t.Errorf("while the first instance is %s, the second is %s", s.instance(one).State, got)
				}
				s.settled(one, "n2", time.Minute)
				if tt.places == 2 {
					s.settled(two, "n2", time.Minute)
					return
				}
				s.until(time.Minute, func() bool { return strings.HasPrefix(s.what("n1", two), "stays: ") })
				s.expect(two, "n1")
			})
		})
	}
}

// Whatever fails while an instance moves, it runs once, and goes on with the boot that it had.
func TestDrainInterrupted(t *testing.T) {
	const takes = 10 * time.Second
	down := errors.New("no answer")
	for _, tt := range []struct {
		name string
		fail func(*rescueSite)
		mend func(*rescueSite)
	}{
		{"the node that it leaves", func(s *rescueSite) { s.hosts["n1"].Kill() },
			func(s *rescueSite) { s.hosts["n1"].Boot() }},
		{"the node where it goes on", func(s *rescueSite) { s.hosts["n2"].Kill() },
			func(s *rescueSite) { s.hosts["n2"].Boot() }},
		{"the front end", (*rescueSite).halt, (*rescueSite).start},
		{"the volume server", func(s *rescueSite) { s.cloud.Volumes.SetDown(down) },
			func(s *rescueSite) { s.cloud.Volumes.SetDown(nil) }},
		{"the way to the front end", func(s *rescueSite) { s.hosts["n1"].CutFrontEnd(true); s.hosts["n2"].CutFrontEnd(true) },
			func(s *rescueSite) { s.hosts["n1"].CutFrontEnd(false); s.hosts["n2"].CutFrontEnd(false) }},
		{"the way to the head", func(s *rescueSite) { s.hosts["n1"].CutHead(true) },
			func(s *rescueSite) { s.hosts["n1"].CutHead(false) }},
	} {
		for _, at := range []time.Duration{time.Second, takes - time.Second, takes, takes + 100*time.Millisecond} {
			t.Run(fmt.Sprint(tt.name, " after ", at), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					s := newRescueSite(t, "n1", "n2")
					id := s.launch(1, "n1", cloud.PoolNetwork, nil)
					s.hosts["n1"].Driver.SetDelays(takes, 0)
					s.drain("n1", cloud.DrainLive)
					s.until(time.Minute, func() bool { return s.next(id) != "" })
					s.sleep(at)
					tt.fail(s)
					s.sleep(plan.LeaseTime - time.Second)
					tt.mend(s)
					s.settled(id, "n2", 3*time.Minute)
					if i := s.instance(id); i.Boot != 1 {
						t.Errorf("it was started %d times", i.Boot)
					}
					s.until(time.Minute, func() bool { return !s.has("n1", id) })
					s.sleep(time.Minute)
					s.expect(id, "n2")
				})
			})
		}
	}
}

// One of both nodes is lost for good in the middle.
func TestDrainLost(t *testing.T) {
	for _, lost := range []string{"n1", "n2"} {
		for _, at := range []time.Duration{time.Second, 10 * time.Second, 11 * time.Second} {
			t.Run(fmt.Sprint(lost, " after ", at), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					s := newRescueSite(t, "n1", "n2")
					id := s.launch(1, "n1", cloud.PoolNetwork, nil)
					s.hosts["n1"].Driver.SetDelays(10*time.Second, 0)
					s.drain("n1", cloud.DrainLive)
					s.until(time.Minute, func() bool { return s.next(id) == "n2" })
					s.sleep(at)
					s.lose(lost)
					s.sleep(2 * plan.MoveAfter)
					i := s.instance(id)
					if i.Node == lost && lost == "n1" {
						t.Errorf("it is on %s still", i.Node)
					}
					s.heal(lost)
					s.settled(id, "n2", 15*time.Minute) // it is asked again
					s.until(time.Minute, func() bool { return !s.has("n1", id) })
				})
			})
		}
	}
}

// A migration can finish while the front end does not hear from its source.
func TestMigratedInstanceIsNotImpaired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRescueSite(t, "n1", "n2")
		id := s.launch(1, "n1", cloud.PoolNetwork, nil)
		s.write(func(ctx context.Context, tx store.Tx) error { return rescue.NoteHeard(ctx, tx, "n1", false) })
		if !s.instance(id).Impaired {
			t.Fatal("an instance on a silent node is not impaired")
		}
		s.drain("n1", cloud.DrainLive)
		s.settled(id, "n2", time.Minute)
		if s.instance(id).Impaired {
			t.Error("it is still impaired on its new node")
		}
	})
}

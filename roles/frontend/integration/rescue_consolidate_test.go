package integration

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/hyper"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const consolidateExample = "../../../docs/examples/policies/consolidate.star"

func TestConsolidationExample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSiteWithPolicy(t, consolidateExample, "n1", "n2", "n3")
		local := s.launch(1, "n1", cloud.PoolNode, nil)
		moved, stays := s.launch(2, "n2", cloud.PoolNetwork, nil), s.launch(3, "n3", cloud.PoolNode, nil)
		s.settled(moved, "n1", 2*ec2.ConsolidateEvery)
		s.sleep(ec2.ConsolidateEvery)
		s.expect(local, "n1")
		s.expect(moved, "n1")
		s.expect(stays, "n3")
		if i := s.instance(moved); i.Boot != 1 || i.Relocation != nil || s.has("n2", moved) {
			t.Errorf("it was restarted, or n2 still has it: %+v", i)
		}
		for _, want := range []string{"consolidation from n2 to n1", "(policy consolidate.star)", "by live migration"} {
			if got := s.history(moved); !strings.Contains(got, want) {
				t.Errorf("history lacks %q: %s", want, got)
			}
		}
	})
}

func TestFailedConsolidationLeavesTheGuestRunning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSiteWithPolicy(t, consolidateExample, "n1", "n2")
		s.launch(1, "n1", cloud.PoolNetwork, nil)
		id := s.launch(2, "n2", cloud.PoolNetwork, nil)
		s.hosts["n1"].Driver.FailStarts(1, fmt.Errorf("%w: the CPU here lacks avx", hyper.ErrInvalid))
		s.until(2*ec2.ConsolidateEvery, func() bool { return strings.Contains(s.history(id), "lacks avx") })
		s.sleep(ec2.ConsolidateEvery + time.Second) // a second attempt would succeed
		s.expect(id, "n2")
	})
}

func TestConsolidationYieldsToDrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSiteWithPolicy(t, consolidateExample, "n1", "n2", "n3")
		s.launch(1, "n1", cloud.PoolNode, nil)
		movable, drained := s.launch(2, "n2", cloud.PoolNetwork, nil), s.launch(3, "n3", cloud.PoolNetwork, nil)
		s.hosts["n3"].Driver.SetDelays(0, ec2.ConsolidateEvery+15*time.Second)
		s.drain("n3", cloud.DrainRestart)
		s.sleep(ec2.ConsolidateEvery + 5*time.Second)
		if state, got := s.instance(drained).State, s.history(movable); state != cloud.Stopping ||
			strings.Contains(got, "consolidation") {
			t.Errorf("the drained instance is %s, and the history of the other is: %s", state, got)
		}
	})
}

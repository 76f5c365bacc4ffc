package storage

import (
	"errors"
	"testing"
	"time"

	hypersim "eucad/hyper/sim"
	"eucad/roles/plan"
	"eucad/store/cloud"
	"eucad/store/module/dlm"
)

// Whatever fails, the guest is frozen at most once and then thawed, and its snapshots complete with a truthful tag.
func TestFreezeFaults(t *testing.T) {
	inSite(t, func(s *dlmSite) {
		s.instance(s.volume(), s.volume())
		agent := func(a hypersim.Agent) func() { return func() { s.host.Driver.SetAgent(a) } }
		nothing := func() {}
		for _, tt := range []struct {
			name                   string
			before, during, repair func()
			thawNeedsRepair        bool
			want                   string
		}{
			{"no fault", nothing, nothing, nothing, false, "true"},
			{"no agent", agent(hypersim.AgentAbsent), nothing, agent(hypersim.AgentWorks), false, "false: no guest agent"},
			{"slow agent", agent(hypersim.AgentHangs), nothing, agent(hypersim.AgentWorks), true, "false: the guest agent"},
			{"agent dies", nothing, agent(hypersim.AgentAbsent), agent(hypersim.AgentWorks), true, "false: the guest did not"},
			{"early thaw", nothing, func() { s.host.Driver.Thaw(s.t.Context(), s.host.Driver.Frozen()[0]) }, nothing, false,
				"false: the guest did not"},
			{"volume server dies", nothing, func() { s.Volumes.SetDown(errors.New("down")) },
				func() { s.Volumes.SetDown(nil) }, false, "false: the attempt"},
			{"partition", nothing, func() { s.host.CutFrontEnd(true) }, func() { s.host.CutFrontEnd(false) }, false,
				"false: the instance"},
			{"front end dies", nothing, func() { s.Stop() }, func() { s.Must(s.Start(s.t.Context())) }, false,
				"false: the attempt"},
			{"node dies", nothing, agent(hypersim.AgentAbsent), func() {
				s.Must(s.host.Kill())
				agent(hypersim.AgentWorks)()
				s.host.Boot()
			}, true, "false: "},
		} {
			s.t.Log(tt.name)
			tt.before()
			s.freezes.Store(0)
			s.whileFrozen = tt.during
			had := len(s.snapshots())
			s.create("VOLUME", keepTwo, "")
			time.Sleep(plan.MaxFrozen)
			if frozen := s.host.Driver.Frozen(); len(frozen) > 0 != tt.thawNeedsRepair {
				s.t.Errorf("%s: before the repair, these are frozen: %v", tt.name, frozen)
			}
			tt.repair()
			time.Sleep(20 * time.Second)
			made := s.snapshots()[had:]
			if frozen := s.host.Driver.Frozen(); len(frozen) > 0 || s.freezes.Load() != 1 || len(made) != 2 {
				s.t.Fatalf("%s: %d freezes made %d snapshots, and left %v frozen", tt.name, s.freezes.Load(), len(made), frozen)
			}
			for _, v := range made {
				if s.wantTags(v.ID, dlm.FrozenTag, tt.want); v.State != cloud.SnapshotCompleted {
					s.t.Errorf("%s: %s is %s", tt.name, v.ID, v.State)
				}
			}
		}
	})
}

func TestPoliciesTakeTurnsToFreeze(t *testing.T) {
	inSite(t, func(s *dlmSite) {
		s.instance()
		s.whileFrozen = func() { time.Sleep(time.Second) }
		dlmCall(s.Root, s.request("INSTANCE", keepTwo, "")).OK()
		s.create("INSTANCE", keepTwo, "")
		for _, v := range s.want(0, 0) {
			s.wantTags(v.ID, dlm.FrozenTag, "true")
		}
	})
}

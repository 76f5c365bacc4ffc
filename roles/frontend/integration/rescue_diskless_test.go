package integration

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/roles/frontend/rescue"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// replace reports whether a successor of the node is admitted now.
func (s *rescueSite) replace(name string) bool {
	err := s.cloud.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		return s.cloud.FrontEnd().Rescuer.Replace(ctx, tx, name)
	})
	if err != nil && !errors.Is(err, rescue.ErrLeaseHeld) {
		s.t.Fatal(err)
	}
	return err == nil
}

func TestLiveNodeIsNotReplaced(t *testing.T) {
	for name, fault := range map[string]func(*rescueSite){
		"healthy":                func(*rescueSite) {},
		"cut from the front end": func(s *rescueSite) { s.hosts["n1"].CutFrontEnd(true) },
		"cut from the head":      func(s *rescueSite) { s.hosts["n1"].CutHead(true) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newRescueSite(t, "n1")
				id := s.launch(1, "n1", cloud.PoolNetwork, nil)
				keepTrying := func(when string) {
					for range 25 {
						if s.replace("n1") {
							t.Fatal("a copy replaced the node " + when)
						}
						time.Sleep(3 * time.Second)
					}
				}
				fault(s)
				keepTrying("at first")
				s.restart(time.Minute)
				keepTrying("after a restart of the front end")
				s.cloud.StopHead(zone)
				keepTrying("without a head")
				s.cloud.StartHead(zone)
				keepTrying("after a restart of the head")
				s.heal("n1")
				if s.settled(id, "n1", time.Minute); s.instance(id).Boot != 1 {
					t.Errorf("the attempts restarted the guest: %s", s.history(id))
				}
			})
		})
	}
}

func TestReplacementRecoversInstances(t *testing.T) {
	for _, tt := range []struct {
		name, nodes, pool string
		set               func(*cloud.Instance)
		want              cloud.InstanceState
		on                string
	}{
		{"fails over", "n1 n2", cloud.PoolNetwork, nil, cloud.Running, "n2"},
		{"no other node", "n1", cloud.PoolNetwork, nil, cloud.Running, "n1"},
		{"no auto-recovery", "n1 n2", cloud.PoolNetwork, func(i *cloud.Instance) { i.NoAutoRecovery = true },
			cloud.Running, "n1"},
		{"local disk", "n1", cloud.PoolNode, nil, cloud.Stopped, ""},
		{"instance store root", "n1", cloud.PoolNode, func(i *cloud.Instance) { i.InstanceStore = true },
			cloud.Terminated, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newRescueSite(t, strings.Fields(tt.nodes)...)
				id, h := s.launch(1, "n1", tt.pool, tt.set), s.hosts["n1"]
				if err := errors.Join(h.Kill(), h.Driver.Remove(t.Context(), id)); err != nil {
					t.Fatal(err)
				}
				s.until(2*time.Minute, func() bool { return s.replace("n1") })
				h.Boot()
				s.until(time.Minute, func() bool { return s.instance(id).State == tt.want })
				if s.expect(id, tt.on); tt.want != cloud.Running {
					if why := s.instance(id).Reason; !strings.Contains(why.Message, "instance store was lost") {
						t.Errorf("the state reason is %+v", why)
					}
					return
				}
				s.read(func(ctx context.Context, rx store.Rx) error {
					v, _, err := ec2.Volumes.Find(ctx, rx, "vol-1")
					if v.Holder != tt.on || s.cloud.Volumes.Lend(ctx, v.ID, "n1", 1, "", "") == nil {
						t.Errorf("the predecessor's lease still works; the volume is %+v", v)
					}
					return err
				})
			})
		})
	}
}

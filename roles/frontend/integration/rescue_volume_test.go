package integration

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// volume returns the volume id, and whether there is one.
func (s *rescueSite) volume(id string) (v cloud.Volume, ok bool) {
	s.t.Helper()
	s.read(func(ctx context.Context, rx store.Rx) (err error) {
		v, ok, err = ec2.Volumes.Find(ctx, rx, id)
		return err
	})
	return v, ok
}

// A volume is there until its node has deleted its data: though the node is
// away when that is asked for, and the front end is started anew before it comes
// back, or until the node is no more.
func TestVolumeIsDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRescueSite(t, "n1", "n2", "n3")
		end := func(id string) {
			s.t.Helper()
			v, _ := s.volume(id)
			s.write(func(ctx context.Context, tx store.Tx) error { return ec2.EndVolume(ctx, tx, v) })
		}
		for id, node := range map[string]string{"vol-1": "n1", "vol-2": "n2", "vol-3": "n3", "vol-4": "gone", "vol-5": ""} {
			s.write(func(ctx context.Context, tx store.Tx) error {
				return ec2.Volumes.Put(ctx, tx,
					cloud.Volume{ID: id, AccountID: "a", Node: node, State: cloud.VolumeAvailable, SizeGiB: 1})
			})
		}
		gone := func(id string) bool { _, ok := s.volume(id); return !ok }

		end("vol-4")
		end("vol-5")
		if !gone("vol-4") || !gone("vol-5") {
			t.Error("a volume of which there is nothing anywhere was not deleted at once")
		}
		end("vol-1")
		s.until(time.Minute, func() bool { return gone("vol-1") })

		s.lose("n2", "n3")
		end("vol-2")
		end("vol-3")
		s.restart(time.Minute)
		s.sleep(time.Minute)
		if v, ok := s.volume("vol-2"); !ok || v.State != cloud.VolumeDeleting {
			t.Errorf("its node is away: %+v", v)
		}
		s.heal("n2")
		s.until(time.Minute, func() bool { return gone("vol-2") })
		s.write(func(ctx context.Context, tx store.Tx) error {
			return ec2.Nodes.Delete(ctx, tx, cloud.Node{Name: "n3"})
		})
		if !gone("vol-3") {
			t.Error("its node is no more, and it is still there")
		}
	})
}

// Two instances have one volume, and the node of one is lost: it starts elsewhere with the volume,
// and the other one goes on with it all the while.
func TestLostNodeSharesVolume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRescueSite(t, "n1", "n2", "n3")
		s.write(func(ctx context.Context, tx store.Tx) error {
			return ec2.Volumes.Put(ctx, tx, cloud.Volume{ID: "vol-s", AccountID: "a", Zone: zone, Pool: cloud.PoolNetwork,
				State: cloud.VolumeAvailable, SizeGiB: 4, Type: "io2", MultiAttach: true})
		})
		one, two := s.launch(1, "n1", cloud.PoolNetwork, nil), s.launch(2, "n2", cloud.PoolNetwork, nil)
		for _, id := range []string{one, two} {
			s.change(id, cloud.Stopping) // simulated machines open volumes when they start
			s.until(time.Minute, func() bool { return s.instance(id).State == cloud.Stopped })
			s.write(func(ctx context.Context, tx store.Tx) error {
				i, _, err := ec2.Instances.Find(ctx, tx, id)
				if err != nil {
					return err
				}
				v, _, err := ec2.Volumes.Find(ctx, tx, "vol-s")
				if err != nil {
					return err
				}
				if err := ec2.AttachVolume(ctx, tx, &i, &v, "/dev/sdf", 2); err != nil {
					return err
				}
				i.Boot++
				return errors.Join(i.Move(cloud.Pending, tx.Now()), ec2.Instances.Put(ctx, tx, i))
			})
			s.until(time.Minute, func() bool { return s.instance(id).State == cloud.Running })
		}
		s.lose("n1")
		s.until(3*time.Minute, func() bool { return s.instance(one).Node != "n1" && s.instance(one).State == cloud.Running })
		s.expect(two, "n2")
		if i := s.instance(two); i.Boot != 2 {
			t.Errorf("the instance on the other node was started again: boot %d", i.Boot)
		}
		v, _ := s.volume("vol-s")
		holders := map[string]string{}
		for _, a := range v.Attachments() {
			holders[a.InstanceID] = a.Holder
		}
		if on := s.instance(one).Node; holders[one] != on || holders[two] != "n2" {
			t.Errorf("the volume is lent to %v; the instances are on %s and n2", holders, on)
		}
		if got := s.cloud.Volumes.Clashes(); len(got) > 0 {
			t.Errorf("hosts came for what others had: %v", got)
		}
	})
}

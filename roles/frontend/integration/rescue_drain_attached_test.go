package integration

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

func TestDrainWithHotAttachedVolume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRescueSite(t, "n1", "n2")
		i := s.instance(s.launch(1, "n1", cloud.PoolNetwork, nil))
		v := cloud.Volume{ID: "vol-2", AccountID: "a", State: cloud.VolumeAvailable, SizeGiB: 1, Zone: zone,
			Pool: cloud.PoolNetwork}
		s.write(func(ctx context.Context, tx store.Tx) error {
			return ec2.AttachVolume(ctx, tx, &i, &v, "/dev/sdf", cloud.MaxVolumes)
		})
		s.sleep(10 * time.Second)
		s.drain("n1", cloud.DrainLive)
		s.settled(i.ID, "n2", time.Minute)
		if v, _ = s.volume(v.ID); v.Holder != "n2" || s.instance(i.ID).Boot != 1 {
			t.Errorf("the volume is on %q after %s", v.Holder, s.history(i.ID))
		}
	})
}

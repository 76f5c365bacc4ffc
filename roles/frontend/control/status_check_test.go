package control

import (
	"errors"
	"testing"

	"eucad/hyper"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

func TestStatusCheckFollowsReports(t *testing.T) {
	c := newControl(t)
	for _, tt := range []struct {
		name    string
		boot    uint64
		check   plan.Check
		stalled bool
		want    bool // it is among the impaired
	}{
		{"started", 1, "", false, false},
		{"of an earlier boot", 0, plan.CheckFailed, false, false},
		{"while its volume is stalled", 1, plan.CheckFailed, true, false},
		{"failed", 1, plan.CheckFailed, false, true},
		{"its node has restarted", 1, "", false, true},
		{"passed", 1, plan.CheckPassed, false, false},
	} {
		err := c.db.Write(t.Context(), func(tx store.Tx) error {
			i, _, err := ec2.Instances.Find(t.Context(), tx, instance)
			v := cloud.Volume{ID: "vol-1", AccountID: "a", Pool: cloud.PoolNetwork, State: cloud.VolumeInUse}
			if i.Volumes = []cloud.Mapping{{VolumeID: v.ID}}; tt.stalled {
				v.Stalled = tx.Now()
			}
			return errors.Join(err, ec2.Volumes.Put(t.Context(), tx, v), ec2.Instances.Put(t.Context(), tx, i))
		})
		if err != nil {
			t.Fatal(err)
		}
		report(t, c, plan.Status{State: hyper.Running, Boot: tt.boot, Check: tt.check})
		var impaired []cloud.Instance
		err = c.db.Read(t.Context(), func(rx store.Rx) (err error) {
			impaired, err = ec2.InstancesImpaired(t.Context(), rx, "a", 1)
			return err
		})
		if got := len(impaired) > 0; err != nil || got != tt.want {
			t.Errorf("%s: impaired = %t, %v; want %t", tt.name, got, err, tt.want)
		}
	}
}

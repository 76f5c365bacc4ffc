package control

import (
	"errors"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"eucad/hyper"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

func TestStepVolume(t *testing.T) {
	const long = usualTime + time.Second
	for _, tt := range []struct {
		name   string
		state  cloud.VolumeState
		late   string
		seen   *plan.Status
		waited time.Duration
		want   string // its Late
		ends   bool
	}{
		{name: "kept", state: cloud.VolumeAvailable, seen: &plan.Status{Ended: true}, waited: long},
		{name: "ended", state: cloud.VolumeDeleting, seen: &plan.Status{Ended: true}, ends: true},
		{name: "not yet", state: cloud.VolumeDeleting, waited: usualTime},
		{name: "a fault so soon", state: cloud.VolumeDeleting, seen: &plan.Status{Err: "busy"}, waited: time.Second},
		{name: "silence", state: cloud.VolumeDeleting, waited: long, want: "its node n1 has not yet reported it as deleted"},
		{name: "a fault", state: cloud.VolumeDeleting, late: "silence", seen: &plan.Status{Err: "busy"}, waited: long,
			want: "its node reports: busy"},
		{name: "nothing new", state: cloud.VolumeDeleting, late: "its node reports: busy", waited: long,
			want: "its node reports: busy"},
	} {
		v := cloud.Volume{ID: "vol-1", Node: "n1", State: tt.state, Late: tt.late}
		got := stepVolume(v, tt.seen, tt.waited, time.Time{})
		if got.Late != tt.want || (got.State == cloud.VolumeDeleted) != tt.ends {
			t.Errorf("%s: %s, late %q; want %q, ended %t", tt.name, got.State, got.Late, tt.want, tt.ends)
		}
	}
}

// A volume whose node does not delete it says so, and so does its account.
func TestVolumeIsLate(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		db, err := storetest.Open(t, filepath.Join(dir, "db"))
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		c := New(db, Options{})
		var a cloud.Account
		err = db.Write(ctx, func(tx store.Tx) (err error) {
			if a, err = tx.AddAccount(ctx, "alice"); err != nil {
				return err
			}
			v := cloud.Volume{ID: "vol-1", AccountID: a.ID, State: cloud.VolumeAvailable, Node: "n1"}
			return errors.Join(tx.CloseAccount(ctx, &a),
				ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "n1", CPUs: 8, Lost: true}), ec2.Volumes.Put(ctx, tx, v))
		})
		if err != nil {
			t.Fatal(err)
		}
		const lost = "its node n1 is unreachable"
		for _, want := range []string{"", lost, lost} {
			for range 3 {
				if err := c.once(ctx); err != nil {
					t.Fatal(err)
				}
			}
			err := db.Read(ctx, func(rx store.Rx) error {
				v, _, err := ec2.Volumes.Find(ctx, rx, "vol-1")
				if v.State != cloud.VolumeDeleting || v.Late != want {
					t.Errorf("volume is %s, and waits for %q, want %q", v.State, v.Late, want)
				}
				now, _, err2 := store.Accounts.Find(ctx, rx, a.ID)
				if want != "" && now.Late != "vol-1 is deleting: "+want {
					t.Errorf("account waits for %q", now.Late)
				}
				return errors.Join(err, err2)
			})
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(usualTime + time.Second)
		}
		if err := c.ReportFrom(ctx, "n1", []plan.Status{{ID: "vol-1", Ended: true}}); err != nil {
			t.Fatal(err)
		}
		db.Read(ctx, func(rx store.Rx) error {
			if _, ok, err := ec2.Volumes.Find(ctx, rx, "vol-1"); ok || err != nil {
				t.Errorf("it is still there, %v", err)
			}
			return nil
		})
	})
}

func TestLostGuestAndVolumeFailTheStatusCheck(t *testing.T) {
	c, ctx := newControl(t), t.Context()
	report(t, c, plan.Status{State: hyper.Running, Boot: 1})
	absent, missing := plan.Status{State: hyper.Absent, Err: "no volume"}, cloud.Volume{Missing: time.Now()}
	for _, step := range []struct {
		name   string
		seen   plan.Status
		volume cloud.Volume
		fails  bool
	}{
		{"the volume exists", absent, cloud.Volume{}, false},
		{"it will be recreated", absent, cloud.Volume{Missing: time.Now(), RestoreFrom: "snap-1"}, false},
		{"the node knows the guest", plan.Status{State: hyper.Stopped, Boot: 1, Err: absent.Err}, missing, false},
		{"both are gone", absent, missing, true},
		{"the node has reconnected", plan.Status{State: hyper.Absent}, missing, true},
		{"the guest runs", plan.Status{State: hyper.Running, Boot: 1}, missing, false},
	} {
		v := step.volume
		v.ID, v.AccountID, v.InstanceID, v.State = "vol-1", "a", instance, cloud.VolumeInUse
		if err := c.db.Write(ctx, func(tx store.Tx) error { return ec2.Volumes.Put(ctx, tx, v) }); err != nil {
			t.Fatal(err)
		}
		report(t, c, step.seen)
		var i cloud.Instance
		err := c.db.Read(ctx, func(rx store.Rx) (err error) {
			i, _, err = ec2.Instances.Find(ctx, rx, instance)
			return err
		})
		if err != nil || i.Unresponsive() != step.fails {
			t.Errorf("%s: Unresponsive() = %t, %v", step.name, i.Unresponsive(), err)
		}
	}
}

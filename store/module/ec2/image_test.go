package ec2

import (
	"errors"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
)

func TestAddImage(t *testing.T) {
	db, ctx := open(t), t.Context()
	boom := errors.New("undone")
	kernel := cloud.Image{ID: "aki-0123456789abcdef0", AccountID: "a", Name: "kernel", Type: "kernel", State: "available"}
	others := cloud.Image{ID: "aki-0123456789abcdef1", AccountID: "b", Name: "theirs", Type: "kernel", State: "available"}
	mapped := []cloud.ImageMapping{{Device: "/dev/sda1", SnapshotID: "snap-1"}}
	for _, tt := range []struct {
		name  string
		m     cloud.Image
		fault string
		snaps int    // that are made for it
		limit string // of its owner
	}{
		{name: "content alone", m: cloud.Image{Name: "web", Type: "machine", RootDevice: "/dev/sda1", Hash: "c0de",
			SizeBytes: 3<<30 + 1, KernelID: kernel.ID}, snaps: 1},
		{name: "of snapshots", m: cloud.Image{Name: "web", Type: "machine", Mappings: mapped}},
		{name: "a ramdisk", m: cloud.Image{Name: "web", Type: "ramdisk", Hash: "c0de"}},
		{name: "the name of another's", m: cloud.Image{Name: "theirs", Type: "kernel"}},
		{name: "the name of its owner's", m: cloud.Image{Name: "kernel", Type: "kernel"},
			fault: "InvalidAMIName.Duplicate"},
		{name: "no name", m: cloud.Image{Name: "<>", Type: "kernel"}, fault: "InvalidAMIName.Malformed"},
		{name: "its ramdisk is a kernel", m: cloud.Image{Name: "web", Type: "machine", RamdiskID: kernel.ID},
			fault: "InvalidAMIID.Unavailable"},
		{name: "its kernel is another's", m: cloud.Image{Name: "web", Type: "machine", KernelID: others.ID},
			fault: "InvalidAMIID.NotFound"},
		{name: "one too many", m: cloud.Image{Name: "web", Type: "ramdisk"}, limit: "images=1",
			fault: "ResourceLimitExceeded"},
		{name: "one too many for all", m: cloud.Image{Name: "web", Type: "ramdisk", Public: true}, limit: "public-images=0",
			fault: "ResourceLimitExceeded"},
		{name: "one snapshot too many", m: cloud.Image{Name: "web", Type: "machine", Hash: "c0de"}, limit: "snapshots=0",
			fault: "SnapshotLimitExceeded"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			err := db.Write(ctx, func(tx store.Tx) error {
				a := cloud.Account{ID: "a"}
				if tt.limit != "" {
					if err := errors.Join(a.Limits.Change(tt.limit), store.Accounts.Put(ctx, tx, a)); err != nil {
						return err
					}
				}
				for _, m := range []cloud.Image{kernel, others} {
					if err := Images.Put(ctx, tx, m); err != nil {
						return err
					}
				}
				m := tt.m
				m.AccountID, m.State = "a", "available"
				if err := AddImage(ctx, tx, &m); cloud.FaultCode(err) != tt.fault || (err == nil) != (tt.fault == "") {
					t.Errorf("AddImage = %v, want %q", err, tt.fault)
				} else if err != nil {
					return nil
				}
				got, err := Images.Get(ctx, tx, "a", m.ID)
				if err != nil || cloud.CheckID(cloud.ImagePrefix(m.Type), got.ID) != nil || got.Source != "a/"+m.Name ||
					!got.Created.Equal(tx.Now()) || len(got.Mappings) != max(tt.snaps, len(tt.m.Mappings)) {
					t.Errorf("image = %+v, %v", got, err)
				}
				snaps, err := Snapshots.List(ctx, tx, "a")
				if len(snaps) != tt.snaps || err != nil {
					t.Errorf("snapshots = %+v, %v", snaps, err)
				}
				if tt.snaps > 0 && (snaps[0].Hash != "c0de" || snaps[0].SizeGiB != 4 || got.Mappings[0].SnapshotID != snaps[0].ID) {
					t.Errorf("snapshot = %+v of %+v", snaps[0], got)
				}
				return boom
			})
			if err != nil && !errors.Is(err, boom) {
				t.Error(err)
			}
		})
	}
}

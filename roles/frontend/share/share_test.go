package share

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"eucad/store/block"
	"eucad/store/cloud"
)

var safetyNet, retained = &cloud.Recycled{}, &cloud.Recycled{RuleUntil: time.Unix(1, 0)}

func TestVolumeOwners(t *testing.T) {
	got := volumeOwners([]cloud.Volume{
		{ID: "unlimited", AccountID: "admin", Type: "gp3", Hash: "shared"},
		{ID: "root", AccountID: "bob", Type: "gp3", Hash: "shared"},
		{ID: "retained", AccountID: "bob", Type: "gp3", SnapshotID: "private", Recycled: retained},
		{ID: "granted", AccountID: "carol", Type: "gp3"},
		{ID: "in the safety net", AccountID: "bob", Type: "gp3", Recycled: safetyNet},
		{ID: "deleted", AccountID: "bob", Type: "gp3", State: cloud.VolumeDeleting},
	}, map[string]cloud.Limits{"admin": {Unlimited: true}, "bob": {Set: map[string]int64{"gp3-gib": 100}},
		"carol": {Set: map[string]int64{cloud.QuotaDiskShare: cloud.NoLimit}}})
	if want := map[string]string{"root": "bob", "retained": "bob", "private": "bob"}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// Accounts that fill a disk together leave its last part to those that hold little.
func TestRestriction(t *testing.T) {
	owners, held := map[string]string{"vol-a": "a", "vol-b": "b", "vol-c": "c", "vol-small": "small"},
		holdings{"a": 320, "b": 320, "c": 310, "small": 10}
	directory := &block.Usage{FileSystem: "disk"}
	ceph := &block.Usage{Bytes: map[string]int64{"vol-a": 320, "vol-b": 320, "vol-small": 10}}
	for _, tt := range []struct {
		name  string
		usage *block.Usage
		used  int64
		want  block.Restriction
	}{
		{"a directory, ahead of time", directory, 900,
			block.Restriction{IDs: map[string]bool{"vol-a": true, "vol-b": true, "vol-c": true}, Leave: 50, For: lease}},
		{"a directory that is all but full", directory, 995, block.Restriction{
			IDs: map[string]bool{"vol-a": true, "vol-b": true, "vol-c": true, "vol-small": true}, Leave: 50, For: lease}},
		{"Ceph with space", ceph, 900, block.Restriction{}},
		{"Ceph, nearly full", ceph, 960, block.Restriction{IDs: map[string]bool{"vol-a": true, "vol-b": true}, For: lease}},
	} {
		s := space{tt.used, 1000}
		got := s.restriction(tt.usage, owners, func(a string) bool { return s.overShare(cloud.Limits{}, held[a]) })
		if !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestContentsByAccount(t *testing.T) {
	got := contentsByAccount([]cloud.Snapshot{
		{ID: "shared", AccountID: "alice"},
		{ID: "imported", AccountID: "bob", Hash: "image"},
		{ID: "retained", AccountID: "bob", Recycled: retained},
		{ID: "in the safety net", AccountID: "bob", Recycled: safetyNet},
		{ID: "backup", AccountID: "bob", Group: "backup-1"},
	}, []cloud.Image{{AccountID: "bob", Hash: "image"}, {AccountID: "bob", Hash: "old", Recycled: safetyNet}},
		[]cloud.Volume{{AccountID: "bob", SnapshotID: "shared"}, {AccountID: "bob", SnapshotID: "deleted"}})
	want := map[string][]string{"alice": {"shared"}, "bob": {"deleted", "image", "retained"}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestSplitContents(t *testing.T) {
	kept, binned := splitContents([]cloud.Snapshot{
		{ID: "live"},
		{ID: "older", Recycled: &cloud.Recycled{Entered: time.Unix(1, 0)}},
		{ID: "newer", Recycled: &cloud.Recycled{Entered: time.Unix(2, 0)}},
		{ID: "retained", Recycled: retained},
		{ID: "imported", Hash: "image", Recycled: safetyNet},
		{ID: "used", Recycled: safetyNet},
	}, []cloud.Volume{{SnapshotID: "used"}})
	slices.Sort(kept)
	if got, want := fmt.Sprint(kept, binned), "[image live retained used] [newer older]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

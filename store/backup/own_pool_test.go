package backup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"eucad/store"
	"eucad/store/base/marker"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

type noSnapshots struct{}

func (noSnapshots) Snapshot(context.Context, func(done, total int64)) (Snapshots, error) {
	return Snapshots{}, nil
}

func (noSnapshots) Release(context.Context) {}

// As on a host with all roles, the zone has no head of its own.
func TestOwnPoolReturnsOnlyWithTheCloud(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write(poolMarkerFile, "pool\n")
	s.change(func(tx store.Tx) error {
		return errors.Join(tx.PutSetting(t.Context(), "storage/volumes/az1", "pool"),
			ec2.Volumes.Put(t.Context(), tx, cloud.Volume{ID: "vol-1", AccountID: "a", Zone: "az1", SizeGiB: 1, Type: "gp3",
				State: cloud.VolumeAvailable, Pool: cloud.PoolNetwork}))
	})
	full, err := MakeFull(t.Context(), s.dir, Options{To: s.to, Volumes: noSnapshots{}}, nil, day)
	must(t, err)
	skipped := s.full()
	for _, tt := range []struct{ name, backup, file, want string }{
		{"empty directory", full.Path, "", "pool"},
		{"backup without volumes", skipped.Path, "", ""},
		{"other volumes", full.Path, "volumes/vol-2/data", ""},
		{"in place", full.Path, StoreFile + store.KeySuffix, ""},
	} {
		other := s.empty()
		if tt.file != "" {
			text, _ := os.ReadFile(filepath.Join(s.dir, tt.file)) // only the key exists there
			other.write(tt.file, string(text))
		}
		other.restore(tt.backup, s.keyFile())
		if got, err := marker.Read(filepath.Join(other.dir, volumesDir)); err != nil || got != tt.want {
			t.Errorf("%s: the pool's ID is %q, %v; want %q", tt.name, got, err, tt.want)
		}
	}
}

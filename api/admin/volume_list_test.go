package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

func TestVolumesInPools(t *testing.T) {
	ctx := t.Context()
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	volume := func(id, zone, pool string, move *cloud.VolumeMove) cloud.Volume {
		return cloud.Volume{ID: id, AccountID: "a", State: cloud.VolumeAvailable, Type: "gp3", Zone: zone,
			Pool: cloud.PoolNetwork, PoolID: pool, Move: move}
	}
	move := &cloud.VolumeMove{To: "h", Started: true, Copied: 1, Total: 4}
	err = db.Write(ctx, func(tx store.Tx) error {
		return errors.Join(
			ec2.PoolSets.Put(ctx, tx, ec2.PoolSet{Zone: "two", Default: "s",
				Pools: []ec2.StoragePool{{ID: "s", Location: "/ssd"}, {ID: "h", Location: "/hdd"}}}),
			ec2.Volumes.Put(ctx, tx, volume("vol-1", "one", "", nil)),
			ec2.Volumes.Put(ctx, tx, volume("vol-2", "two", "h", nil)),
			ec2.Volumes.Put(ctx, tx, volume("vol-3", "two", "s", move)))
	})
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{DB: db, Clusters: func() []string { return []string{"one", "two"} }}
	s.Pools.List = func(context.Context, string) (ec2.PoolSet, map[string]int, error) {
		return ec2.PoolSet{Pools: []ec2.StoragePool{{Location: "/only"}}}, nil, nil
	}
	for pool, want := range map[string]string{"": "vol-1 default, vol-2 /hdd, vol-3 /ssd", "/hdd/": "vol-2 /hdd",
		"/only": "vol-1 /only", "default": "vol-1 default", "/typo": cloud.NoSuchEntity} {
		list, err := s.listVolumes(httptest.NewRequest("GET", "/volumes?pool="+pool, nil))
		var got []string
		for _, v := range list {
			got = append(got, v.ID+" "+v.Pool)
		}
		if strings.Join(got, ", ")+cloud.FaultCode(err) != want {
			t.Errorf("pool %q: %q, %v, want %s", pool, got, err, want)
		}
	}
	tasks, err := s.listTasks(httptest.NewRequest("GET", "/tasks", nil))
	if got, want := fmt.Sprint(tasks), "[{vol-3 a move to the pool /hdd 25}]"; got != want || err != nil {
		t.Errorf("tasks = %s, %v, want %s", got, err, want)
	}
}

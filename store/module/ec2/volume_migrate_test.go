package ec2

import (
	"errors"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
)

// A copy becomes the volume only if nothing can have written to the node's file since the migration began.
func TestCommitMigration(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name      string
		meanwhile func(*cloud.Instance, *cloud.Volume)
		want      string // the pool
	}{
		{"idle", func(*cloud.Instance, *cloud.Volume) {}, cloud.PoolNetwork},
		{"starting", func(i *cloud.Instance, _ *cloud.Volume) { i.State = cloud.Pending }, cloud.PoolNode},
		{"started and stopped again", func(i *cloud.Instance, _ *cloud.Volume) { i.Boot++ }, cloud.PoolNode},
		{"kept by a termination", func(_ *cloud.Instance, v *cloud.Volume) { v.Free() }, cloud.PoolNode},
		{"leased to a later attempt", func(_ *cloud.Instance, v *cloud.Volume) { v.Lend(v.Node) }, cloud.PoolNode},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			db, ctx := open(t), t.Context()
			i := cloud.Instance{ID: "i-1", AccountID: "a", Node: "n1", State: cloud.Stopped, Boot: 1}
			err := db.Write(ctx, func(tx store.Tx) error {
				if err := addStarted(ctx, tx, i, cloud.PoolNode, ""); err != nil {
					return err
				}
				m, err := BeginMigration(ctx, tx, "vol-1", 0)
				if err != nil {
					return err
				}
				v := m.Volume
				tt.meanwhile(&i, &v)
				if err := errors.Join(Instances.Put(ctx, tx, i), Volumes.Put(ctx, tx, v)); err != nil {
					return err
				}
				refusal := CommitMigration(ctx, tx, m, 0)
				v, _, err = Volumes.Find(ctx, tx, v.ID)
				if v.Pool != tt.want || (refusal == nil) != (tt.want == cloud.PoolNetwork) {
					t.Errorf("the pool is %s after %v, want %s", v.Pool, refusal, tt.want)
				}
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
		})
	}
}

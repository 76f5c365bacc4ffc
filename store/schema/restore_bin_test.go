package schema

import (
	"context"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/ec2"
)

// overdue is an entry whose time is up.
var overdue = &cloud.Recycled{Entered: time.Unix(1, 0), Until: time.Unix(2, 0)}

func binVolume(id string, r *cloud.Recycled) cloud.Volume {
	return cloud.Volume{ID: id, AccountID: "a", State: cloud.VolumeAvailable, Pool: cloud.PoolNetwork, Recycled: r}
}

func TestEntriesOfALostStoreNeverExpire(t *testing.T) {
	s, id := siteOfAlice(t), cloud.NewID("vol")
	put(s, ec2.Volumes, binVolume(id, overdue))
	s.rewind(s.backUp(), ruin)
	put(s, store.Accounts, cloud.Account{ID: "a", Name: "alice"}) // no longer held
	s.write(deletion.Disable)
	s.write(func(ctx context.Context, tx store.Tx) error { return ec2.ExpireBinEntry(ctx, tx, id) })
	s.write(func(ctx context.Context, tx store.Tx) error { _, err := ec2.EvictBinEntry(ctx, tx, id, ""); return err })
	s.want(`SELECT body ->> 'State' FROM volume`, "available")
	s.write(func(ctx context.Context, tx store.Tx) error { return ec2.PurgeBinEntry(ctx, tx, id) })
	s.want(`SELECT body ->> 'State' FROM volume`, "deleting")
}

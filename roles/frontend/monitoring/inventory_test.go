package monitoring

import (
	"errors"
	"path/filepath"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

func TestInventoryReadsOnlyChangedInstances(t *testing.T) {
	t.Parallel()
	const same, stopped, tagged, launched = "i-0000000a", "i-0000000b", "i-0000000c", "i-0000000d"
	ctx := t.Context()
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	put := func(tx store.Tx, id string, state cloud.InstanceState) error {
		return ec2.Instances.Put(ctx, tx, cloud.Instance{ID: id, AccountID: "a", State: state})
	}
	var v inventory
	after := func(change func(store.Tx) error) map[string]*instance {
		t.Helper()
		if err := errors.Join(db.Write(ctx, change), v.update(ctx, db)); err != nil {
			t.Fatal(err)
		}
		byID := map[string]*instance{}
		for _, i := range v.instances {
			byID[i.id] = i
		}
		return byID
	}
	before := after(func(tx store.Tx) error {
		return errors.Join(put(tx, same, cloud.Running), put(tx, stopped, cloud.Running), put(tx, tagged, cloud.Running))
	})
	now := after(func(tx store.Tx) error {
		return errors.Join(put(tx, stopped, cloud.Stopped), put(tx, launched, cloud.Running),
			tx.PutTag(ctx, "a", cloud.Tag{ResourceID: tagged, Key: groupTag, Value: "web"}))
	})
	if len(v.instances) != 3 || now[launched] == nil || now[tagged] == nil || len(now[tagged].dimensions) != 2 {
		t.Errorf("the inventory is %v", now)
	}
	if now[same] == nil || now[same] != before[same] {
		t.Error("an unchanged instance was read again")
	}
}

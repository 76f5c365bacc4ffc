package backup

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/backup/item"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/rds"
	"eucad/store/object"
	"eucad/store/schema"
)

// A Listed is something in a backup that can be restored alone.
type Listed struct {
	Account   string    `json:"account"` // its owner's name; "" for the cloud
	AccountID string    `json:"account_id,omitempty"`
	Kind      string    `json:"kind"` // the option of eucad restore, with spaces
	ID        string    `json:"id"`
	Name      string    `json:"name,omitempty"`
	Instance  string    `json:"instance,omitempty"` // of a volume
	Device    string    `json:"device,omitempty"`
	Data      time.Time `json:"data,omitzero"` // of the newest snapshot of a volume, or of an instance's root
}

// Contents lists a backup by owner.
func Contents(ctx context.Context, dir, at, keyFile string) (all []Listed, full bool, _ error) {
	key, err := findKey(dir, cmp.Or(keyFile, keyFileFor(ctx, dir, at)))
	if err != nil {
		return nil, false, err
	}
	r, err := Open(ctx, at)
	if err != nil {
		return nil, false, err
	}
	defer r.Close()
	work, err := os.MkdirTemp(scratchIn(dir), readying+"show-")
	if err != nil {
		return nil, false, err
	}
	defer os.RemoveAll(work)
	tmp := filepath.Join(work, "backup")
	l, err := extract(r, key, tmp, records)
	if err == nil {
		err = sound(ctx, records(tmp).Store)
	}
	if err != nil {
		return nil, false, explainFullRestore(err, tmp)
	}
	err = store.Inspect(ctx, records(tmp).Store, func(rx store.Rx) error {
		rows, err1 := listRows(ctx, rx)
		buckets, err2 := listBuckets(ctx, tmp)
		accounts, err3 := store.Accounts.All(ctx, rx)
		names := map[string]string{}
		for _, a := range accounts {
			names[a.ID] = strings.TrimSuffix(a.Name, cloud.CompanionName(""))
		}
		for _, e := range append(rows, buckets...) {
			e.Account = cmp.Or(names[e.AccountID], e.AccountID)
			all = append(all, e)
		}
		return errors.Join(err1, err2, err3)
	})
	slices.SortStableFunc(all, func(a, b Listed) int {
		return cmp.Or(cmp.Compare(a.Account, b.Account), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Instance, b.Instance))
	})
	return all, l.manifest != nil, err
}

func listRows(ctx context.Context, rx store.Rx) (all []Listed, _ error) {
	newest, err := item.NewestSnapshots(ctx, rx)
	for _, kind := range append(schema.Items(), store.Item{Noun: "volume", Table: ec2.Volumes}) {
		rows, listErr := rx.ListNamed(ctx, kind.Table)
		for _, row := range rows {
			e, shown := Listed{AccountID: row.Account, Kind: kind.Noun, ID: row.ID, Name: row.Name}, true
			switch kind.Table { // sound has read all rows
			case ec2.Volumes:
				v, _, _ := ec2.Volumes.Find(ctx, rx, e.ID)
				e.Instance, e.Device, e.Data = v.InstanceID, v.Device, newest[v.ID].Created
				shown = v.Type != cloud.InstanceStore && (!v.Hidden() || v.Recycled != nil)
			case ec2.Instances:
				i, _, _ := ec2.Instances.Find(ctx, rx, e.ID)
				if shown = !i.Ending() && i.Service == nil; len(i.Volumes) > 0 {
					e.Data = newest[i.Volumes[0].VolumeID].Created
				}
			case store.Accounts:
				a, _, _ := store.Accounts.Find(ctx, rx, e.ID)
				shown = a.Tenant == ""
			case rds.Snapshots:
				s, _, _ := rds.Snapshots.Find(ctx, rx, e.ID)
				shown = s.IsManual() && s.Usable()
			case ec2.Snapshots:
				s, _, _ := ec2.Snapshots.Find(ctx, rx, e.ID)
				shown = s.State == cloud.SnapshotCompleted && !ec2.IsBackupSnapshot(&s) && s.Service == ""
			}
			if shown {
				all = append(all, e)
			}
		}
		err = cmp.Or(err, listErr)
	}
	return all, err
}

func listBuckets(ctx context.Context, tmp string) (all []Listed, _ error) {
	index, err := openIndex(tmp)
	if index == nil {
		return nil, err
	}
	if err := errors.Join(index.PrepareRestore(true), index.Close()); err != nil { // it migrates the index
		return nil, err
	}
	objects, err := object.Inspect(ctx, filepath.Join(tmp, objectsDir), nil)
	if err != nil {
		return nil, err
	}
	defer objects.Close()
	for _, b := range objects.Buckets("") {
		all = append(all, Listed{AccountID: b.Owner, Kind: "bucket", ID: b.Name})
	}
	return all, nil
}

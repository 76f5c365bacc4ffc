package ec2

import (
	"context"
	"errors"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
)

// RecreateAccount adds an account that a restore has lost, under its former ID, with a new access key and default
// VPC. If its name is unknown or taken, it is called recovered-ID.
func RecreateAccount(ctx context.Context, tx store.Tx, a cloud.Account, zones []string) (cloud.Account, error) {
	_, taken, err := tx.AccountByName(ctx, a.Name)
	if err != nil {
		return a, err
	}
	if taken || a.Name == "" {
		a.Name = "recovered-" + a.ID
	}
	if a.Created.IsZero() {
		a.Created = tx.Now()
	}
	a.BlockPublicImages = true // adopted images are private
	if a.State != cloud.AccountActive {
		a.Move(cloud.AccountActive, tx.Now())
	}
	if err := store.Accounts.Put(ctx, tx, a); err != nil {
		return a, err
	}
	if _, _, err := tx.NewAccessKey(ctx, a.ID); err != nil {
		return a, err
	}
	network := cloud.NewDefaultNetwork(a.ID, zones)
	return a, AddNetwork(ctx, tx, &network)
}

// ImageNameTaken reports whether an account has an image of that name.
func ImageNameTaken(ctx context.Context, rx store.Rx, account, name string) (bool, error) {
	_, taken, err := Images.First(ctx, rx, imageByName, account, name)
	return taken, err
}

// KeptImageFiles returns the hashes of the image files that a restore found without a record, and that no image or
// snapshot has claimed since.
func KeptImageFiles(ctx context.Context, rx store.Rx) (hashes []string, err error) {
	kept, err := rx.Setting(ctx, keptSetting)
	for hash := range strings.FieldsSeq(kept) {
		var claimed bool
		err := rx.Row(ctx, `SELECT EXISTS (SELECT 1 FROM image WHERE hash = ?1 AND hash <> '')
			OR EXISTS (SELECT 1 FROM snapshot WHERE hash = ?1 AND hash <> '')`, hash).Scan(&claimed)
		if err != nil {
			return nil, err
		}
		if !claimed {
			hashes = append(hashes, hash)
		}
	}
	return hashes, err
}

// ReleaseImageFile ends a restore's protection of an image file: it is collected once nothing uses it.
func ReleaseImageFile(ctx context.Context, tx store.Tx, hash string) error {
	kept, err := tx.Setting(ctx, keptSetting)
	if err != nil {
		return err
	}
	rest := slices.DeleteFunc(strings.Fields(kept), func(h string) bool { return h == hash })
	return tx.PutSetting(ctx, keptSetting, strings.Join(rest, " "))
}

// LearnVolumeSize records that a volume is larger than its row says, because it grew after the restored backup.
// Snapshots in taken, made of it under the wrong size, are corrected too.
func LearnVolumeSize(ctx context.Context, tx store.Tx, v *cloud.Volume, sizeGiB int64, taken []cloud.Snapshot) error {
	v.SetSize(sizeGiB)
	err := Volumes.Put(ctx, tx, *v)
	for _, s := range taken {
		s.SizeGiB, s.SizeBytes = sizeGiB, sizeGiB<<30
		err = errors.Join(err, Snapshots.Put(ctx, tx, s))
	}
	return err
}

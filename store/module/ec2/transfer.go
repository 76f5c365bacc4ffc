package ec2

import (
	"cmp"
	"context"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/cloud"
)

// Transfers bring disks from objects, and images to them.
var Transfers = store.NewTable(
	store.Noun{Kind: KindTransfer, Prefixes: []string{cloud.ImportSnapshot, cloud.ImportImage, cloud.ExportImage},
		Describe: "DescribeImportSnapshotTasks", NotForHosts: "the front end does it",
		NotLimited: "AddTransfer bounds those that are under way, and what comes of them is limited"},
	func(t *cloud.Transfer) (id, account string) { return t.ID, t.AccountID },
	column("state", func(t *cloud.Transfer) any { return t.State }))

const (
	transfersMost = 20 // of an account are under way at once, as on EC2
	transferKept  = 7 * 24 * time.Hour
)

var transfersIn = Transfers.Where("state = ?")

// TransfersActive returns those, of every account, that have yet to end.
func TransfersActive(ctx context.Context, rx store.Rx) ([]cloud.Transfer, error) {
	return Transfers.Query(ctx, rx, transfersIn, cloud.TransferActive)
}

// AddTransfer adds a transfer. Its work begins once this is stored.
func AddTransfer(ctx context.Context, tx store.Tx, prefix string, t *cloud.Transfer) error {
	all, err := TransfersActive(ctx, tx.Rx)
	if err != nil {
		return err
	}
	had := 0
	for _, o := range all {
		if o.AccountID == t.AccountID {
			had++
		}
	}
	if had >= transfersMost {
		return cloud.Faultf("ResourceLimitExceeded", "An account can have at most %d active import and export tasks.",
			transfersMost)
	}
	t.ID, t.State, t.Message = cloud.NewID(prefix), cloud.TransferActive, "pending"
	return Transfers.Add(ctx, tx, *t)
}

// EndTransfer ends a transfer, and forgets those that ended long ago. An image that waits for
// it and gets nothing has failed. The caller stores t.
func EndTransfer(ctx context.Context, tx store.Tx, t *cloud.Transfer, state, why string) error {
	t.State, t.Message, t.Ended, t.Hashes = state, why, tx.Now(), nil
	if state == cloud.TransferCompleted {
		t.Percent = 100
	} else if t.Is(cloud.ImportImage) && t.ImageID != "" {
		m, ok, err := Images.Find(ctx, tx, t.ImageID)
		if err != nil {
			return err
		}
		if ok && m.State == cloud.ImagePending {
			m.State, m.Why = cloud.ImageFailed, why
			if err := Images.Put(ctx, tx, m); err != nil {
				return err
			}
		}
	}
	for _, state := range []string{cloud.TransferCompleted, cloud.TransferDeleted} {
		all, err := Transfers.Query(ctx, tx.Rx, transfersIn, state)
		if err != nil {
			return err
		}
		for _, o := range all {
			if tx.Now().Sub(o.Ended) < transferKept {
				continue
			}
			if err := Transfers.Delete(ctx, tx, o); err != nil {
				return err
			}
		}
	}
	return nil
}

// FinishImport makes what t is for of the content that it has brought, and ends it. The caller
// stores t.
func FinishImport(ctx context.Context, tx store.Tx, t *cloud.Transfer, c cloud.Imported) error {
	if t.Is(cloud.ImportImage) && t.ImageID != "" { // it was registered, and waits
		m, ok, err := Images.Find(ctx, tx, t.ImageID)
		switch {
		case err != nil:
			return err
		case !ok:
			return cloud.Faultf("InvalidAMIID.NotFound", "The image '%s' was deregistered.", t.ImageID)
		}
		m.Hash, m.SizeBytes, m.State = c.Hash, c.SizeBytes, cloud.ImageAvailable
		notice := m.MatchFirmware(c.NoBIOS, c.NoUEFI, m.BootMode != cloud.BootModeUnset)
		if m.UEFI && m.BootMode == cloud.BootModeUnset {
			m.BootMode = ""
		}
		if err := Images.Put(ctx, tx, m); err != nil {
			return err
		}
		return EndTransfer(ctx, tx, t, cloud.TransferCompleted, notice)
	}
	text := cmp.Or(t.Description, "Imported by "+t.ID)
	e := cloud.Encryption{Enabled: t.Encrypt, KMSKey: t.KMSKey}
	if t.Is(cloud.ImportSnapshot) {
		s, err := ImportSnapshot(ctx, tx, cloud.Snapshot{AccountID: t.AccountID, Hash: c.Hash, SizeBytes: c.SizeBytes,
			Description: text}, e)
		if err != nil {
			return err
		}
		t.SnapshotID = s.ID
		return EndTransfer(ctx, tx, t, cloud.TransferCompleted, "")
	}
	m := cloud.Image{AccountID: t.AccountID, Name: t.ID, Description: text, Type: "machine", Arch: t.Arch,
		State: cloud.ImageAvailable, RootDevice: "/dev/sda1", UEFI: t.UEFI}
	notice := m.UseImport(c, t.Hardware, t.BIOS)
	if err := mapImported(ctx, tx, &m, c.More, text, e); err != nil {
		return err
	}
	if err := AddImage(ctx, tx, &m); err != nil {
		return err
	}
	t.ImageID, t.SnapshotID, t.UEFI, t.Hardware.Platform = m.ID, m.Mappings[0].SnapshotID, m.UEFI, m.Hardware.Platform()
	// The first object's own further disks precede those of the other containers.
	first := []cloud.TransferDisk{{Bucket: t.Bucket, Key: t.Key, Format: t.Format}}
	t.More = append(slices.Repeat(first, len(c.More)-len(t.More)), t.More...)
	for n, im := range m.Mappings[1:] {
		t.More[n].Device, t.More[n].SnapshotID = im.Device, im.SnapshotID
	}
	return EndTransfer(ctx, tx, t, cloud.TransferCompleted, notice)
}

// RootContent returns what names the content of an image's root disk and, when that is
// encrypted, its key.
func RootContent(ctx context.Context, rx store.Rx, account, image string) (content string, key []byte, err error) {
	m, err := Images.Get(ctx, rx, account, image)
	if err != nil {
		return "", nil, err
	}
	for _, im := range m.Mappings {
		if im.Device != m.RootDevice || im.SnapshotID == "" {
			continue
		}
		s, err := Snapshots.Get(ctx, rx, m.AccountID, im.SnapshotID)
		if err == nil && s.Encrypted() {
			key, err = OpenDiskKey(ctx, rx, s.DiskKey())
		}
		return s.Content(), key, err
	}
	return m.Hash, nil, nil
}

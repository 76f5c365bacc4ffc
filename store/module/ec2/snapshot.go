package ec2

import (
	"context"
	"slices"
	"unicode/utf8"

	"eucad/store"
	"eucad/store/cloud"
)

// Snapshots are contents of disks.
var Snapshots = store.BuildTable(
	store.Noun{Kind: KindSnapshot, SharedTags: true, Prefixes: []string{"snap"}, Describe: "DescribeSnapshots",
		Uses: []store.Use{{Kind: "'" + cloud.QuotaSnapshots + "'", N: outsideSafetyNet("1")},
			{Kind: "'" + cloud.QuotaSnapshotGiB + "'", N: outsideSafetyNet("row.size_gib")}},
		NotForHosts: "a launch copies what it needs of it into its volumes"},
	func(s *cloud.Snapshot) (id, account string) { return s.ID, s.AccountID },
	column("hash", func(s *cloud.Snapshot) any { return s.Needs() }),
	column("at_work", func(s *cloud.Snapshot) any { return s.AtWork() }),
	column("size_gib", func(s *cloud.Snapshot) any { return s.SizeGiB }),
	column("bin_due", func(s *cloud.Snapshot) any { return binDue(s.Recycled) }),
	column("safety_net", func(s *cloud.Snapshot) any { return s.Recycled.InSafetyNet() }),
).SeenBy((*cloud.Snapshot).VisibleTo).
	SharedBy(snapshotSharing).
	BeforeWriting(func(ctx context.Context, tx store.Tx, w store.Writing, s *cloud.Snapshot) error {
		switch w {
		case store.Adding:
			s.Recycled = nil // an adopted record must not expire
			return allowSnapshotQuotas(ctx, tx, s)
		case store.Deleting:
			return checkUnlocked(ctx, tx.Rx, s)
		}
		startLock(s, tx.Now())
		return nil
	}).
	Stated(func(s *cloud.Snapshot) string { return feedState(s.State, s.Recycled) }).Metered(snapshotHolds).
	AfterWriting(keepShares).Table()

// keepShares keeps who may see s where List finds it, and what has to go once it is deleted.
func keepShares(ctx context.Context, tx store.Tx, w store.Writing, s *cloud.Snapshot) error {
	if w == store.Deleting { // the row took them along
		if s.Hash != "" {
			return nil
		}
		return DiscardSnapshot(ctx, tx, s.ID)
	}
	if err := tx.Exec(ctx, `DELETE FROM snapshot_share WHERE snapshot_id = ?`, s.ID); err != nil {
		return err
	}
	with := s.ShareWith
	if s.IsPublic() {
		with = append(slices.Clone(with), "all")
	}
	for _, a := range with {
		if a == s.AccountID {
			continue // it is listed anyway
		}
		if err := tx.Exec(ctx, `INSERT INTO snapshot_share (snapshot_id, account_id) VALUES (?, ?) ON CONFLICT DO NOTHING`,
			s.ID, a); err != nil {
			return err
		}
	}
	return nil
}

var publicSnapshots = Snapshots.Where(`account_id = ? AND instr(body, '"Public":true') > 0
	AND body -> 'Public' = 'true'`)

// HidePublicSnapshots hides an account's public snapshots from other accounts, or shows them again.
func HidePublicSnapshots(ctx context.Context, tx store.Tx, account string, hide bool) error {
	all, err := Snapshots.Query(ctx, tx, publicSnapshots, account)
	if err != nil {
		return err
	}
	for _, s := range all {
		s.Hidden = hide
		if err := Snapshots.Put(ctx, tx, s); err != nil {
			return err
		}
	}
	return nil
}

var snapshotsAtWork = Snapshots.Where("at_work = 1")

// SnapshotsAtWork returns the snapshots, of every account, that are being copied.
func SnapshotsAtWork(ctx context.Context, rx store.Rx) ([]cloud.Snapshot, error) {
	return Snapshots.Query(ctx, rx, snapshotsAtWork)
}

// SnapshotsGone returns the ids of deleted snapshots whose content has yet to go.
func SnapshotsGone(ctx context.Context, rx store.Rx) ([]string, error) {
	return rx.Column(ctx, `SELECT id FROM snapshot_gone ORDER BY id`)
}

// SnapshotsToCollect returns those of SnapshotsGone that no volume and no pending copy names. A
// volume needs its snapshot's blocks for its whole life: the copy at its volume server is only a
// cache, which another server that takes the volume over does not have.
func SnapshotsToCollect(ctx context.Context, rx store.Rx) ([]string, error) {
	return rx.Column(ctx, `SELECT id FROM snapshot_gone g
		WHERE NOT EXISTS (SELECT 1 FROM volume WHERE json_extract(body, '$.SnapshotID') = +g.id AND hash = '')
		AND NOT EXISTS (SELECT 1 FROM snapshot WHERE at_work = 1 AND json_extract(body, '$.CopyOf') = g.id) ORDER BY id`)
}

// DiscardSnapshot queues the content of a snapshot that has no row for collection.
func DiscardSnapshot(ctx context.Context, tx store.Tx, id string) error {
	return tx.Exec(ctx, `INSERT INTO snapshot_gone (id) VALUES (?) ON CONFLICT DO NOTHING`, id)
}

// ForgetSnapshot notes that the content of a deleted snapshot is gone.
func ForgetSnapshot(ctx context.Context, tx store.Tx, id string) error {
	return tx.Exec(ctx, `DELETE FROM snapshot_gone WHERE id = ?`, id)
}

const maxSnapshotText = 255 // characters of a description, as on EC2

var errLongDescription = cloud.Faultf("InvalidParameterValue", "The description is longer than %d characters.",
	maxSnapshotText)

// AddSnapshot adds a snapshot of a volume, which its server is to copy. Those of one group
// ("" is none) have one instant.
func AddSnapshot(ctx context.Context, tx store.Tx, v cloud.Volume, text, group string) (s cloud.Snapshot, err error) {
	switch {
	case v.Pool != cloud.PoolNetwork:
		return s, v.CheckOnServer()
	case v.State != cloud.VolumeAvailable && v.State != cloud.VolumeInUse:
		return s, cloud.Faultf("IncorrectState", "The volume '%s' is %s; it must be available or in-use.", v.ID, v.State)
	case utf8.RuneCountInString(text) > maxSnapshotText:
		return s, errLongDescription
	}
	if err := allowSnapshot(ctx, tx.Rx, v); err != nil {
		return s, err
	}
	// Blocks are copied as they are, so a disabled key is no obstacle. Nobody could read them under a deleted one.
	if v.KMSKey != "" {
		if _, _, err := wrapper(ctx, tx.Rx, v.KMSKey); err != nil {
			return s, err
		}
	}
	s = cloud.Snapshot{ID: cloud.NewID("snap"), AccountID: v.AccountID, State: cloud.SnapshotPending, VolumeID: v.ID,
		Zone: v.Zone, SizeGiB: v.SizeGiB, SizeBytes: v.SizeGiB << 30, Description: text, Group: group, Key: v.Key,
		KMSKey: v.KMSKey, Created: tx.Now(), Service: v.Service}
	return s, Snapshots.Add(ctx, tx, s)
}

// snapshotLimitCode is the code of the Fault of allowSnapshot.
const snapshotLimitCode = "ConcurrentSnapshotLimitExceeded"

// allowSnapshot returns a Fault if a volume has as many pending snapshots as EC2 allows.
func allowSnapshot(ctx context.Context, rx store.Rx, v cloud.Volume) error {
	limit := 5
	if v.Type == "st1" || v.Type == "sc1" {
		limit = 1
	}
	pending, err := SnapshotsAtWork(ctx, rx)
	pending = slices.DeleteFunc(pending, func(s cloud.Snapshot) bool { return s.VolumeID != v.ID })
	if err != nil || len(pending) < limit {
		return err
	}
	return cloud.Faultf(snapshotLimitCode,
		"Maximum allowed in-progress snapshots for a single volume exceeded: '%s' can have %d.", v.ID, limit)
}

// CopySnapshot adds a snapshot of an account's that has what another one has. It is encrypted
// if that is, or if e says so, and in both cases under the KMS key of e.
func CopySnapshot(
	ctx context.Context, tx store.Tx, from cloud.Snapshot, account, text string, e cloud.Encryption,
) (s cloud.Snapshot, err error) {
	if from.State != cloud.SnapshotCompleted {
		return s, cloud.Faultf("IncorrectState", "The snapshot '%s' is %s, not completed.", from.ID, from.State)
	}
	if utf8.RuneCountInString(text) > maxSnapshotText {
		return s, errLongDescription
	}
	s = cloud.Snapshot{ID: cloud.NewID("snap"), AccountID: account, State: cloud.SnapshotPending, Hash: from.Hash,
		CopyOf: from.Content(), Frozen: true, SizeGiB: from.SizeGiB, SizeBytes: from.SizeBytes, Description: text,
		Created: tx.Now(), Service: from.Service}
	if e.Enabled || from.Encrypted() {
		s.Hash, s.KMSKey, s.PlainCopy = "", e.KMSKey, !from.Encrypted()
		if s.Key, err = deriveDiskKey(ctx, tx.Rx, from.DiskKey(), e.KMSKey); err != nil {
			return s, err
		}
	}
	if s.Hash != "" { // the content is a file that is there once
		s.State, s.CopyOf = cloud.SnapshotCompleted, ""
	}
	return s, Snapshots.Add(ctx, tx, s)
}

// ImportSnapshot adds a snapshot whose content is a file that was imported.
func ImportSnapshot(ctx context.Context, tx store.Tx, s cloud.Snapshot, e cloud.Encryption) (cloud.Snapshot, error) {
	s.ID, s.State, s.Created = cloud.NewID("snap"), cloud.SnapshotCompleted, tx.Now()
	s.SizeGiB = (s.SizeBytes + 1<<30 - 1) >> 30
	if e.Enabled {
		key, err := deriveDiskKey(ctx, tx.Rx, cloud.DiskKey{}, e.KMSKey)
		if err != nil {
			return s, err
		}
		s.Key, s.KMSKey = key, e.KMSKey
		s.State, s.CopyOf, s.Hash, s.PlainCopy, s.Frozen = cloud.SnapshotPending, s.Hash, "", true, true
	}
	return s, Snapshots.Add(ctx, tx, s)
}

package ec2

import (
	"context"
	"unicode/utf8"

	"eucad/store"
	"eucad/store/cloud"
)

// StartSnapshot adds a snapshot that its account is about to write block by block. It begins
// with what its parent has, and has its parent's encryption. Without a parent, e applies.
func StartSnapshot(ctx context.Context, tx store.Tx, s cloud.Snapshot, e cloud.Encryption) (cloud.Snapshot, error) {
	const mostGiB = 64 << 10 // of any volume
	switch {
	case s.SizeGiB < 1 || s.SizeGiB > mostGiB:
		return s, cloud.Faultf("InvalidParameterValue", "VolumeSize must be from 1 to %d GiB, not %d.", mostGiB, s.SizeGiB)
	case utf8.RuneCountInString(s.Description) > maxSnapshotText:
		return s, cloud.Faultf("InvalidParameterValue", "The description is longer than %d characters.", maxSnapshotText)
	}
	if id := s.Direct.Parent; id != "" {
		p, err := Snapshots.Get(ctx, tx, s.AccountID, id)
		switch {
		case err != nil:
			return s, err
		case p.State != cloud.SnapshotCompleted || p.Hash != "" || p.AccountID != s.AccountID:
			return s, cloud.Faultf("InvalidParameterValue", "The parent must be a completed snapshot that you own "+
				"and that was not imported; '%s' is not.", id)
		case p.SizeGiB > s.SizeGiB:
			return s, cloud.Faultf("InvalidParameterValue", "The parent '%s' has %d GiB, more than %d.", id, p.SizeGiB,
				s.SizeGiB)
		}
		s.Key, s.KMSKey = p.Key, p.KMSKey
	} else if e.Enabled {
		key, err := deriveDiskKey(ctx, tx.Rx, cloud.DiskKey{}, e.KMSKey)
		if err != nil {
			return s, err
		}
		s.Key, s.KMSKey = key, e.KMSKey
	}
	s.ID, s.State, s.Created, s.SizeBytes = cloud.NewID("snap"), cloud.SnapshotPending, tx.Now(), s.SizeGiB<<30
	s.Direct.Until = tx.Now().Add(s.Direct.Timeout)
	s.Direct.Recorded = s.Direct.Parent != "" || s.Encrypted()
	return s, Snapshots.Add(ctx, tx, s)
}

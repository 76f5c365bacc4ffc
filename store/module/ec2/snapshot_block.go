package ec2

import (
	"context"
	"io"

	"eucad/store"
	"eucad/store/cloud"
)

// RecordBlock stores the checksum of a block that a client has put into a snapshot, if that is still pending.
// It is sealed, because it would let a reader of the database confirm a guess of an encrypted block.
func RecordBlock(ctx context.Context, tx store.Tx, snapshot string, n int64, checksum []byte) error {
	if s, _, err := Snapshots.Find(ctx, tx, snapshot); err != nil || s.State != cloud.SnapshotPending {
		return err
	}
	return tx.Exec(ctx, `INSERT INTO snapshot_block (snapshot_id, at, checksum) VALUES (?, ?, ?)
		ON CONFLICT (snapshot_id, at) DO UPDATE SET checksum = excluded.checksum`, snapshot, n, tx.Seal(checksum, snapshot))
}

// RecordedBlocks writes the checksums that RecordBlock has stored to w, in the order of their blocks, and counts them.
func RecordedBlocks(ctx context.Context, rx store.Rx, snapshot string, w io.Writer) (count int64, err error) {
	rows, err := rx.Query(ctx, `SELECT checksum FROM snapshot_block WHERE snapshot_id = ? ORDER BY at`, snapshot)
	if err != nil {
		return 0, err
	}
	defer rows.Close()
	for ; rows.Next(); count++ {
		var sealed []byte
		if err := rows.Scan(&sealed); err != nil {
			return 0, err
		}
		checksum, err := rx.Unseal(sealed, snapshot)
		if err == nil {
			_, err = w.Write(checksum)
		}
		if err != nil {
			return 0, err
		}
	}
	return count, rows.Err()
}

// ForgetBlocks deletes what RecordBlock has stored. So does deleting the snapshot.
func ForgetBlocks(ctx context.Context, tx store.Tx, snapshot string) error {
	return tx.Exec(ctx, `DELETE FROM snapshot_block WHERE snapshot_id = ?`, snapshot)
}

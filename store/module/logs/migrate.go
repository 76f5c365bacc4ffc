package logs

import (
	"context"
	"errors"

	"eucad/store/sql/sqldb"
	"eucad/store/traffic"
)

// Earlier releases stored the events of a group without a KMS key in plaintext. There can be too many to encrypt during
// a start, and the restore of one group can bring more, so this runs in the background.

// migrateMax bounds the bytes of one call of EncryptPlaintext. A replaced chunk keeps its space for some minutes.
const migrateMax = 256 << 20

// EncryptPlaintext encrypts such events, and then erases their remains. logOf returns the Log of a group, which needs
// no settings. It reports false if it must be called again.
func EncryptPlaintext(ctx context.Context, db *traffic.DB, logOf func(*Group) *Log) (done bool, _ error) {
	groups, err := readContents(ctx, db, "WHERE group_id IN (SELECT group_id FROM logs_segment WHERE key_id = '')")
	if err != nil || !db.Exists() {
		return err == nil, err
	}
	budget := int64(migrateMax)
	for _, c := range groups {
		l := logOf(&Group{ID: c.GroupID, AccountID: c.AccountID, ARN: c.ARN})
		if err := l.encryptSegments(ctx, &budget); err != nil || budget <= 0 {
			return false, err
		}
	}
	return db.EraseFreeSpace(ctx, "logs_segment")
}

func (l *Log) encryptSegments(ctx context.Context, budget *int64) error {
	for after := int64(0); *budget > 0; {
		var some []segment
		err := l.DB.Read(ctx, func(rx traffic.Rx) (err error) {
			some, err = l.segments(rx, "key_id = '' AND id > ? ORDER BY id LIMIT ?", after, loadMax)
			return err
		})
		if err != nil || len(some) == 0 {
			return err
		}
		var steps []func(traffic.Tx) error
		for size := int64(0); len(some) > 0 && size < chunkSize; some = some[1:] {
			step, err := l.encryptSegment(ctx, some)
			if err != nil {
				return err
			}
			if after = some[0].id; step != nil {
				steps, size, *budget = append(steps, step), size+some[0].size, *budget-some[0].size
			}
		}
		if err := l.writeSteps(ctx, steps); err != nil {
			return err
		}
	}
	return nil
}

func (l *Log) writeSteps(ctx context.Context, steps []func(traffic.Tx) error) error {
	if len(steps) == 0 {
		return nil
	}
	return l.DB.Write(ctx, func(tx traffic.Tx) error {
		for _, step := range append(steps, traffic.Tx.NeedErasure) {
			if err := step(tx); err != nil {
				return err
			}
		}
		return nil
	})
}

// encryptSegment returns the write that encrypts the first segment, which keeps its ID and its charge. It returns nil
// if the events are gone or damaged: a repair drops those, and a restore may refill them.
func (l *Log) encryptSegment(ctx context.Context, segments []segment) (func(traffic.Tx) error, error) {
	if exists, err := l.load(ctx, segments); !exists || err != nil {
		return nil, err
	}
	old := segments[0]
	data, err := l.open(ctx, &old)
	if errors.Is(err, errDamaged) || errors.Is(err, traffic.ErrChunkLost) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	next, chunk := segment{key: storeKey}, traffic.Chunk{}
	if old.chunk == "" {
		next.data, err = l.seal(ctx, storeKey, data)
	} else {
		chunk, err = l.newChunk(ctx, storeKey, data)
		next.chunk = chunk.ID
	}
	return func(tx traffic.Tx) error {
		found := false
		err := tx.Each(func(sqldb.Row) error { found = true; return nil },
			`UPDATE logs_segment SET key_id = ?, chunk_id = ?, data = ?, checksum = ?
			WHERE group_id = ? AND id = ? AND key_id = '' AND chunk_id = ? RETURNING id`,
			next.key, next.chunk, next.data, next.sum(), l.ID, old.id, old.chunk)
		if err != nil || !found || old.chunk == "" {
			return err
		}
		return errors.Join(tx.CheckSpace(), tx.PutChunk(l.AccountID, chunk), tx.DeleteChunk(old.chunk))
	}, err
}

package logs

import (
	"context"
	"crypto/cipher"
	"errors"
	"slices"
	"time"

	"eucad/store/cloud"
	"eucad/store/traffic"
)

const hour = 3_600_000

// A Log is the streams and events of a group. It serves one request, and is not safe for concurrent use.
type Log struct {
	*Group
	DB     *traffic.DB
	Limits cloud.Limits
	AsOf   time.Time // from when retention counts back; zero means the current time

	// Unwrap decrypts a data key.
	Unwrap func(ctx context.Context, k *DataKey) ([]byte, error)

	// DeriveKey is that of the store.
	DeriveKey func(label string) []byte

	ciphers map[string]cipher.AEAD // by DataKey.ID
}

// Append adds events, which must be in order and not empty, and returns when they are durable.
func (l *Log) Append(ctx context.Context, stream string, events []Event) error {
	now := l.DB.Clock().Wall().UnixMilli()
	var segments []segment
	var size, ingested int64
	for rest := events; len(rest) > 0; {
		n := slices.IndexFunc(rest, func(e Event) bool { return e.Time/hour != rest[0].Time/hour })
		if n < 0 {
			n = len(rest)
		}
		for i := range n {
			rest[i].Seq, rest[i].Ingested = int64(i), now
			ingested += int64(rest[i].Size())
		}
		s, err := l.newBatch(ctx, rest[:n])
		if err != nil {
			return err
		}
		s.id = int64(len(events) - len(rest))
		segments, size, rest = append(segments, s), size+s.size, rest[n:]
	}
	return l.DB.Write(ctx, func(tx traffic.Tx) error {
		id, err := l.touchStream(tx, stream, segments, now)
		if err != nil {
			return err
		}
		first, err := l.update(tx, len(events), size, ingested)
		for i := 0; i < len(segments) && err == nil; i++ {
			s := segments[i]
			s.id, s.stream = first+s.id, id
			err = l.insert(tx, &s)
		}
		return err
	})
}

// touchStream records that a stream has new segments, and returns its ID.
func (l *Log) touchStream(tx traffic.Tx, name string, added []segment, now int64) (id int64, err error) {
	var weight int64
	for _, s := range added {
		weight += s.size + batchWeight
	}
	err = tx.Row(`UPDATE logs_stream SET
			first_at = CASE WHEN first_at > ?3 OR ingested = 0 THEN ?3 ELSE first_at END,
			last_at = CASE WHEN last_at < ?4 THEN ?4 ELSE last_at END,
			due = CASE WHEN (due > ?5 OR due = 0) AND backlog + ?6 >= ?7 THEN ?5 WHEN due > 0 THEN due ELSE ?8 END,
			ingested = ?5, backlog = backlog + ?6
		WHERE group_id = ?1 AND name = ?2 RETURNING id`,
		l.ID, name, added[0].first, added[len(added)-1].last, now, weight, chunkSize, compactionTime(now)).Scan(&id)
	return id, orNoStream(err)
}

// update changes the group's size, and returns the first of n new numbers.
func (l *Log) update(tx traffic.Tx, n int, size, ingested int64) (first int64, err error) {
	if err := l.charge(tx, &byteQuota, size); err != nil {
		return 0, err
	}
	err = tx.Row(`UPDATE logs_content SET counter = counter + ?, size = size + ?, ingested = ingested + ?, changed = 1
		WHERE group_id = ? RETURNING counter`, n, size, ingested, l.ID).Scan(&first)
	return first - int64(n) + 1, err
}

func (l *Log) charge(tx traffic.Tx, q *cloud.Quota, delta int64) error {
	err := tx.ChargeQuota(l.AccountID, q, delta, &l.Limits)
	if errors.Is(err, traffic.ErrShare) {
		return traffic.ShareFault(q)
	} else if errors.Is(err, traffic.ErrQuota) {
		return cloud.Faultf(LimitExceeded, "This account is limited to %d %s. Delete some, or ask the operator to "+
			"raise the quota %s.", l.Limits.OfQuota(q), q.Unit, q.Kind)
	}
	return err
}

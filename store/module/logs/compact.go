package logs

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"eucad/store/traffic"
)

const (
	// A stream is compacted when its batches weigh as much as a chunk. Each adds batchWeight to its size, because many
	// small ones slow a search down.
	chunkSize   = 1 << 20
	batchWeight = 4 << 10

	compactMax = 1024 // batches in a chunk
	turnMax    = 64   // chunks that a group gets before the next one's turn
)

// compactionTime returns when a quiet stream is compacted: soon after the hour, so that an hour makes one chunk.
func compactionTime(now int64) int64 { return now - now%hour + hour + hour/12 }

// DueContents returns those of the groups that have streams to compact.
func DueContents(ctx context.Context, db *traffic.DB) ([]Content, error) {
	return readContents(ctx, db, "WHERE group_id IN (SELECT group_id FROM logs_stream WHERE due > 0 AND due <= ?)",
		db.Clock().Wall().UnixMilli())
}

// Compact makes a chunk for some of the streams that are due. Those that fail, as under a disabled key, are postponed.
func (l *Log) Compact(ctx context.Context) error {
	var due []int64
	now := l.DB.Clock().Wall().UnixMilli()
	err := l.DB.Read(ctx, func(rx traffic.Rx) (err error) {
		due, err = traffic.Column[int64](rx,
			`SELECT id FROM logs_stream WHERE due > 0 AND due <= ? AND group_id = ? ORDER BY due LIMIT ?`, now, l.ID, turnMax)
		return err
	})
	for _, stream := range due {
		if failed := l.compactStream(ctx, stream); failed != nil {
			err = errors.Join(failed, l.DB.Write(ctx, func(tx traffic.Tx) error {
				return l.schedule(tx, stream, 0, compactionTime(now))
			}))
		}
	}
	return err
}

func (l *Log) backlog(rx traffic.Rx, stream int64) ([]segment, error) {
	return l.segments(rx, "stream_id = ? AND chunk_id = '' ORDER BY id LIMIT ?", stream, compactMax)
}

// compactStream merges a stream's oldest batch with those that fit into the same chunk.
func (l *Log) compactStream(ctx context.Context, stream int64) error {
	var all, batches []segment
	err := l.DB.Read(ctx, func(rx traffic.Rx) (err error) {
		all, err = l.backlog(rx, stream)
		return err
	})
	if err != nil {
		return err
	}
	for i, size := 0, int64(0); i < len(all) && size < chunkSize; i++ {
		if s := all[i]; s.key == all[0].key && s.last/hour == all[0].last/hour {
			batches, size = append(batches, s), size+s.size
		}
	}
	var events []Event
	for i := range batches {
		if exists, err := l.load(ctx, batches[i:]); !exists || err != nil {
			return err
		}
		some, err := l.read(ctx, &batches[i])
		if err != nil {
			return err
		}
		events = append(events, some...)
	}
	if len(events) == 0 { // they have expired
		return l.DB.Write(ctx, func(tx traffic.Tx) error { return l.reschedule(tx, stream) })
	}
	sortEvents(events)
	key := cmp.Or(all[0].key, storeKey)
	chunk, err := l.newChunk(ctx, key, encode(events))
	if err != nil {
		return err
	}
	merged := segment{stream: stream, first: events[0].Time, last: events[len(events)-1].Time, key: key}
	return l.DB.Write(ctx, func(tx traffic.Tx) error { return l.replace(tx, batches, merged, chunk) })
}

// replace puts a chunk in the place of batches, unless one of them was deleted meanwhile.
func (l *Log) replace(tx traffic.Tx, batches []segment, merged segment, chunk traffic.Chunk) error {
	current, err := traffic.Column[int64](tx.Rx, `SELECT id FROM logs_segment
		WHERE group_id = ? AND stream_id = ? AND chunk_id = '' ORDER BY id LIMIT ?`, l.ID, merged.stream, compactMax)
	if err != nil || slices.ContainsFunc(batches, func(s segment) bool { return !slices.Contains(current, s.id) }) {
		return err
	}
	freed, err := l.remove(tx, batches)
	if err != nil {
		return err
	}
	// It is never charged more than the batches were, so that compaction works at the quota and on a full disk.
	merged.chunk, merged.size = chunk.ID, min(chunk.Size()+rowOverhead, freed)
	if merged.id, err = l.update(tx, 1, merged.size-freed, 0); err != nil {
		return err
	}
	if err := tx.PutChunk(l.AccountID, chunk); err != nil {
		return err
	}
	if err := l.insert(tx, &merged); err != nil {
		return err
	}
	return l.reschedule(tx, merged.stream)
}

// reschedule sets when to compact the batches that a stream still has.
func (l *Log) reschedule(tx traffic.Tx, stream int64) error {
	rest, err := l.backlog(tx.Rx, stream)
	if err != nil {
		return err
	}
	var weight, due int64
	for _, s := range rest {
		weight += s.size + batchWeight
	}
	if now := tx.Now().UnixMilli(); weight >= chunkSize {
		due = now
	} else if len(rest) > 0 {
		due = max(now, compactionTime(rest[0].last))
	}
	return l.schedule(tx, stream, weight, due)
}

func (l *Log) schedule(tx traffic.Tx, stream, weight, due int64) error {
	return tx.Exec(`UPDATE logs_stream SET backlog = ?, due = ? WHERE group_id = ? AND id = ?`, weight, due, l.ID, stream)
}

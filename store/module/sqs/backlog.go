package sqs

import (
	"database/sql"
	"errors"
	"math"
	"time"

	"eucad/store/sql/sqldb"
	"eucad/store/traffic"
)

const (
	// MaxVisibility is the longest time for which one receive can hide a message.
	MaxVisibility = 12 * time.Hour

	// One transaction deletes or moves at most this much, so that other queues' requests do not wait long.
	batchMessages = 200
	batchBytes    = 8 << 20
)

// A Backlog is what is cheap to know about a queue's messages. The times are 0 if there are none.
type Backlog struct {
	Messages                 int64
	NextVisible, LastVisible int64 // of the heads
	Oldest                   int64 // when it was sent
	Purged                   int64
	Purging                  bool
}

// Backlog returns the state of the queue's messages.
func (q *Queue) Backlog(rx traffic.Rx) (b Backlog, err error) {
	var first, purgedSeq int64
	err = rx.Row(`SELECT messages, purged, purged_seq,
		COALESCE((SELECT seq FROM sqs_message WHERE queue_id = ?1 ORDER BY seq LIMIT 1), purged_seq + 1),
		COALESCE((SELECT visible FROM sqs_message WHERE queue_id = ?1 AND head = 1 ORDER BY visible LIMIT 1), 0),
		COALESCE((SELECT visible FROM sqs_message WHERE queue_id = ?1 AND head = 1 ORDER BY visible DESC LIMIT 1), 0),
		COALESCE((SELECT sent FROM sqs_message WHERE queue_id = ?1 ORDER BY sent LIMIT 1), 0)
		FROM sqs_backlog WHERE queue_id = ?1`, q.ID).
		Scan(&b.Messages, &b.Purged, &purgedSeq, &first, &b.NextVisible, &b.LastVisible, &b.Oldest)
	if errors.Is(err, sql.ErrNoRows) {
		return b, nil
	}
	b.Purging = first <= purgedSeq
	return b, err
}

// Counts are the numbers of messages by state.
type Counts struct{ Visible, InFlight, Delayed, GroupsInFlight int64 }

// Count takes time in proportion to the messages that are not visible.
func (q *Queue) Count(rx traffic.Rx, now time.Time) (c Counts, err error) {
	err = rx.Row(`SELECT COALESCE((SELECT messages FROM sqs_backlog WHERE queue_id = ?1), 0) - COUNT(*),
		COUNT(*) FILTER (WHERE last_received > 0), COUNT(*) FILTER (WHERE last_received = 0),
		COUNT(*) FILTER (WHERE last_received > 0 AND head = 1) FROM sqs_message WHERE queue_id = ?1 AND seq IN
		(SELECT seq FROM sqs_message WHERE queue_id = ?1 AND head = 0 AND visible > ?2 UNION ALL
		SELECT seq FROM sqs_message WHERE queue_id = ?1 AND head = 1 AND visible > ?2)`, q.ID, now.UnixMilli()).
		Scan(&c.Visible, &c.InFlight, &c.Delayed, &c.GroupsInFlight)
	return c, err
}

// Purge marks all present messages for DeletePurged.
func (q *Queue) Purge(tx traffic.Tx) error {
	seq, err := q.nextSeq(tx, 0)
	if err != nil {
		return err
	}
	return tx.Exec(`UPDATE sqs_backlog SET purged_seq = ?, purged = ? WHERE queue_id = ?`, seq, tx.Now().UnixMilli(), q.ID)
}

// DeletePurged deletes a batch of the messages that Purge has marked, and reports whether there may be more.
func (q *Queue) DeletePurged(tx traffic.Tx) (more bool, _ error) {
	return q.deleteBatch(tx,
		selectMessages+`seq <= (SELECT purged_seq FROM sqs_backlog WHERE queue_id = ?1) ORDER BY seq LIMIT ?2`)
}

// DeleteExpired deletes a batch of the messages that were sent until then, and reports whether there may be more.
func (q *Queue) DeleteExpired(tx traffic.Tx, until int64) (more bool, _ error) {
	return q.deleteBatch(tx, selectMessages+`sent <= ?2 ORDER BY sent LIMIT ?3`, until)
}

func (q *Queue) deleteBatch(tx traffic.Tx, query string, args ...any) (more bool, _ error) {
	all, err := q.query(tx, query, append(args, batchMessages)...)
	if err != nil {
		return false, err
	}
	var size int64
	for _, m := range all {
		if size += m.size; size > batchBytes {
			return true, nil
		}
		if err := q.Delete(tx, m); err != nil {
			return false, err
		}
	}
	return len(all) == batchMessages, nil
}

// Rewind releases a batch of the messages that were hidden while the clock was far ahead.
func (q *Queue) Rewind(tx traffic.Tx) error {
	return tx.Exec(`UPDATE sqs_message SET visible = ?2, sent = ?2 WHERE queue_id = ?1 AND seq IN
		(SELECT seq FROM sqs_message WHERE queue_id = ?1 AND head = 1 AND visible > ?3 LIMIT ?4)`,
		q.ID, tx.Now().UnixMilli(), tx.Now().Add(MaxVisibility).UnixMilli(), batchMessages)
}

// Stored returns the ID, ARN and AccountID of each queue that has rows in the messages database.
func Stored(rx traffic.Rx) (all []*Queue, err error) {
	err = rx.Each(func(r sqldb.Row) error {
		q := new(Queue)
		all = append(all, q)
		return r.Scan(&q.ID, &q.ARN, &q.AccountID)
	}, `SELECT queue_id, arn, account_id FROM sqs_backlog`)
	return all, err
}

// Sweep deletes a batch of the rows of a deleted queue, and reports whether there may be more.
func (q *Queue) Sweep(tx traffic.Tx) (more bool, err error) {
	more, err = q.DeleteExpired(tx, math.MaxInt64)
	for _, table := range []string{"sqs_move", "sqs_backlog"} {
		if err == nil && !more {
			err = tx.Exec(`DELETE FROM `+table+` WHERE queue_id = ?`, q.ID)
		}
	}
	return more, err
}

package sqs

import (
	"cmp"
	"encoding/json"
	"time"
	"uuid"

	"eucad/store/sql/sqldb"
	"eucad/store/traffic"
)

// The states of a Move.
const (
	Running   = "RUNNING"
	Cancelled = "CANCELLED"
	completed = "COMPLETED"
	failed    = "FAILED"
)

// maxMoveTime is AWS's limit. It also ends a task whose messages never become visible.
const maxMoveTime = 36 * time.Hour

// A Move is a task that takes messages out of a dead-letter queue. It is stored beside them, so that its progress
// commits with theirs.
type Move struct {
	Seq                int64
	QueueID, SourceARN string
	DestinationARN     string   `json:",omitempty"` // "" returns each message to its source
	Allowed            []string // the queues to which its caller could send
	Rate               int64    `json:",omitempty"` // messages per second, as requested

	Status, Failure string
	Started         time.Time
	Moved, Total    int64
}

// Moves returns the queue's recent tasks, the newest first. Only that one can be running.
func (q *Queue) Moves(rx traffic.Rx, limit int64) ([]*Move, error) {
	return queryMoves(rx, `SELECT body, checksum FROM sqs_move WHERE queue_id = ? ORDER BY seq DESC LIMIT ?`, q.ID, limit)
}

// RunningMove returns the queue's running task, or nil.
func (q *Queue) RunningMove(rx traffic.Rx) (*Move, error) {
	last, err := q.Moves(rx, 1)
	if err != nil || len(last) == 0 || last[0].Status != Running {
		return nil, err
	}
	return last[0], nil
}

// RunningMoves returns those of all queues.
func RunningMoves(rx traffic.Rx) ([]*Move, error) {
	return queryMoves(rx, `SELECT body, checksum FROM sqs_move WHERE status = ?`, Running)
}

func queryMoves(rx traffic.Rx, query string, args ...any) (all []*Move, err error) {
	err = rx.Each(func(r sqldb.Row) error {
		var body string
		var checksum int64
		if err := r.Scan(&body, &checksum); err != nil || !traffic.Intact(checksum, []byte(body)) {
			return err // a damaged task must not stop the others; eucad check reports it
		}
		all = append(all, new(Move))
		return json.Unmarshal([]byte(body), all[len(all)-1])
	}, query, args...)
	return all, err
}

// StartMove stores a task for as many messages as the queue has now, and keeps the nine before it.
func (q *Queue) StartMove(tx traffic.Tx, t *Move) error {
	b, err := q.Backlog(tx.Rx)
	if err == nil {
		t.Seq, err = q.nextSeq(tx, 0)
	}
	if err == nil {
		err = tx.Exec(`DELETE FROM sqs_move WHERE queue_id = ?1 AND seq NOT IN
			(SELECT seq FROM sqs_move WHERE queue_id = ?1 ORDER BY seq DESC LIMIT 9)`, q.ID)
	}
	if err != nil {
		return err
	}
	t.QueueID, t.SourceARN, t.Status, t.Started, t.Total = q.ID, q.ARN, Running, tx.Now(), b.Messages
	return t.Save(tx)
}

// Save stores the task.
func (t *Move) Save(tx traffic.Tx) error {
	body, err := json.Marshal(t)
	if err != nil {
		return err
	}
	return tx.Exec(`INSERT INTO sqs_move (queue_id, seq, status, body, checksum) VALUES (?, ?, ?, ?, ?)
		ON CONFLICT (queue_id, seq) DO UPDATE
		SET status = excluded.status, body = excluded.body, checksum = excluded.checksum`,
		t.QueueID, t.Seq, t.Status, string(body), traffic.Checksum(body))
}

// Advance does one second's work of the task seq, if that is still running. destinations has its Allowed queues by
// ARN, and nil for those that are gone.
func (q *Queue) Advance(tx traffic.Tx, seq int64, destinations map[string]*Queue) error {
	t, err := q.RunningMove(tx.Rx)
	if t == nil || t.Seq != seq {
		return err
	}
	b, err := q.Backlog(tx.Rx)
	if err != nil || b.Purging {
		return err
	}
	goal := min(t.Total, t.Moved+b.Messages)
	if err := q.moveBatch(tx, t, min(goal, t.Moved+cmp.Or(t.Rate, batchMessages)), destinations); err != nil {
		return err
	}
	switch {
	case t.Failure != "":
		t.Status = failed
	case t.Moved == goal:
		t.Status = completed
	case tx.Now().Sub(t.Started) > maxMoveTime:
		t.Status, t.Failure = failed, "The task did not finish within 36 hours."
	}
	return t.Save(tx)
}

func (q *Queue) moveBatch(tx traffic.Tx, t *Move, goal int64, destinations map[string]*Queue) error {
	now := tx.Now().UnixMilli()
	for size := int64(0); t.Moved < goal && size < batchBytes; t.Moved++ {
		heads, err := q.query(tx, visibleHeads, now, 1)
		if err != nil || len(heads) == 0 {
			return err
		}
		m := heads[0]
		if intact, err := q.readBody(tx, m); !intact {
			return err
		}
		to, allowed := destinations[cmp.Or(t.DestinationARN, m.SourceARN)]
		if to == nil {
			if t.Failure = "CouldNotDetermineMessageSource"; allowed {
				t.Failure = "AWS.SimpleQueueService.NonExistentQueue"
			}
			return nil
		}
		size += m.size
		renewed := Message{Seq: m.Seq, Group: m.Group, Data: m.Data, size: m.size, ID: uuid.New().String(), Sent: now,
			Visible: now + 1000*to.Delay}
		if err := q.move(tx, &renewed, to); err != nil {
			return err
		}
	}
	return nil
}

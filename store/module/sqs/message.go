package sqs

import (
	"cmp"
	"fmt"

	"eucad/store/cloud"
	"eucad/store/module/dedup"
	"eucad/store/sql/sqldb"
	"eucad/store/traffic"
)

// overhead is what a message's rows and index entries count towards ByteQuota.
const overhead = 256

// A Message is a message in a queue.
type Message struct {
	Seq           int64  // ascending within its queue
	Group         string // only in a FIFO queue
	Sent, Visible int64

	Receives, FirstReceived, LastReceived int64

	ID        string
	SourceARN string // the queue that moved it to this dead-letter queue
	Data      []byte // its body and attributes, perhaps encrypted

	size int64
}

// Send adds a message with an ID, a Group and Data, which becomes visible after delay seconds. If it is a duplicate,
// m gets the ID and Seq of the original instead. The limits are the owner's.
func (q *Queue) Send(
	tx traffic.Tx, m *Message, deduplicationID string, delay int64, limits *cloud.Limits,
) (duplicate bool, _ error) {
	key := q.ID + " send " + deduplicationID
	if q.DeduplicationScope == "messageGroup" {
		key += " " + m.Group
	}
	if q.FIFO {
		if original, err := dedup.Find(tx, key); err != nil {
			return false, err
		} else if original != "" {
			_, err := fmt.Sscan(original, &m.ID, &m.Seq)
			return true, err
		}
	}
	m.Sent, m.size = tx.Now().UnixMilli(), int64(len(m.Data))+overhead
	m.Visible = m.Sent + 1000*delay
	if err := tx.ChargeQuota(q.AccountID, &ByteQuota, m.size, limits); err != nil {
		return false, err
	}
	if err := q.insert(tx, m); err != nil || !q.FIFO {
		return false, err
	}
	return false, dedup.Put(tx, q.AccountID, key, fmt.Sprint(m.ID, " ", m.Seq))
}

// nextSeq returns a new sequence number, and adds to the count of messages. The numbers keep up with the clock, so
// that after a restore an old receipt handle cannot delete a new message.
func (q *Queue) nextSeq(tx traffic.Tx, added int) (seq int64, err error) {
	err = tx.Row(`INSERT INTO sqs_backlog AS b (queue_id, account_id, arn, last_seq, messages, purged_seq, purged)
		VALUES (?, ?, ?, ?, ?, 0, 0) ON CONFLICT (queue_id) DO UPDATE SET messages = b.messages + excluded.messages,
		last_seq = CASE WHEN excluded.last_seq > b.last_seq THEN excluded.last_seq ELSE b.last_seq + 1 END
		RETURNING last_seq`, q.ID, q.AccountID, q.ARN, tx.Now().UnixMicro(), added).Scan(&seq)
	return seq, err
}

// ofGroup has an order that only the index of groups provides. With = instead of a range, a planner that sees few
// groups could scan the primary key, through all the messages of a blocked group.
const ofGroup = `SELECT seq FROM sqs_message WHERE queue_id = ?1 AND group_id BETWEEN ?2 AND ?2 AND group_id <> ''
	ORDER BY group_id, seq`

func (q *Queue) insert(tx traffic.Tx, m *Message) (err error) {
	var earlier []int64
	if m.Seq, err = q.nextSeq(tx, 1); err == nil && m.Group != "" {
		earlier, err = traffic.Column[int64](tx.Rx, ofGroup+` LIMIT 1`, q.ID, m.Group)
	}
	if err != nil {
		return err
	}
	err = tx.Exec(`INSERT INTO sqs_message (queue_id, head, `+columns+`) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, 0)`,
		q.ID, len(earlier) == 0, m.Seq, m.Group, m.size, m.Sent, m.Visible, m.Receives, m.FirstReceived)
	if err != nil {
		return err
	}
	return tx.Exec(`INSERT INTO sqs_body (queue_id, seq, message_id, source_arn, data, checksum)
		VALUES (?, ?, ?, ?, ?, ?)`,
		q.ID, m.Seq, m.ID, m.SourceARN, m.Data, traffic.Checksum([]byte(m.ID), []byte(m.SourceARN), m.Data))
}

const (
	columns        = `seq, group_id, size, sent, visible, receives, first_received, last_received`
	selectMessages = `SELECT ` + columns + ` FROM sqs_message WHERE queue_id = ?1 AND `
)

// query returns messages without their bodies.
func (q *Queue) query(tx traffic.Tx, query string, args ...any) (all []*Message, err error) {
	err = tx.Each(func(r sqldb.Row) error {
		m := new(Message)
		all = append(all, m)
		return r.Scan(&m.Seq, &m.Group, &m.size, &m.Sent, &m.Visible, &m.Receives, &m.FirstReceived,
			&m.LastReceived)
	}, query, append([]any{q.ID}, args...)...)
	return all, err
}

// Find returns a message without its body, or nil.
func (q *Queue) Find(tx traffic.Tx, seq int64) (*Message, error) {
	found, err := q.query(tx, selectMessages+`seq = ?2`, seq)
	return cmp.Or(found...), err
}

// readBody sets a damaged message aside, so that it is neither delivered nor blocks its group.
func (q *Queue) readBody(tx traffic.Tx, m *Message) (intact bool, _ error) {
	var checksum int64
	err := tx.Row(`SELECT message_id, source_arn, data, checksum FROM sqs_body WHERE queue_id = ? AND seq = ?`,
		q.ID, m.Seq).Scan(&m.ID, &m.SourceARN, &m.Data, &checksum)
	if err != nil {
		return false, fmt.Errorf("read message %d of %s: %w", m.Seq, q.ARN, err)
	}
	if traffic.Intact(checksum, []byte(m.ID), []byte(m.SourceARN), m.Data) {
		return true, nil
	}
	if err := tx.SetAside(q.AccountID, "the message "+m.ID+" in "+q.ARN, m.Data); err != nil {
		return false, err
	}
	return false, q.Delete(tx, m)
}

// Update stores a message's visibility and receive count.
func (q *Queue) Update(tx traffic.Tx, m *Message) error {
	return tx.Exec(`UPDATE sqs_message SET visible = ?, receives = ?, first_received = ?, last_received = ?
		WHERE queue_id = ? AND seq = ?`, m.Visible, m.Receives, m.FirstReceived, m.LastReceived, q.ID, m.Seq)
}

// Delete deletes a message that this transaction has read.
func (q *Queue) Delete(tx traffic.Tx, m *Message) error {
	if err := q.remove(tx, m); err != nil {
		return err
	}
	return tx.Charge(q.AccountID, ByteQuota.Kind, -m.size, traffic.NoLimit)
}

func (q *Queue) remove(tx traffic.Tx, m *Message) error {
	for _, table := range []string{"sqs_message", "sqs_body"} {
		if err := tx.Exec(`DELETE FROM `+table+` WHERE queue_id = ? AND seq = ?`, q.ID, m.Seq); err != nil {
			return err
		}
	}
	err := tx.Exec(`UPDATE sqs_backlog SET messages = messages - 1 WHERE queue_id = ?`, q.ID)
	if err != nil || m.Group == "" {
		return err
	}
	return tx.Exec(`UPDATE sqs_message SET head = 1 WHERE queue_id = ?1 AND seq = (`+ofGroup+` LIMIT 1)`, q.ID, m.Group)
}

// move puts a message with its body at the end of another queue of the account.
func (q *Queue) move(tx traffic.Tx, m *Message, to *Queue) error {
	if err := q.remove(tx, m); err != nil {
		return err
	}
	return to.insert(tx, m)
}

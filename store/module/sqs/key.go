package sqs

import (
	"context"

	"eucad/store"
	"eucad/store/module/envelope"
	"eucad/store/module/kms"
	"eucad/store/sql/sqldb"
	"eucad/store/traffic"
)

// ContextKey names the queue in KMS's encryption context.
const ContextKey = "aws:sqs:arn"

// A DataKey is under a KMS key, and encrypts messages that are in a queue.
type DataKey struct {
	Account, QueueARN string
	KeyID             string // "" if the data key is damaged

	queueID string
	header  envelope.Header
}

// DataKeys reads all messages, because each keeps the key of the queue and the time at which it was sent.
func DataKeys(rx traffic.Rx) (all []DataKey, err error) {
	seen := map[[2]string]bool{}
	err = rx.Each(func(r sqldb.Row) error {
		var k DataKey
		var start []byte
		if err := r.Scan(&k.Account, &k.QueueARN, &k.queueID, &start); err != nil {
			return err
		}
		k.header, _, _ = envelope.Parse(start) // Check reports any damage
		if id := [2]string{k.queueID, string(k.header.Wrapped)}; !seen[id] {
			k.KeyID, seen[id] = k.header.KeyID(), true
			all = append(all, k)
		}
		return nil
	}, `SELECT account_id, arn, queue_id, substr(data, 1, ?) FROM sqs_backlog JOIN sqs_body USING (queue_id)
		WHERE seq > purged_seq AND substr(data, 1, 1) = ?`, envelope.MaxHeader, []byte{envelope.UnderKMS})
	return all, err
}

// Needed reports whether k's queue exists. A deleted queue's messages stay until they are swept.
func (k *DataKey) Needed(ctx context.Context, rx store.Rx) (bool, error) {
	q, _, err := Queues.Find(ctx, rx, k.QueueARN)
	return q.ID == k.queueID, err
}

// Check is kms.Check for k.
func (k *DataKey) Check(ctx context.Context, rx store.Rx) error {
	return kms.Check(ctx, rx, k.header.Wrapped, kms.Context{ContextKey: k.header.ARN})
}

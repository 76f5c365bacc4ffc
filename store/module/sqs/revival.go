package sqs

import (
	"eucad/store"
	"eucad/store/traffic"
)

var revival = store.RevivalPolicy{
	Rules: []store.RevivalRule{store.ReviveIf(Queues, func(q *Queue) bool {
		q.Policy = store.DenyStatements(q.Policy)
		return true
	})},
	Items: []store.Item{{Noun: "queue", Table: Queues,
		Note: "A restored queue delivers all of the backup's messages, also those that were consumed after it."}},
}

// TrafficID implements store.TrafficOwner.
func (q *Queue) TrafficID() string { return q.ID }

var content = traffic.Content{
	Tables: []traffic.ContentTable{
		{Name: "sqs_backlog", ID: "queue_id"},
		{Name: "sqs_message", ID: "queue_id", Charges: map[string]string{ByteQuota.Kind: "size"},
			Reset: map[string]string{"sent": "1000 * unixepoch()"}}, // or an older backup's would expire at once
		{Name: "sqs_body", ID: "queue_id"},
	},
	CancelOrders: []string{`DELETE FROM sqs_move`},
}

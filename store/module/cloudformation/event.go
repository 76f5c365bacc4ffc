package cloudformation

import (
	"context"
	"fmt"

	"eucad/store"
)

// maxEvents is how many of a stack's events outlast an operation.
const maxEvents = 10_000

// An EventBatch has the events of one transaction, which makes a large stack's events cheap to write.
type EventBatch struct {
	ID, AccountID, StackID string
	First                  int64 // the number of its first event; a stack's first is 0
	Sealed                 []byte
}

// EventBatches are those of all stacks.
var EventBatches = store.NewTable(part(KindEvents),
	func(b *EventBatch) (id, account string) { return b.ID, b.AccountID },
	store.Column[EventBatch]{Name: "stack_id", Value: func(b *EventBatch) any { return b.StackID }},
	store.Column[EventBatch]{Name: "first", Value: func(b *EventBatch) any { return b.First }},
)

// NextBatch returns an empty batch for the stack's next events.
func (s *Stack) NextBatch() EventBatch {
	return EventBatch{ID: Key(s.ID, fmt.Sprintf("%012d", s.Events)), AccountID: s.AccountID, StackID: s.ID,
		First: s.Events}
}

// BatchBefore returns the batch that has the last event before a number, or nil.
func BatchBefore(ctx context.Context, rx store.Rx, stackID string, number int64) (*EventBatch, error) {
	return first(EventBatches.First(ctx, rx, `SELECT body FROM cloudformation_events WHERE stack_id = ? AND first < ?
		ORDER BY first DESC LIMIT 1`, stackID, number))
}

// ForgetEvents deletes a stack's oldest events.
func ForgetEvents(ctx context.Context, tx store.Tx, s *Stack) error {
	old, err := EventBatches.Query(ctx, tx, EventBatches.Where("stack_id = ? AND first < ?"), s.ID, s.Events-maxEvents)
	return deleteAll(ctx, tx, EventBatches, old, err)
}

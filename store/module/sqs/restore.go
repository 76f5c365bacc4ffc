package sqs

import (
	"context"

	"eucad/store"
)

// encrypted serves only restores. The store holds no data keys of queues; see DataKeys.
var encrypted = store.Encrypted{Noun: "queue", OnlyNew: true, ReadReplaced: readReplaced,
	EachKeyUse:        func(context.Context, store.Reader, func(_, _, _ string)) error { return nil },
	EachUndecryptable: func(context.Context, store.Rx, func(string, bool, error)) error { return nil },
}

// readReplaced keeps the queues that a restored store lacks, because their messages outlive the restore.
func readReplaced(file string) (found []*store.ReplacedResource, err error) {
	all, err := store.ReadReplacedRows(Queues, file)
	for _, q := range all {
		found = append(found,
			&store.ReplacedResource{Account: q.AccountID, Name: q.AccountID + "/" + q.Name, KeepIfNewer: q.keepIfAbsent})
	}
	return found, err
}

func (q *Queue) keepIfAbsent(ctx context.Context, tx store.Tx) (bool, error) {
	if _, exists, err := Queues.Find(ctx, tx, q.ARN); exists || err != nil {
		return false, err
	}
	return true, Queues.Put(ctx, tx, *q)
}

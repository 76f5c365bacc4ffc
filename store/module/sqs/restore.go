package sqs

import (
	"context"

	"eucad/store"
	"eucad/store/traffic"
)

// encrypted serves only restores. The store holds no data keys of queues; see DataKeys.
var encrypted = store.Encrypted{Noun: "queue", OnlyNew: true, ReadReplaced: readReplaced,
	EachKeyUse:        func(context.Context, store.Reader, func(_, _, _ string)) error { return nil },
	EachUndecryptable: func(context.Context, store.Rx, func(string, bool, error)) error { return nil },
}

// readReplaced keeps the queues that a restored store lacks, because their messages outlive the restore.
func readReplaced(file store.ReplacedStore) (found []*store.ReplacedResource, err error) {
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

var restorePolicies = []store.RestorePolicy{store.Merge(Queues, mergeQueue)}

var restoreRules = []store.RestoreRule{keepRecreated}

func mergeQueue(q, newest *Queue) {
	deleted := newest.ARN == "" || newest.ID != q.ID
	store.MergeResourcePolicy(&q.Policy, &q.Bindings, newest.Policy, newest.Bindings, deleted)
	if !deleted {
		q.Retention = max(q.Retention, newest.Retention)
		q.RedrivePermission, q.RedriveSources = newest.RedrivePermission, newest.RedriveSources
		if q.DeadLetterARN != "" {
			q.DeadLetterARN, q.MaxReceives = newest.DeadLetterARN, newest.MaxReceives
		}
		if newest.KeyID != "" { // its policy restricts who can read
			q.KeyID, q.KeyReuse, q.ManagedSSE = newest.KeyID, newest.KeyReuse, newest.ManagedSSE
		}
	}
}

// keepRecreated takes the queues that were deleted and created again since the backup, if the messages database is
// kept. That has their messages, and no longer those of their predecessors.
func keepRecreated(ctx context.Context, r *store.Restoration) error {
	return store.KeepRecreated(ctx, r, Queues, string(traffic.Messages), func(q *Queue) string { return q.ID })
}

package sqs

import (
	"context"
	"unicode/utf8"

	"eucad/api/service/tags"
	"eucad/api/sqs/wire"
	"eucad/store"
	"eucad/store/module/sqs"
)

var tagRules = tags.Rules{Invalid: invalidParameter, TooMany: invalidParameter}

func addTags(ctx context.Context, q *sqs.Queue, list tags.List) error {
	for _, t := range list {
		if utf8.RuneCountInString(t.Key) > 128 || utf8.RuneCountInString(t.Value) > 256 {
			return invalid("Tags", t.Key, "A key can have 128 characters, and a value 256.")
		}
	}
	return tagRules.Add(ctx, &q.Tags, list)
}

func (s *server) tagQueue(ctx context.Context, tx store.Tx, in *wire.TagQueueInput) (*wire.TagQueueOutput, error) {
	list := tags.FromMap(in.Tags)
	q, err := s.open(ctx, tx.Rx, "TagQueue", *in.QueueUrl, list.Keys()...)
	if err != nil {
		return nil, err
	}
	if err := addTags(ctx, &q.Queue, list); err != nil {
		return nil, err
	}
	return nil, sqs.Queues.Put(ctx, tx, q.Queue)
}

func (s *server) untagQueue(
	ctx context.Context, tx store.Tx, in *wire.UntagQueueInput,
) (*wire.UntagQueueOutput, error) {
	q, err := s.open(ctx, tx.Rx, "UntagQueue", *in.QueueUrl, tags.RemovedKeys(in.TagKeys)...)
	if err != nil {
		return nil, err
	}
	if err := tagRules.Remove(ctx, q.Tags, in.TagKeys); err != nil {
		return nil, err
	}
	return nil, sqs.Queues.Put(ctx, tx, q.Queue)
}

func (s *server) listQueueTags(
	ctx context.Context, rx store.Rx, in *wire.ListQueueTagsInput,
) (*wire.ListQueueTagsOutput, error) {
	q, err := s.open(ctx, rx, "ListQueueTags", *in.QueueUrl)
	if err != nil {
		return nil, err
	}
	return &wire.ListQueueTagsOutput{Tags: q.Tags}, nil
}

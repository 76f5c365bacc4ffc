package lambda

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"eucad/api/service"
	sqs "eucad/api/sqs/wire"
	"eucad/store/base/budget"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

const longPoll = 20 * time.Second // the most that SQS allows

// A batch has messages for one call, or for several if the last receive has made it too large.
type batch struct {
	*eventSource
	messages []message
	bytes    int // pollers.hold has counted them
}

// gather returns a batch once it is full or its window has ended. After an error, it may still have messages.
func (p *poller) gather(ctx context.Context, last *eventSource) (b batch, err error) {
	if b.eventSource, err = p.readSource(ctx, last); err != nil {
		return b, err
	}
	if b.concurrency() <= 0 { // receiving would only drive the messages to the dead-letter queue
		return b, cloud.Faultf(tooManyRequests, "The function has no concurrency.")
	}
	var opened time.Time
	for wait := longPoll; wait >= 0; {
		before := b.bytes
		err := p.receive(ctx, &b, min(wait, longPoll))
		room := p.hold(p.account, b.bytes-before)
		if err != nil || !room || b.messages == nil || int64(len(b.messages)) >= b.BatchSize || b.bytes >= maxPayload {
			return b, err
		}
		if opened.IsZero() {
			opened = p.DB.Clock().Now()
		}
		left := time.Duration(b.WindowSeconds)*time.Second - clock.Since(p.DB.Clock(), opened)
		if wait = left.Round(time.Second); wait == 0 {
			break
		}
	}
	return b, nil
}

// receive adds the messages of one request to a batch, and deletes those that no filter matches.
func (p *poller) receive(ctx context.Context, b *batch, wait time.Duration) error {
	ctx, work := p.Budget.Begin(ctx, p.account, budget.Background)
	defer work.End()
	role, err := p.asRole(ctx, b.eventSource)
	if err != nil {
		return err
	}
	all := []string{"All"}
	out, err := service.Call[sqs.ReceiveMessageOutput](role, p.Client, &sqs.ReceiveMessageInput{QueueUrl: &b.SourceARN,
		MaxNumberOfMessages: new(min(defaultBatch, b.BatchSize-int64(len(b.messages)))),
		WaitTimeSeconds:     new(int64(wait / time.Second)), MessageAttributeNames: all, AttributeNames: all}, "")
	if err != nil || len(out.Messages) == 0 {
		return cmp.Or(err, ctx.Err())
	}
	src, err := p.readSource(ctx, b.eventSource) // it may have changed during the wait
	if err != nil {
		return err
	}
	b.eventSource = src
	var unwanted []message
	for _, received := range out.Messages {
		m := newMessage(&received, b.SourceARN, p.Site.Region)
		switch wanted, err := m.passes(ctx, b.filters); {
		case err != nil:
			return err
		case wanted:
			b.add(m)
		default:
			unwanted = append(unwanted, m)
		}
	}
	return p.deleteMessages(ctx, b.eventSource, unwanted)
}

// add replaces a message that has become visible again during the window.
func (b *batch) add(m message) {
	if i := slices.IndexFunc(b.messages, func(old message) bool { return old.id == m.id }); i >= 0 {
		b.bytes -= len(b.messages[i].record)
		b.messages = slices.Delete(b.messages, i, i+1)
	}
	b.messages, b.bytes = append(b.messages, m), b.bytes+len(m.record)
}

func (p *poller) deleteMessages(ctx context.Context, src *eventSource, all []message) error {
	if len(all) == 0 {
		return nil
	}
	role, err := p.asRole(ctx, src)
	if err != nil {
		return err
	}
	for some := range slices.Chunk(all, defaultBatch) {
		in := &sqs.DeleteMessageBatchInput{QueueUrl: &src.SourceARN}
		for i, m := range some {
			in.Entries = append(in.Entries,
				sqs.DeleteMessageBatchRequestEntry{Id: new(strconv.Itoa(i)), ReceiptHandle: &m.handle})
		}
		out, err := service.Call[sqs.DeleteMessageBatchOutput](role, p.Client, in, "")
		if err != nil {
			return err
		}
		if len(out.Failed) > 0 { // in a FIFO queue, they have become visible again
			return cloud.Faultf(*out.Failed[0].Code, "%d messages could not be deleted.", len(out.Failed))
		}
	}
	return nil
}

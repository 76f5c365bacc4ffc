package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"eucad/api/service"
	sns "eucad/api/sns/wire"
	sqs "eucad/api/sqs/wire"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/cloud"
)

// Send makes one attempt at once, for a test message. Call it outside transactions.
func (q *Queue) Send(ctx context.Context, d Delivery) error { return q.send(ctx, &d) }

var errRole = errors.New("assume the role")

func (q *Queue) send(ctx context.Context, d *Delivery) (err error) {
	sender := q.senders[cmp.Or(d.Kind, arn.Parse(d.Target).Service)]
	if sender == nil {
		return Reject("NO_RESOURCE", "This cloud cannot deliver to "+cloud.Clip(d.Target)+".")
	}
	source := service.Source{Service: d.Service, Account: d.Account, ARN: d.SourceARN}
	if d.RoleARN == "" {
		ctx = q.deps.AsService(ctx, source)
	} else if ctx, err = q.deps.AsRole(ctx, source, d.RoleARN, d.Origin); err != nil {
		return fmt.Errorf("%w: %w", errRole, err)
	}
	return sender(service.WithTraceHeader(ctx, d.TraceHeader), d)
}

// sendDeadLetter keeps the messages of revoked work within their account. A dead letter needs no role, so it would
// otherwise still take them to a queue that the revoked credentials chose.
func (q *Queue) sendDeadLetter(ctx context.Context, d *Delivery) error {
	if arn.Parse(d.Target).Account != d.Account {
		err := q.deps.DB.Read(ctx, func(rx store.Rx) error { return service.CheckOrigin(ctx, rx, d.Origin) })
		if err != nil {
			return err
		}
	}
	return q.send(ctx, d)
}

func (q *Queue) sendToQueue(ctx context.Context, d *Delivery) error {
	in := &sqs.SendMessageInput{QueueUrl: &d.Target, MessageBody: &d.Body,
		MessageGroupId: service.Optional(d.Group), MessageDeduplicationId: service.Optional(d.DeduplicationID)}
	if d.TraceHeader != "" {
		in.MessageSystemAttributes = map[string]sqs.MessageSystemAttributeValue{
			"AWSTraceHeader": {DataType: new("String"), StringValue: &d.TraceHeader}}
	}
	if len(d.Attributes) > 0 {
		in.MessageAttributes = map[string]sqs.MessageAttributeValue{}
	}
	for name, a := range d.Attributes {
		in.MessageAttributes[name] = sqs.MessageAttributeValue{DataType: &a.Type,
			StringValue: service.Optional(a.Value), BinaryValue: a.Binary}
	}
	_, err := service.Call[sqs.SendMessageOutput](ctx, q.deps.Client, in, "")
	return err
}

func (q *Queue) sendToTopic(ctx context.Context, d *Delivery) error {
	in := &sns.PublishInput{TopicArn: &d.Target, Message: &d.Body, Subject: service.Optional(d.Subject),
		MessageGroupId: service.Optional(d.Group), MessageDeduplicationId: service.Optional(d.DeduplicationID)}
	if len(d.Attributes) > 0 {
		in.MessageAttributes = map[string]sns.MessageAttributeValue{}
	}
	for name, a := range d.Attributes {
		in.MessageAttributes[name] = sns.MessageAttributeValue{DataType: &a.Type,
			StringValue: service.Optional(a.Value), BinaryValue: a.Binary}
	}
	_, err := service.Call[sns.PublishOutput](ctx, q.deps.Client, in, "")
	return err
}

package sqs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"eucad/api/authz"
	"eucad/api/delivery"
	"eucad/api/messaging"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/sqs/wire"
	"eucad/store/cloud"
	"eucad/store/module/sqs"
	"eucad/store/traffic"
)

// An outgoing is a message that is being sent.
type outgoing struct {
	content
	entry     *wire.SendMessageBatchRequestEntry
	system    messaging.Attributes
	stored    sqs.Message
	duplicate bool
}

func (s *server) sendMessage(ctx context.Context, in *wire.SendMessageInput) (*wire.SendMessageOutput, error) {
	q, err := s.use(ctx, "SendMessage", *in.QueueUrl)
	if err != nil {
		return nil, err
	}
	m := newOutgoing(&wire.SendMessageBatchRequestEntry{MessageBody: in.MessageBody, DelaySeconds: in.DelaySeconds,
		MessageAttributes: in.MessageAttributes, MessageSystemAttributes: in.MessageSystemAttributes,
		MessageDeduplicationId: in.MessageDeduplicationId, MessageGroupId: in.MessageGroupId})
	if err := cmp.Or(m.check(q), m.checkOrdering(q)); err != nil {
		return nil, err
	}
	if err := s.send(ctx, q, m); err != nil {
		return nil, err
	}
	r := m.result(q)
	return &wire.SendMessageOutput{MessageId: r.MessageId, SequenceNumber: r.SequenceNumber,
		MD5OfMessageBody: r.MD5OfMessageBody, MD5OfMessageAttributes: r.MD5OfMessageAttributes,
		MD5OfMessageSystemAttributes: r.MD5OfMessageSystemAttributes}, nil
}

func (s *server) sendMessageBatch(
	ctx context.Context, in *wire.SendMessageBatchInput,
) (*wire.SendMessageBatchOutput, error) {
	q, err := s.use(ctx, "SendMessage", *in.QueueUrl)
	ids := service.Convert(in.Entries, func(e *wire.SendMessageBatchRequestEntry) string { return *e.Id })
	if err = cmp.Or(err, messaging.CheckBatch(ids)); err != nil {
		return nil, err
	}
	out, size := &wire.SendMessageBatchOutput{Failed: []wire.BatchResultErrorEntry{}}, 0
	var valid []*outgoing
	for _, m := range service.Convert(in.Entries, newOutgoing) {
		if f, ok := errors.AsType[*cloud.Fault](m.checkOrdering(q)); ok { // a gap would break the order of the others
			return nil, cloud.Faultf(invalidParameter, "%s", f.Msg)
		}
		size += m.size()
		if err := m.check(q); err != nil {
			out.Failed = append(out.Failed, failedEntry(*m.entry.Id, err))
		} else {
			valid = append(valid, m)
		}
	}
	if size > maxMessageSize {
		return nil, cloud.Faultf("BatchRequestTooLong",
			"Batch requests cannot be longer than %d bytes. You have sent %d bytes.", maxMessageSize, size)
	}
	err = s.send(ctx, q, valid...)
	out.Successful = service.Convert(valid, func(m **outgoing) wire.SendMessageBatchResultEntry { return (*m).result(q) })
	return out, err
}

func failedEntry(id string, fault error) wire.BatchResultErrorEntry {
	f, _ := errors.AsType[*cloud.Fault](fault)
	return wire.BatchResultErrorEntry{Id: &id, Code: &f.Code, Message: &f.Msg, SenderFault: new(true)}
}

func newOutgoing(e *wire.SendMessageBatchRequestEntry) *outgoing {
	m := &outgoing{entry: e, content: content{body: *e.MessageBody, Attributes: messaging.Attributes{},
		Group: query.Val(e.MessageGroupId), DeduplicationID: query.Val(e.MessageDeduplicationId)}}
	for name, a := range e.MessageAttributes {
		m.Attributes[name] = messaging.Attribute{Type: *a.DataType, Text: query.Val(a.StringValue), Binary: a.BinaryValue}
	}
	for name, a := range e.MessageSystemAttributes { // the model allows only one name
		m.TraceHeader = query.Val(a.StringValue)
		m.system = messaging.Attributes{name: {Type: *a.DataType, Text: m.TraceHeader, Binary: a.BinaryValue}}
	}
	return m
}

func (m *outgoing) check(q *queue) error {
	switch problem := cmp.Or(m.Attributes.Problem(), m.system.Problem()); {
	case m.body == "":
		return missing("MessageBody")
	case int64(m.size()) > q.MaxSize:
		return cloud.Faultf(invalidParameter,
			"One or more parameters are invalid. Reason: Message must be shorter than %d bytes.", q.MaxSize)
	case !messaging.IsText(m.body):
		return cloud.Faultf("InvalidMessageContents", "Invalid characters found. Valid unicode characters are "+
			"#x9 | #xA | #xD | #x20 to #xD7FF | #xE000 to #xFFFD | #x10000 to #x10FFFF")
	case len(m.Attributes) > 10:
		return cloud.Faultf(invalidParameter, "Number of message attributes [%d] exceeds the allowed maximum [10].",
			len(m.Attributes))
	case problem != "":
		return cloud.Faultf(invalidParameter, "%s", problem)
	case m.system != nil && (m.TraceHeader == "" || len(m.TraceHeader) > messaging.MaxTraceHeader):
		return invalid("AWSTraceHeader", m.TraceHeader, "Must be a string of at most 1024 bytes.")
	}
	return checkRange("DelaySeconds", m.entry.DelaySeconds, 0, maxDelay)
}

// checkOrdering validates the parameters that depend on the type of the queue.
func (m *outgoing) checkOrdering(q *queue) error {
	const wrongType = "The request include parameter that is not valid for this queue type."
	switch e := m.entry; {
	case !q.FIFO && e.MessageDeduplicationId != nil:
		return invalid("MessageDeduplicationId", m.DeduplicationID, wrongType)
	case q.FIFO && query.Val(e.DelaySeconds) != 0:
		return invalid("DelaySeconds", fmt.Sprint(*e.DelaySeconds), wrongType)
	case q.FIFO && e.MessageGroupId == nil:
		return missing("MessageGroupId")
	case q.FIFO && e.MessageDeduplicationId == nil && !q.ContentDeduplication:
		return cloud.Faultf(invalidParameter,
			"The queue should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly")
	default:
		return cmp.Or(checkToken("MessageGroupId", e.MessageGroupId),
			checkToken("MessageDeduplicationId", e.MessageDeduplicationId))
	}
}

func checkToken(name string, value *string) error {
	if value == nil || messaging.IsToken(*value) {
		return nil
	}
	return invalid(name, *value, name+" can only include alphanumeric and punctuation characters. 1 to 128 in length.")
}

func checkRange(name string, value *int64, low, high int64) error {
	if value == nil || low <= *value && *value <= high {
		return nil
	}
	return invalid(name, fmt.Sprint(*value), fmt.Sprintf("Must be between %d and %d, if provided.", low, high))
}

func seconds(n int64) time.Duration { return time.Duration(n) * time.Second }

func (s *server) encrypt(ctx context.Context, q *queue, m *outgoing) (err error) {
	c := authz.From(ctx)
	_, user := c.Principal.Identity(c.Account)
	if m.Sender, m.stored.ID = cmp.Or(c.ServicePrincipal, user), protocol.NewID(); q.FIFO {
		if m.stored.Group = m.Group; m.DeduplicationID == "" {
			m.DeduplicationID = messaging.ContentID(m.body)
		}
	}
	m.stored.Data, err = s.cipher.Encrypt(ctx, messaging.Encryption{ARN: q.ARN, Account: q.AccountID, KeyID: q.KeyID,
		StoreKey: q.ManagedSSE, Reuse: seconds(q.KeyReuse)}, m.encode())
	return err
}

// send stores valid messages in one transaction.
func (s *server) send(ctx context.Context, q *queue, all ...*outgoing) error {
	size := 0
	for _, m := range all {
		size += m.size()
		if m.system == nil {
			m.TraceHeader = messaging.TraceHeader(service.TraceHeader(ctx))
		}
		if err := s.encrypt(ctx, q, m); err != nil {
			return err
		}
	}
	err := s.write(ctx, q, func(tx traffic.Tx) (err error) {
		for _, m := range all {
			delay := q.Delay
			if m.entry.DelaySeconds != nil && !q.FIFO {
				delay = *m.entry.DelaySeconds
			}
			if m.duplicate, err = q.Send(tx, &m.stored, m.DeduplicationID, delay, &q.Limits); err != nil {
				return err
			}
		}
		return delivery.Complete(ctx, tx)
	})
	if errors.Is(err, traffic.ErrShare) {
		return traffic.ShareFault(&sqs.ByteQuota)
	} else if errors.Is(err, traffic.ErrQuota) {
		return cloud.Faultf("OverLimit", "The queues of this account are limited to %d bytes. Delete messages, or ask "+
			"the operator to raise the limit '%s'.", q.Limits.OfQuota(&sqs.ByteQuota), sqs.ByteQuota.Kind)
	} else if err != nil {
		return err
	}
	for _, m := range all {
		if m.duplicate {
			s.record(&q.Queue, "NumberOfDeduplicatedSentMessages", "Count", 1)
		} else {
			s.record(&q.Queue, metricSent, "Count", 1)
			s.record(&q.Queue, "SentMessageSize", "Bytes", int64(m.size()))
		}
	}
	s.countRequest(q, size)
	return nil
}

func (m *outgoing) result(q *queue) wire.SendMessageBatchResultEntry {
	r := wire.SendMessageBatchResultEntry{Id: m.entry.Id, MessageId: &m.stored.ID,
		MD5OfMessageBody: digest([]byte(m.body)), MD5OfMessageAttributes: digestOf(m.Attributes),
		MD5OfMessageSystemAttributes: digestOf(m.system)}
	if q.FIFO {
		r.SequenceNumber = new(messaging.SequenceNumber(m.stored.Seq))
	}
	return r
}

package sns

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"eucad/api/delivery"
	"eucad/api/messaging"
	"eucad/api/pattern"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/sns/wire"
	"eucad/store/base/budget"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
	"eucad/store/module/dedup"
	"eucad/store/module/sns"
	"eucad/store/traffic"
)

// keyReuse is how long AWS uses a data key for a topic.
const keyReuse = 5 * time.Minute

func (s *server) publish(ctx context.Context, in *wire.PublishInput) (*wire.PublishOutput, error) {
	arn := cmp.Or(query.Val(in.TopicArn), query.Val(in.TargetArn))
	if arn == "" || query.Val(in.TopicArn) != "" && query.Val(in.TargetArn) != "" {
		return nil, invalid("TopicArn or TargetArn Reason: exactly one is required")
	}
	if strings.Contains(arn, ":endpoint/") {
		return nil, invalid("TargetArn Reason: Mobile endpoints are not supported by this cloud")
	}
	t, err := s.topicToPublish(ctx, arn)
	if err != nil {
		return nil, err
	}
	m := newPublication(&wire.PublishBatchRequestEntry{Message: in.Message, Subject: in.Subject,
		MessageStructure: in.MessageStructure, MessageAttributes: in.MessageAttributes,
		MessageDeduplicationId: in.MessageDeduplicationId, MessageGroupId: in.MessageGroupId})
	err = s.publishAll(ctx, t, m)
	return &wire.PublishOutput{MessageId: &m.id, SequenceNumber: service.Optional(m.sequence)}, err
}

// publishBatch refuses the whole batch if one entry is invalid, as AWS does.
func (s *server) publishBatch(ctx context.Context, in *wire.PublishBatchInput) (*wire.PublishBatchOutput, error) {
	t, err := s.topicToPublish(ctx, *in.TopicArn)
	ids := service.Convert(in.PublishBatchRequestEntries, func(e *wire.PublishBatchRequestEntry) string { return *e.Id })
	if err = cmp.Or(err, messaging.CheckBatch(ids)); err != nil {
		return nil, err
	}
	all := service.Convert(in.PublishBatchRequestEntries, newPublication)
	if totalSize(all) > maxMessageSize {
		return nil, cloud.Faultf("BatchRequestTooLong", "The length of all the messages put together is more than the limit.")
	}
	err = s.publishAll(ctx, t, all...)
	out := &wire.PublishBatchOutput{Failed: []wire.BatchResultErrorEntry{}}
	for _, m := range all {
		out.Successful = append(out.Successful,
			wire.PublishBatchResultEntry{Id: m.entry.Id, MessageId: &m.id, SequenceNumber: service.Optional(m.sequence)})
	}
	return out, err
}

func totalSize(all []*publication) (size int) {
	for _, m := range all {
		size += m.size()
	}
	return size
}

func (s *server) topicToPublish(ctx context.Context, arn string) (*topic, error) {
	if err := s.checkARN("TopicArn", arn); err != nil {
		return nil, err
	}
	t, err := s.topics.Get(ctx, arn)
	if err != nil {
		return nil, err
	}
	return t, t.allow(ctx, "Publish")
}

func (s *server) publishAll(ctx context.Context, t *topic, all ...*publication) error {
	_, err := s.encrypt(ctx, t, nil) // the key must be usable even if nobody gets the message
	for _, m := range all {
		if err = cmp.Or(err, m.parse(), m.parseOrdering(t)); err == nil {
			err = s.fanOut(ctx, t, m)
		}
	}
	if err != nil || query.DryRun(ctx) {
		return err
	}
	err = s.Messages.Write(ctx, func(tx traffic.Tx) error {
		for _, m := range all {
			if err := s.enqueue(tx, t, m); err != nil {
				return err
			}
		}
		return delivery.Complete(ctx, tx)
	})
	if errors.Is(err, delivery.ErrFull) {
		return cloud.Faultf("Throttled", "The topic's account has too many messages that await delivery.")
	} else if err != nil {
		return err
	}
	for _, m := range all {
		s.recordPublication(t, m)
	}
	s.CountRequest(usage.SNSRequests, t.AccountID, totalSize(all))
	return nil
}

// encrypt leaves a message of a topic without a key as it is. Package delivery seals all that it stores.
func (s *server) encrypt(ctx context.Context, t *topic, plain []byte) ([]byte, error) {
	e := messaging.Encryption{ARN: t.ARN, Account: t.AccountID, KeyID: t.KeyID, Reuse: keyReuse}
	return s.cipher.Encrypt(ctx, e, plain)
}

// deliverySize is about that of a delivery without its content.
const deliverySize = 512

// fanOut prepares a delivery for each subscriber who wants m. Those with the same body share one signature.
func (s *server) fanOut(ctx context.Context, t *topic, m *publication) (err error) {
	type variant struct {
		body string
		raw  bool
	}
	stored, now := map[variant][]byte{}, s.DB.Now().UTC().Format(query.TimeFormat)
	if err := budget.Admit(ctx, len(t.subscribers)*deliverySize); err != nil {
		return err
	}
	meter, trace := pattern.NewMeter(ctx), messaging.TraceHeader(service.TraceHeader(ctx))
	for _, sub := range t.subscribers {
		if sub.State != sns.Confirmed {
			continue
		}
		if why := m.rejection(sub, meter); meter.Err != nil {
			return meter.Err
		} else if why != "" {
			m.rejections = append(m.rejections, why)
			continue
		}
		v := variant{m.bodyFor(sub), sub.Raw}
		if stored[v] == nil {
			stored[v], err = s.seal(ctx, t, &notification{Raw: v.raw, Attributes: m.attributes,
				TraceHeader: trace, Envelope: &envelope{Type: "Notification", MessageID: m.id,
					TopicARN: t.ARN, Subject: query.Val(m.entry.Subject), Message: v.body, Timestamp: now}})
		}
		if err != nil {
			return err
		}
		d := newDelivery(&sub.Subscription)
		if d.Note, d.Group, d.Rate = stored[v], m.group, int(sub.policy.Throttle.Rate); isFIFOQueue(&sub.Subscription) {
			d.Order, d.DeduplicationID = m.group, m.deduplicationID
		}
		m.deliveries = append(m.deliveries, d)
	}
	return nil
}

func (s *server) seal(ctx context.Context, t *topic, n *notification) ([]byte, error) {
	if !n.Raw && !t.FIFO {
		if err := s.sign(ctx, t, n.Envelope); err != nil {
			return nil, err
		}
	}
	return s.encrypt(ctx, t, []byte(messaging.JSON(n)))
}

func (s *server) enqueue(tx traffic.Tx, t *topic, m *publication) error {
	if t.FIFO {
		if err := m.number(tx, t); err != nil || m.duplicate {
			return err
		}
	}
	return s.deliveries.Enqueue(tx, m.deliveries...)
}

// number gives a FIFO message its sequence number, or a duplicate the ID and number of its original.
func (m *publication) number(tx traffic.Tx, t *topic) error {
	key := t.ID + " " + m.deduplicationID
	if t.ThroughputScope == "MessageGroup" {
		key += " " + m.group
	}
	if original, err := dedup.Find(tx, key); original != "" || err != nil {
		m.id, m.sequence, m.duplicate = strings.Cut(original, " ")
		return err
	}
	n, err := tx.Next("sns", 1)
	if err != nil {
		return err
	}
	m.sequence = messaging.SequenceNumber(n)
	for i := range m.deliveries {
		m.deliveries[i].Subject = m.sequence
	}
	return dedup.Put(tx, t.AccountID, key, m.id+" "+m.sequence)
}

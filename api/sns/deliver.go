package sns

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"

	"eucad/api/authz"
	"eucad/api/delivery"
	"eucad/api/messaging"
	"eucad/api/sns/webhook"
	"eucad/store/base/arn"
	"eucad/store/module/sns"
)

// A notification is what a delivery's Note holds, encrypted. A delivery without one asks for confirmation.
// The sequence number of a FIFO message is known only after the encryption, and so is in the delivery's Subject.
type notification struct {
	Envelope    *envelope
	Raw         bool                 `json:",omitempty"`
	Attributes  messaging.Attributes `json:",omitempty"`
	TraceHeader string               `json:",omitempty"`
}

const (
	// external keeps a Target from being an ARN, so that it gets the workers for slow endpoints.
	external = "external "

	// maxAge is how long AWS tries to reach a queue or a function. Other endpoints have shorter limits of their own.
	maxAge = 23 * 24 * time.Hour
)

// isInCloud reports whether the endpoint is an ARN.
func isInCloud(sub *sns.Subscription) bool { return sub.Protocol == "sqs" || sub.Protocol == "lambda" }

func newDelivery(sub *sns.Subscription) delivery.Delivery {
	d := delivery.Delivery{Account: arn.Parse(sub.ARN).Account, Service: principal, SourceARN: sub.TopicARN,
		Kind: deliveryKind, Target: sub.ARN, MaxAge: maxAge}
	if !isInCloud(sub) {
		d.Target = external + sub.ARN
	}
	return d
}

// deliver is the delivery.Sender of all subscriptions.
func (s *server) deliver(ctx context.Context, d *delivery.Delivery) error {
	t, err := s.topics.Get(ctx, d.SourceARN)
	if err != nil {
		return err
	}
	sub := t.subscribers[strings.TrimPrefix(d.Target, external)]
	if sub == nil || (sub.State == sns.Confirmed) != (d.Note != nil) {
		return delivery.ErrObsolete
	}
	n, err := s.render(ctx, t, sub, d)
	if err != nil {
		return delivery.RetryAfter(keyReuse, err) // a disabled key can be enabled again
	}
	if isInCloud(&sub.Subscription) {
		direct := *d
		direct.Kind, direct.Target = "", sub.Endpoint
		return s.deliveries.Send(ctx, direct)
	}
	if sub.IsEmail() {
		return s.mail(ctx, t, sub, d, n.Envelope)
	}
	return s.post(ctx, sub, d, n)
}

// render gives d its content, which its dead-letter queue also gets if this attempt is the last.
func (s *server) render(ctx context.Context, t *topic, sub *subscriber, d *delivery.Delivery) (*notification, error) {
	if d.Note == nil {
		e := s.confirmation(t, sub, d)
		err := s.sign(ctx, t, e)
		if d.Body = messaging.JSON(e); isFIFOQueue(&sub.Subscription) {
			d.Group, d.DeduplicationID = d.ID, d.ID
		}
		return &notification{Envelope: e}, err
	}
	// The publisher was allowed to decrypt, so only the state of the key matters now.
	owner := authz.NewBackgroundCaller(&authz.Identity{Account: t.AccountID}, "sns", s.Site.Region, nil, s.DB.Now())
	n := new(notification)
	plain, err := s.cipher.Decrypt(authz.With(ctx, owner), d.Note, keyReuse)
	if err == nil {
		err = json.Unmarshal(plain, n)
	}
	if err != nil {
		return nil, err
	}
	e := n.Envelope
	d.TraceHeader = n.TraceHeader
	if d.DeadLetter = sub.DeadLetterARN; n.Raw {
		d.Body, d.Attributes = e.Message, map[string]delivery.Attribute{}
		for name, a := range n.Attributes {
			d.Attributes[name] = delivery.Attribute{Type: a.Type, Value: a.Text, Binary: a.Binary}
		}
		return n, nil
	}
	e.SequenceNumber, e.UnsubscribeURL = d.Subject, s.url("/?Action=Unsubscribe&SubscriptionArn="+sub.ARN)
	e.MessageAttributes = map[string]struct{ Type, Value string }{}
	for name, a := range n.Attributes {
		e.MessageAttributes[name] = struct{ Type, Value string }{a.Type, a.Text + base64.StdEncoding.EncodeToString(a.Binary)}
	}
	if sub.Protocol == "lambda" {
		d.Body = functionEvent(sub.ARN, e)
	} else {
		d.Body = messaging.JSON(e)
	}
	return n, nil
}

func (s *server) post(ctx context.Context, sub *subscriber, d *delivery.Delivery, n *notification) (err error) {
	header := http.Header{"Content-Type": {"text/plain; charset=UTF-8"},
		"User-Agent":             {"Amazon Simple Notification Service Agent"},
		"X-Amz-Sns-Message-Type": {n.Envelope.Type}, "X-Amz-Sns-Message-Id": {n.Envelope.MessageID},
		"X-Amz-Sns-Topic-Arn": {sub.TopicARN}}
	if sub.State != sns.Pending {
		header.Set("X-Amz-Sns-Subscription-Arn", sub.ARN)
	}
	if sub.State == sns.Confirmed {
		header.Set("Content-Type", sub.policy.Request.ContentType)
	}
	if n.Raw {
		header.Set("X-Amz-Sns-Rawdelivery", "true")
	}
	url := []byte(sub.Endpoint)
	if sub.SealedURL != nil {
		if url, err = s.DB.Unseal(sub.SealedURL, sub.TopicARN); err != nil {
			return delivery.Permanent(err)
		}
	}
	switch err := s.Web.Post(ctx, string(url), header, d.Body); {
	case err == nil:
		return nil
	case errors.Is(err, webhook.ErrRefused) || d.Attempts >= sub.policy.Retry.Retries:
		return delivery.Permanent(err)
	default:
		return delivery.RetryAfter(sub.policy.Retry.delay(d.Attempts), err)
	}
}

package sns

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/messaging"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/sns/email"
	"eucad/api/sns/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/sns"
)

func (s *server) subscribe(ctx context.Context, tx store.Tx, in *wire.SubscribeInput) (*wire.SubscribeOutput, error) {
	sub := &sns.Subscription{ARN: *in.TopicArn + ":" + protocol.NewID(), TopicARN: *in.TopicArn, State: sns.Pending,
		AccountID: service.Account(ctx), Principal: authz.From(ctx).Name(), Protocol: strings.ToLower(*in.Protocol),
		Endpoint: query.Val(in.Endpoint)}
	t, err := s.open(ctx, tx.Rx, "Subscribe", sub.TopicARN,
		authz.Key{Name: "sns:Protocol", Values: []string{sub.Protocol}},
		authz.Key{Name: "sns:Endpoint", Values: []string{sub.Endpoint}})
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(s.prepareEndpoint(t, sub), inAttributes(s.configure(sub, in.Attributes))); err != nil {
		return nil, err
	}
	query.FromContext(ctx).Note("Destination", recipient(sub))
	all, err := t.Subscriptions(ctx, tx)
	if err != nil {
		return nil, err
	}
	switch i := slices.IndexFunc(all, sub.SameEndpoint); {
	case i < 0:
		err = cmp.Or(t.Limits.AllowQuota(&sns.FanOutQuota, int64(len(all)), 1),
			tx.Allow(ctx, sub.AccountID, sns.QuotaSubscriptions, 1))
	case all[i].State == sns.Unsubscribed:
		err = sns.Subscriptions.Delete(ctx, tx, all[i])
	case service.IsInternal(ctx): // see createTopic
		err = invalid("Endpoint Reason: The subscription already exists")
	case differ(in.Attributes, subscriptionSettings(&all[i]), subscriptionSettings(sub)):
		err = invalid("Attributes Reason: Subscription already exists with different attributes")
	default:
		all[i].SealedURL = sub.SealedURL // the password may have changed
		sub = &all[i]
	}
	if err != nil {
		return nil, err
	}
	out := &wire.SubscribeOutput{SubscriptionArn: &sub.ARN}
	if sub.State == sns.Pending {
		if sub.AskForConfirmation(tx.Now()); !query.Val(in.ReturnSubscriptionArn) {
			out.SubscriptionArn = new("pending confirmation")
		}
	}
	return out, sns.Subscriptions.Put(ctx, tx, *sub)
}

// prepareEndpoint validates the endpoint of a new subscription. The subscriber's own queue needs no confirmation.
func (s *server) prepareEndpoint(t *topic, sub *sns.Subscription) error {
	switch {
	case slices.Contains([]string{"sms", "application", "firehose"}, sub.Protocol):
		return invalid("The protocol %s is not supported by this cloud. Use sqs, lambda, http, https, email or "+
			"email-json", sub.Protocol)
	case sub.Protocol == "sqs":
		account, name, ok := messaging.ParseARN(sub.Endpoint, "sqs", s.Site.Region)
		if !ok || !messaging.IsName(strings.TrimSuffix(name, ".fifo"), 80) {
			return invalid("SQS endpoint ARN")
		}
		if isFIFOQueue(sub) && !t.FIFO {
			return invalid("Endpoint Reason: FIFO SQS Queues can not be subscribed to standard SNS topics")
		}
		if account == sub.AccountID {
			sub.State, sub.Authenticated = sns.Confirmed, true
		}
	case !sub.IsHTTP() && !sub.IsEmail() && sub.Protocol != "lambda":
		return invalid("Amazon SNS does not support this protocol string: %s", cloud.Clip(sub.Protocol))
	case t.FIFO:
		return invalid("Protocol Reason: Only SQS queues can be subscribed to FIFO topics")
	case sub.Protocol == "lambda":
		return s.prepareFunction(sub)
	case sub.IsHTTP():
		return s.prepareURL(sub)
	case !email.IsAddress(sub.Endpoint):
		return invalid("Email address")
	}
	return nil
}

func isFIFOQueue(sub *sns.Subscription) bool {
	return sub.Protocol == "sqs" && strings.HasSuffix(sub.Endpoint, ".fifo")
}

func (s *server) prepareURL(sub *sns.Subscription) error {
	u, err := url.Parse(sub.Endpoint)
	switch {
	case err != nil || u.Scheme != sub.Protocol || u.Hostname() == "" || len(sub.Endpoint) > 2048:
		return invalid("Endpoint must match the specified protocol")
	case s.Web.Closes(u.Hostname()):
		return cloud.Faultf(cloud.AccessDeniedSNS,
			"Not authorized to subscribe internal endpoints. The operator can allow them with --guests-reach or --sns-reach.")
	case u.User != nil && u.Scheme != "https":
		return invalid("Endpoint Reason: Inline credentials require https")
	}
	if _, ok := u.User.Password(); ok {
		sub.SealedURL = s.DB.Seal([]byte(sub.Endpoint), sub.TopicARN)
		sub.Endpoint = strings.Replace(u.Redacted(), ":xxxxx@", ":****@", 1)
	}
	return nil
}

func (s *server) unsubscribe(
	ctx context.Context, tx store.Tx, in *wire.UnsubscribeInput,
) (*wire.UnsubscribeOutput, error) {
	sub, _, err := s.openSubscription(ctx, tx.Rx, "Unsubscribe", *in.SubscriptionArn)
	switch signed := service.Account(ctx) != ""; {
	case signed && errors.Is(err, errNoSubscription):
		return nil, nil
	case err != nil:
		return nil, err
	case signed:
		return nil, sns.Subscriptions.Delete(ctx, tx, *sub)
	case sub.State == sns.Pending:
		return nil, invalid("SubscriptionArn Reason: Cannot unsubscribe a subscription that is pending confirmation")
	case sub.State == sns.Unsubscribed:
		return nil, nil
	}
	sub.State = sns.Unsubscribed
	sub.AskForConfirmation(tx.Now())
	return nil, sns.Subscriptions.Put(ctx, tx, *sub)
}

func listed(sub *sns.Subscription) wire.Subscription {
	arn := &sub.ARN
	if sub.State != sns.Confirmed {
		arn = &sub.State
	}
	return wire.Subscription{SubscriptionArn: arn, Owner: &sub.AccountID, Protocol: &sub.Protocol,
		Endpoint: &sub.Endpoint, TopicArn: &sub.TopicARN}
}

func (s *server) listSubscriptions(
	ctx context.Context, rx store.Rx, _ *wire.ListSubscriptionsInput,
) (*wire.ListSubscriptionsOutput, error) {
	if err := s.allowList(ctx, "ListSubscriptions"); err != nil {
		return nil, err
	}
	page, err := service.PageFrom(ctx, rx, store.Select(sns.Subscriptions, service.Account(ctx), "id"))
	return &wire.ListSubscriptionsOutput{Subscriptions: service.Convert(page, listed)}, err
}

func (s *server) listSubscriptionsByTopic(
	ctx context.Context, rx store.Rx, in *wire.ListSubscriptionsByTopicInput,
) (*wire.ListSubscriptionsByTopicOutput, error) {
	t, err := s.open(ctx, rx, "ListSubscriptionsByTopic", *in.TopicArn)
	if err != nil {
		return nil, err
	}
	page, err := service.PageFrom(ctx, rx, store.SelectIn(sns.Subscriptions, "topic", t.ARN, "id"))
	return &wire.ListSubscriptionsByTopicOutput{Subscriptions: service.Convert(page, listed)}, err
}

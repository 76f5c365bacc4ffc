package sns

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"eucad/api/authz"
	"eucad/api/messaging"
	"eucad/api/pattern"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/module/sns"
)

// A topic has an empty ID if it does not exist.
type topic struct {
	sns.Topic
	messaging.Access
	subscribers map[string]*subscriber // by ARN
}

// A subscriber is a subscription with its policies parsed.
type subscriber struct {
	sns.Subscription
	filter *pattern.Pattern
	policy deliveryPolicy
}

var (
	errNoTopic        = cloud.Faultf("NotFound", "Topic does not exist")
	errNoSubscription = cloud.Faultf("NotFound", "Subscription does not exist")
)

func load(ctx context.Context, rx store.Rx, topicARN string) (*topic, error) {
	t, _, err := sns.Topics.Find(ctx, rx, topicARN)
	if err != nil {
		return nil, err
	}
	a, err := messaging.LoadAccess(ctx, rx, topicARN, arn.Parse(topicARN).Account, t.Tags, t.Policy, t.Bindings)
	return &topic{Topic: t, Access: a}, err
}

func loadWithSubscribers(ctx context.Context, rx store.Rx, arn string) (*topic, error) {
	t, err := load(ctx, rx, arn)
	if err != nil {
		return nil, err
	}
	all, err := t.Subscriptions(ctx, rx)
	t.subscribers = map[string]*subscriber{}
	for _, sub := range all {
		filter, err := parseFilter(&sub)
		if err != nil {
			return nil, fmt.Errorf("load the filter policy of %s: %w", sub.ARN, err)
		}
		t.subscribers[sub.ARN] = &subscriber{sub, filter, effectivePolicy(&t.Topic, &sub)}
	}
	return t, err
}

func (s *server) arn(account, name string) string {
	return "arn:aws:sns:" + s.Site.Region + ":" + account + ":" + name
}

func (s *server) checkARN(parameter, arn string) error {
	if n := strings.Count(arn, ":") + 1; n < 6 {
		return invalid("%s Reason: An ARN must have at least 6 elements, not %d", parameter, n)
	}
	if _, _, ok := messaging.ParseARN(arn, "sns", s.Site.Region); !ok {
		return invalid("%s", parameter)
	}
	return nil
}

func (t *topic) allow(ctx context.Context, action string, keys ...authz.Key) error {
	if t.ID == "" {
		return t.Missing(ctx, "sns:"+action, errNoTopic, keys...)
	}
	return t.Authorize(ctx, "sns:"+action, keys...)
}

// open returns a topic, if the caller may perform the action.
func (s *server) open(ctx context.Context, rx store.Rx, action, arn string, keys ...authz.Key) (*topic, error) {
	if err := s.checkARN("TopicArn", arn); err != nil {
		return nil, err
	}
	t, err := load(ctx, rx, arn)
	if err != nil {
		return nil, err
	}
	return t, cmp.Or(t.allow(ctx, action, keys...), service.CheckNotHeld(ctx, rx, t.AccountID))
}

// openSubscription returns a subscription and its topic, if the caller may perform the action. Accounts other than the
// topic's need no permission in its policy to manage their own subscriptions.
func (s *server) openSubscription(
	ctx context.Context, rx store.Rx, action, arn string,
) (*sns.Subscription, *topic, error) {
	if err := s.checkARN("SubscriptionArn", arn); err != nil {
		return nil, nil, err
	}
	if strings.Count(arn, ":") != 6 {
		return nil, nil, invalid("SubscriptionId")
	}
	topicARN, caller := arn[:strings.LastIndexByte(arn, ':')], service.Account(ctx)
	t, err := load(ctx, rx, topicARN)
	if err != nil {
		return nil, nil, err
	}
	sub, exists, err := sns.Subscriptions.Find(ctx, rx, arn)
	switch {
	case err != nil:
	case caller == "" && !sub.Authenticated: // the ARN is the secret of an UnsubscribeURL
	case caller != "" && caller == t.AccountID:
		err = t.allow(ctx, action)
	case caller != "" && (!exists || caller == sub.AccountID || caller == sub.ConfirmedBy):
		err = authz.Check(ctx, authz.Permission{Action: "sns:" + action, Resource: topicARN})
	default:
		err = cloud.Faultf(cloud.AccessDeniedSNS, "Only the owners of the subscription and of its topic can do this.")
	}
	if err == nil && (!exists || sub.State == sns.Unsubscribed && action != "Unsubscribe") {
		err = errNoSubscription
	}
	return &sub, t, err
}

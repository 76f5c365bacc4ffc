package sns

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"eucad/api/messaging"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/sns/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/sns"
)

type redrivePolicy struct {
	Target string `json:"deadLetterTargetArn"`
}

func subscriptionSettings(sub *sns.Subscription) map[string]string {
	all := withoutEmpty(map[string]string{"RawMessageDelivery": fmt.Sprint(sub.Raw), "FilterPolicy": sub.FilterPolicy,
		"DeliveryPolicy": sub.DeliveryPolicy})
	if sub.FilterPolicy != "" {
		all["FilterPolicyScope"] = cmp.Or(sub.FilterScope, attributeScope)
	}
	if sub.DeadLetterARN != "" {
		all["RedrivePolicy"] = messaging.JSON(redrivePolicy{sub.DeadLetterARN})
	}
	return all
}

func (s *server) configure(sub *sns.Subscription, attributes map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(attributes)) {
		if err := s.setSubscriptionAttribute(sub, name, attributes[name]); err != nil {
			return err
		}
	}
	if _, err := parseFilter(sub); err != nil {
		return invalid("FilterPolicy: %v", err)
	}
	return nil
}

func (s *server) setSubscriptionAttribute(sub *sns.Subscription, name, value string) error {
	switch name {
	case "RawMessageDelivery":
		var ok bool
		if sub.Raw, ok = messaging.ParseBool(value); !ok {
			return invalid("%s: Invalid value [%s]. Must be true or false.", name, cloud.Clip(value))
		}
		if sub.Raw && (sub.IsEmail() || sub.Protocol == "lambda") {
			return invalid("Delivery protocol [%s] does not support raw message delivery.", sub.Protocol)
		}
	case "FilterPolicy":
		if len(value) > maxFilterBytes {
			return invalid("%s: it is longer than %d bytes", name, maxFilterBytes)
		}
		if sub.FilterPolicy = value; messaging.SameValue(value, "{}") {
			sub.FilterPolicy = ""
		}
	case "FilterPolicyScope":
		if sub.FilterScope = value; value != attributeScope && value != bodyScope {
			return invalid("%s: Invalid value [%s]. Please use either MessageBody or MessageAttributes", name,
				cloud.Clip(value))
		}
	case "DeliveryPolicy":
		if sub.DeliveryPolicy = value; value != "" && !sub.IsHTTP() {
			return invalid("%s: only HTTP and HTTPS subscriptions have one", name)
		}
		return checkPolicy(value, new(deliveryPolicy))
	case "RedrivePolicy":
		return s.setRedrivePolicy(sub, value)
	default:
		return refuseAttribute(name, value, name == "ReplayPolicy" || name == "SubscriptionRoleArn")
	}
	return nil
}

func (s *server) setRedrivePolicy(sub *sns.Subscription, text string) error {
	var p redrivePolicy
	err := messaging.ParseJSON(cmp.Or(text, "{}"), &p)
	switch account, name, ok := messaging.ParseARN(p.Target, "sqs", s.Site.Region); {
	case err != nil:
		return invalid("RedrivePolicy: %v", err)
	case p.Target == "":
	case !ok:
		return invalid("RedrivePolicy: deadLetterTargetArn is an invalid arn")
	case account != sub.AccountID:
		return invalid("RedrivePolicy: the queue must belong to the subscription's account")
	case strings.HasSuffix(name, ".fifo") != isFIFOQueue(sub):
		return invalid("RedrivePolicy: must use a FIFO queue as DLQ if, and only if, the endpoint is a FIFO queue")
	}
	sub.DeadLetterARN = p.Target
	return nil
}

func (s *server) setSubscriptionAttributes(
	ctx context.Context, tx store.Tx, in *wire.SetSubscriptionAttributesInput,
) (*wire.SetSubscriptionAttributesOutput, error) {
	sub, _, err := s.openSubscription(ctx, tx.Rx, "SetSubscriptionAttributes", *in.SubscriptionArn)
	if err != nil {
		return nil, err
	}
	if sub.AccountID != service.Account(ctx) {
		return nil, cloud.Faultf(cloud.AccessDeniedSNS, "Only the owner of a subscription can change it.")
	}
	if err := s.configure(sub, map[string]string{*in.AttributeName: query.Val(in.AttributeValue)}); err != nil {
		return nil, err
	}
	return nil, sns.Subscriptions.Put(ctx, tx, *sub)
}

func (s *server) getSubscriptionAttributes(
	ctx context.Context, rx store.Rx, in *wire.GetSubscriptionAttributesInput,
) (*wire.GetSubscriptionAttributesOutput, error) {
	sub, t, err := s.openSubscription(ctx, rx, "GetSubscriptionAttributes", *in.SubscriptionArn)
	if err != nil {
		return nil, err
	}
	all := subscriptionSettings(sub)
	maps.Copy(all, map[string]string{"SubscriptionArn": sub.ARN, "TopicArn": sub.TopicARN, "Owner": sub.AccountID,
		"Protocol": sub.Protocol, "Endpoint": sub.Endpoint, "PendingConfirmation": fmt.Sprint(sub.State == sns.Pending),
		"SubscriptionPrincipal": sub.Principal, "ConfirmationWasAuthenticated": fmt.Sprint(sub.Authenticated)})
	if sub.IsHTTP() {
		all["EffectiveDeliveryPolicy"] = messaging.JSON(effectivePolicy(&t.Topic, sub))
	}
	return &wire.GetSubscriptionAttributesOutput{Attributes: all}, nil
}

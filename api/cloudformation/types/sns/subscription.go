package sns

import (
	"context"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
)

const arnMember = "SubscriptionArn"

func subscriptionType() *resource.Type {
	const set = "sns:SetSubscriptionAttributes"
	return &resource.Type{
		Create: withAttributes(resource.Operation{Action: "sns:Subscribe", Coded: "Region",
			Prepare: func(ctx context.Context, s *resource.Step, in resource.Values) error {
				in["ReturnSubscriptionArn"] = true
				return checkRegion(ctx, s)
			}}, "DeliveryPolicy", "FilterPolicy", "FilterPolicyScope", "RawMessageDelivery", "RedrivePolicy"),
		ID: arnMember,
		Setters: []resource.Operation{
			{Coded: "Region", Do: checkRegion},
			attributeSetter(set, arnMember, "DeliveryPolicy", ""),
			attributeSetter(set, arnMember, "RawMessageDelivery", false),
			attributeSetter(set, arnMember, "RedrivePolicy", ""),
			{Coded: "FilterPolicy FilterPolicyScope", Do: setFilter},
		},
		Delete: resource.Operation{Action: "sns:Unsubscribe", ID: arnMember},
		Read:   resource.Operation{Action: "sns:GetSubscriptionAttributes", ID: arnMember}, Item: "Attributes",
		Attributes: map[string]string{"Arn": "ID"},
		Actual: func(_ context.Context, _ *resource.Step, item resource.Values) error {
			delete(item, "Endpoint") // SNS masks a password in it, and neither of these can change
			delete(item, "Protocol")
			item.Unset("DeliveryPolicy FilterPolicy RedrivePolicy")
			return nil
		},
		Refused: "ReplayPolicy SubscriptionRoleArn",
		Check:   func(p resource.Values) []resource.Problem { return p.Unless("Protocol", isServed) },
	}
}

func checkRegion(_ context.Context, s *resource.Step) error {
	if region := s.New.String("Region"); region != "" && region != s.Site.Region {
		return resource.Failf("The topic must be in this cloud's region, %s.", s.Site.Region)
	}
	return nil
}

// setFilter orders its calls so that a nested policy never has the scope MessageAttributes, which SNS refuses.
func setFilter(ctx context.Context, s *resource.Step) error {
	values := resource.Values{"FilterPolicy": "", "FilterPolicyScope": "MessageAttributes"}
	names := []string{"FilterPolicy", "FilterPolicyScope"}
	if s.New.String("FilterPolicyScope") == "MessageBody" {
		slices.Reverse(names)
	}
	for _, name := range names {
		if s.New[name] != nil {
			values[name] = s.New[name]
		}
		err := s.Do(ctx, "sns:SetSubscriptionAttributes",
			resource.Values{arnMember: s.ID, "AttributeName": name, "AttributeValue": values[name]})
		if err != nil {
			return err
		}
	}
	return nil
}

const protocols = "sqs lambda http https email email-json"

func isServed(protocol string) bool {
	return slices.Contains(strings.Fields(protocols), strings.ToLower(protocol))
}

// keyOf returns the key of an embedded subscription. The topic's private attribute of that name has its ARN.
func keyOf(subscription resource.Values) string {
	return strings.ToLower(subscription.String("Protocol")) + " " + subscription.String("Endpoint")
}

// embedded returns the subscriptions in a topic's property Subscription.
func embedded() *resource.Parts {
	return &resource.Parts{Name: "subscription",
		Wanted: func(s *resource.Step) resource.Values {
			wanted := resource.Values{}
			for _, subscription := range s.New.Maps("Subscription") {
				wanted[keyOf(subscription)] = nil
			}
			return wanted
		},
		Put: func(ctx context.Context, s *resource.Step, key string, _ any) error {
			protocol, endpoint, _ := strings.Cut(key, " ")
			out, err := s.Write(ctx, "sns:Subscribe",
				resource.Values{"TopicArn": s.ID, "Protocol": protocol, "Endpoint": endpoint, "ReturnSubscriptionArn": true})
			s.Attributes[key] = out[arnMember]
			return err
		},
		Remove: func(ctx context.Context, s *resource.Step, key string) error {
			arn := s.Attributes[key]
			if arn == nil { // an earlier run has removed it
				return nil
			}
			err := s.Do(ctx, "sns:Unsubscribe", resource.Values{arnMember: arn})
			if err == nil {
				delete(s.Attributes, key)
			}
			return err
		},
	}
}

// actualSubscriptions returns the embedded subscriptions that still exist. Others are resources of their own.
func actualSubscriptions(ctx context.Context, s *resource.Step) (any, error) {
	found := []any{}
	for _, subscription := range s.New.Maps("Subscription") {
		arn := s.Attributes[keyOf(subscription)]
		if arn == nil {
			continue
		}
		if _, err := s.Read(ctx, "sns:GetSubscriptionAttributes", resource.Values{arnMember: arn}); err == nil {
			found = append(found, map[string]any(subscription))
		} else if !resource.NotFound(err) {
			return nil, err
		}
	}
	return found, nil
}

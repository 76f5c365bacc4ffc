// Package sns has the resource types AWS::SNS::*.
//
// They need no Overwrites: SNS refuses an internal CreateTopic or Subscribe for a resource that exists.
package sns

import (
	"context"
	"maps"
	"slices"

	"eucad/api/cloudformation/resource"
)

// Types returns SNS's types.
func Types() resource.Table {
	return resource.Table{
		"AWS::SNS::Subscription":      subscriptionType(),
		"AWS::SNS::Topic":             topicType(),
		"AWS::SNS::TopicInlinePolicy": policies("TopicArn").PolicyType("TopicArn", "$TopicArn"),
		"AWS::SNS::TopicPolicy":       policies("Topics").PolicyType("Topics", ""),
	}
}

func topicType() *resource.Type {
	defaults := resource.Values{"ContentBasedDeduplication": false, "DisplayName": "", "FifoThroughputScope": "Topic",
		"KmsMasterKeyId": "", "SignatureVersion": "1"}
	t := &resource.Type{
		Name: "TopicName", MaxName: 256 - len(".fifo"),
		AdaptName: func(name string, p resource.Values) string {
			if p.Bool("FifoTopic") {
				return name + ".fifo"
			}
			return name
		},
		Create: withAttributes(resource.Operation{Action: "sns:CreateTopic", Members: map[string]string{"TopicName": "Name"}},
			append(slices.Sorted(maps.Keys(defaults)), "FifoTopic")...),
		ID:     "TopicArn",
		Delete: resource.Operation{Action: "sns:DeleteTopic", ID: "TopicArn"}, // also its subscriptions
		Read:   resource.Operation{Action: "sns:GetTopicAttributes", ID: "TopicArn"}, Item: "Attributes",
		Attributes: map[string]string{"TopicArn": "ID", "TopicName": "$TopicName"},
		Actual: func(ctx context.Context, s *resource.Step, item resource.Values) (err error) {
			item.Unset("KmsMasterKeyId")
			item["Subscription"], err = actualSubscriptions(ctx, s)
			return err
		},
		Tags: resource.TagCalls{Add: "sns:TagResource", Remove: "sns:UntagResource", List: "sns:ListTagsForResource",
			Member: "ResourceArn"}.Tagging(),
		Refused: "ArchivePolicy DataProtectionPolicy DeliveryStatusLogging TracingConfig=PassThrough",
		Check:   func(p resource.Values) []resource.Problem { return p.Unless("Subscription.Protocol", isServed) },
	}
	for _, name := range slices.Sorted(maps.Keys(defaults)) {
		t.Setters = append(t.Setters, attributeSetter("sns:SetTopicAttributes", "TopicArn", name, defaults[name]))
	}
	t.Setters = append(t.Setters,
		resource.Operation{Coded: "Subscription Subscription.Endpoint Subscription.Protocol", Do: embedded().Sync})
	return t
}

// withAttributes returns a creation that sends properties in its member Attributes.
func withAttributes(o resource.Operation, names ...string) resource.Operation {
	if o.Members == nil {
		o.Members = map[string]string{}
	}
	for _, name := range names {
		o.Members[name] = "Attributes." + name
	}
	return o
}

// attributeSetter returns the setter of a property that is an attribute, which is reset to absent.
func attributeSetter(action, id, name string, absent any) resource.Operation {
	return resource.Operation{Action: action, ID: id, Properties: name, Members: map[string]string{name: "AttributeValue"},
		Defaults: resource.Values{name: absent},
		Prepare: func(_ context.Context, _ *resource.Step, in resource.Values) error {
			in["AttributeName"] = name
			return nil
		}}
}

// policies are those of the topics whose ARNs a property has. A topic's default policy counts as none.
func policies(property string) *resource.Parts {
	p := &resource.Parts{Name: "policy of the topic", Wanted: resource.Keys(property, "PolicyDocument")}
	p.Put = func(ctx context.Context, s *resource.Step, arn string, document any) error {
		return s.Do(ctx, "sns:SetTopicAttributes",
			resource.Values{"TopicArn": arn, "AttributeName": "Policy", "AttributeValue": document})
	}
	p.Remove = func(ctx context.Context, s *resource.Step, arn string) error { return p.Put(ctx, s, arn, "") }
	p.Get = func(ctx context.Context, s *resource.Step, arn string) (any, error) {
		out, err := s.Read(ctx, "sns:GetTopicAttributes", resource.Values{"TopicArn": arn})
		document := out.Get("Attributes.Policy")
		if isDefault(document) && !(slices.Contains(p.Owned(s), arn) && isDefault(s.New["PolicyDocument"])) {
			return nil, err
		}
		return document, err
	}
	return p
}

func isDefault(document any) bool {
	var p resource.Values
	return resource.Unmarshal([]byte(resource.JSON(document)), &p) == nil && len(p.List("Statement")) == 1 &&
		p.String("Statement.0.Sid") == "__default_statement_ID" && len(p.List("Statement.0.Action")) == 8 &&
		p.Has("Statement.0.Condition.StringEquals.AWS:SourceOwner")
}

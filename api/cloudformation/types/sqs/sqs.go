// Package sqs has the resource types AWS::SQS::*.
package sqs

import (
	"context"
	"maps"
	"path"

	"eucad/api/cloudformation/resource"
)

// Types returns SQS's types.
func Types() resource.Table {
	return resource.Table{
		"AWS::SQS::Queue":             queueType(),
		"AWS::SQS::QueueInlinePolicy": policies("Queue").PolicyType("Queue", "$Queue"),
		"AWS::SQS::QueuePolicy":       policies("Queues").PolicyType("Queues", ""),
	}
}

const mutable = "ContentBasedDeduplication DeduplicationScope DelaySeconds FifoThroughputLimit " +
	"KmsDataKeyReusePeriodSeconds KmsMasterKeyId MaximumMessageSize MessageRetentionPeriod " +
	"ReceiveMessageWaitTimeSeconds RedriveAllowPolicy RedrivePolicy RedrivePolicy.deadLetterTargetArn " +
	"RedrivePolicy.maxReceiveCount SqsManagedSseEnabled VisibilityTimeout"

// queueType needs no Overwrites: SQS refuses an internal CreateQueue for a queue that exists.
func queueType() *resource.Type {
	return &resource.Type{
		Name: "QueueName", MaxName: 80 - len(".fifo"),
		AdaptName: func(name string, p resource.Values) string {
			if p.Bool("FifoQueue") {
				return name + ".fifo"
			}
			return name
		},
		Create: resource.Operation{Action: "sqs:CreateQueue", Coded: "FifoQueue " + mutable, Prepare: addAttributes},
		ID:     "QueueUrl",
		Setters: []resource.Operation{
			{Action: "sqs:SetQueueAttributes", ID: "QueueUrl", Coded: mutable, Prepare: addAttributes}},
		Delete: resource.Operation{Action: "sqs:DeleteQueue", ID: "QueueUrl"},
		Get: func(ctx context.Context, s *resource.Step) (resource.Values, error) {
			out, err := s.Read(ctx, "sqs:GetQueueAttributes", resource.Values{"QueueUrl": s.ID, "AttributeNames": "All"})
			return out.Map("Attributes"), err
		},
		Attributes: map[string]string{"Arn": "QueueArn", "QueueName": "$QueueName", "QueueUrl": "ID"},
		Actual: func(_ context.Context, s *resource.Step, item resource.Values) error {
			for name, value := range defaults(s.New) { // SQS omits some that have their default
				if item[name] == nil && value != "" {
					item[name] = value
				}
			}
			item["QueueName"] = path.Base(s.ID)
			item.Unset("KmsMasterKeyId RedriveAllowPolicy RedrivePolicy")
			return nil
		},
		Tags: resource.TagCalls{Add: "sqs:TagQueue", Remove: "sqs:UntagQueue", List: "sqs:ListQueueTags",
			Member: "QueueUrl", NoSystem: true}.Tagging(),
	}
}

// defaults returns the attributes of a new queue with these properties.
func defaults(p resource.Values) resource.Values {
	all := resource.Values{"DelaySeconds": "0", "KmsDataKeyReusePeriodSeconds": "300", "KmsMasterKeyId": "",
		"MaximumMessageSize": "1048576", "MessageRetentionPeriod": "345600", "ReceiveMessageWaitTimeSeconds": "0",
		"RedriveAllowPolicy": "", "RedrivePolicy": "", "VisibilityTimeout": "30",
		"SqsManagedSseEnabled": p.String("KmsMasterKeyId") == ""}
	if p.Bool("FifoQueue") {
		maps.Copy(all, resource.Values{"FifoQueue": true, "ContentBasedDeduplication": false,
			"DeduplicationScope": "queue", "FifoThroughputLimit": "perQueue"})
	}
	return all
}

// addAttributes sends all of them, because some are valid only together.
func addAttributes(_ context.Context, s *resource.Step, in resource.Values) error {
	all := defaults(s.New)
	for name, value := range s.New {
		_, known := all[name]
		fifoOnly := name == "DeduplicationScope" || name == "FifoThroughputLimit" ||
			name == "ContentBasedDeduplication" && s.New.Bool(name)
		if value != nil && (known || fifoOnly) { // SQS says what is wrong with the latter
			all[name] = value
		}
	}
	in["Attributes"] = all
	return nil
}

// policies are those of the queues whose URLs a property has.
func policies(property string) *resource.Parts {
	put := func(ctx context.Context, s *resource.Step, url string, document any) error {
		return s.Do(ctx, "sqs:SetQueueAttributes",
			resource.Values{"QueueUrl": url, "Attributes": resource.Values{"Policy": document}})
	}
	return &resource.Parts{Name: "policy of the queue", Wanted: resource.Keys(property, "PolicyDocument"), Put: put,
		Get: func(ctx context.Context, s *resource.Step, url string) (any, error) {
			out, err := s.Read(ctx, "sqs:GetQueueAttributes", resource.Values{"QueueUrl": url, "AttributeNames": "Policy"})
			return out.Get("Attributes.Policy"), err
		},
		Remove: func(ctx context.Context, s *resource.Step, url string) error { return put(ctx, s, url, "") },
	}
}

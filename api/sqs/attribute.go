package sqs

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"eucad/api/messaging"
	"eucad/api/query"
	"eucad/api/sqs/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/sqs"
	"eucad/store/traffic"
)

// AWS's limits, in bytes and seconds.
const (
	maxMessageSize = 1 << 20
	maxDelay       = 900
	maxVisibility  = 12 * 3600
	maxWait        = 20

	defaultKeyReuse = 300
)

type number struct {
	field    *int64
	min, max int64
}

func numbers(q *sqs.Queue) map[string]number {
	return map[string]number{
		"DelaySeconds":                  {&q.Delay, 0, maxDelay},
		"KmsDataKeyReusePeriodSeconds":  {&q.KeyReuse, 60, 86400},
		"MaximumMessageSize":            {&q.MaxSize, 1024, maxMessageSize},
		"MessageRetentionPeriod":        {&q.Retention, 60, 14 * 86400},
		"ReceiveMessageWaitTimeSeconds": {&q.Wait, 0, maxWait},
		"VisibilityTimeout":             {&q.Visibility, 0, maxVisibility},
	}
}

// settings returns all attributes that can be set, with "" for those that the queue lacks.
func settings(q *sqs.Queue) map[string]string {
	all := map[string]string{"Policy": q.Policy, "KmsMasterKeyId": q.KeyID, "DeduplicationScope": q.DeduplicationScope,
		"FifoThroughputLimit": q.ThroughputLimit, "SqsManagedSseEnabled": fmt.Sprint(q.ManagedSSE),
		"FifoQueue": "", "ContentBasedDeduplication": "", "RedrivePolicy": "", "RedriveAllowPolicy": ""}
	for name, n := range numbers(q) {
		all[name] = fmt.Sprint(*n.field)
	}
	if q.KeyID == "" && q.KeyReuse == defaultKeyReuse {
		all["KmsDataKeyReusePeriodSeconds"] = ""
	}
	if q.FIFO {
		all["FifoQueue"], all["ContentBasedDeduplication"] = "true", fmt.Sprint(q.ContentDeduplication)
	}
	if q.DeadLetterARN != "" {
		all["RedrivePolicy"] = messaging.JSON(redrivePolicy{q.DeadLetterARN, json.Number(fmt.Sprint(q.MaxReceives))})
	}
	if q.RedrivePermission != "" {
		all["RedriveAllowPolicy"] = messaging.JSON(redriveAllowPolicy{q.RedrivePermission, q.RedriveSources})
	}
	return all
}

func (s *server) getQueueAttributes(
	ctx context.Context, in *wire.GetQueueAttributesInput,
) (*wire.GetQueueAttributesOutput, error) {
	q, err := s.use(ctx, "GetQueueAttributes", *in.QueueUrl)
	if err != nil {
		return nil, err
	}
	all := settings(&q.Queue)
	wanted := func(name string) bool {
		return slices.Contains(in.AttributeNames, name) || slices.Contains(in.AttributeNames, "All")
	}
	if q.Policy != "" && wanted("Policy") {
		err = s.DB.Read(ctx, func(rx store.Rx) (err error) {
			all["Policy"], err = messaging.ShowPolicy(ctx, rx, s.Directory, q.Policy, q.Bindings)
			return err
		})
	}
	const count = "ApproximateNumberOfMessages"
	var c sqs.Counts
	if err == nil && (wanted(count) || wanted(count+"NotVisible") || wanted(count+"Delayed")) {
		err = s.read(ctx, func(rx traffic.Rx) (err error) {
			c, err = q.Count(rx, s.DB.Now())
			return err
		})
	}
	for name, value := range map[string]any{count: c.Visible, count + "NotVisible": c.InFlight, "QueueArn": q.ARN,
		count + "Delayed": c.Delayed, "CreatedTimestamp": q.Created.Unix(), "LastModifiedTimestamp": q.Modified.Unix()} {
		all[name] = fmt.Sprint(value)
	}
	for _, name := range in.AttributeNames {
		if _, known := all[name]; !known && name != "All" {
			return nil, unknownAttribute(name)
		}
	}
	if maps.DeleteFunc(all, func(name, value string) bool { return value == "" || !wanted(name) }); len(all) == 0 {
		return nil, err
	}
	return &wire.GetQueueAttributesOutput{Attributes: all}, err
}

func (s *server) setQueueAttributes(
	ctx context.Context, tx store.Tx, in *wire.SetQueueAttributesInput,
) (*wire.SetQueueAttributesOutput, error) {
	q, err := s.open(ctx, tx.Rx, "SetQueueAttributes", *in.QueueUrl)
	if err != nil {
		return nil, err
	}
	if err := s.configure(ctx, tx, &q.Queue, in.Attributes); err != nil {
		return nil, err
	}
	return nil, sqs.Queues.Put(ctx, tx, q.Queue)
}

func (s *server) configure(ctx context.Context, tx store.Tx, q *sqs.Queue, attributes map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(attributes)) {
		if err := s.set(ctx, tx, q, name, attributes[name]); err != nil {
			return err
		}
	}
	request := query.FromContext(ctx) // the audit trail omits maps
	request.Note("AttributeName", slices.Sorted(maps.Keys(attributes))...)
	if attributes["RedrivePolicy"] != "" {
		request.Note("DeadLetterTargetArn", q.DeadLetterARN)
	}
	switch q.Modified = tx.Now(); {
	case q.ThroughputLimit == "perMessageGroupId" && q.DeduplicationScope != "messageGroup":
		return badAttribute("FifoThroughputLimit", "perMessageGroupId requires the DeduplicationScope messageGroup.")
	case q.ManagedSSE && attributes["KmsMasterKeyId"] != "":
		return cloud.Faultf("InvalidAttributeName", "You can use one type of server-side encryption (SSE) at one time. "+
			"You can either enable KMS SSE or SQS SSE.")
	case q.ManagedSSE && q.KeyID != "":
		q.KeyID, q.KeyReuse = "", defaultKeyReuse
	}
	return nil
}

func (s *server) set(ctx context.Context, tx store.Tx, q *sqs.Queue, name, value string) (err error) {
	if n, ok := numbers(q)[name]; ok {
		if *n.field, err = strconv.ParseInt(value, 10, 64); err != nil || *n.field < n.min || *n.field > n.max {
			return badAttribute(name, fmt.Sprintf("Must be between %d and %d.", n.min, n.max))
		}
		return nil
	}
	switch name {
	case "Policy":
		if q.Policy, q.Bindings = value, nil; value != "" {
			q.Bindings, err = messaging.BindPolicy(ctx, tx.Rx, s.Directory, value, *badAttribute(name, ""))
		}
		return err
	case "RedrivePolicy":
		return setRedrivePolicy(ctx, tx.Rx, q, value)
	case "RedriveAllowPolicy":
		return s.setRedriveAllowPolicy(q, value)
	case "KmsMasterKeyId":
		if q.KeyID, q.ManagedSSE = value, q.ManagedSSE && value == ""; len(value) > 2048 {
			return badAttribute(name, "It is too long.")
		}
		return s.cipher.PrepareKey(ctx, tx, q.AccountID, value)
	case "SqsManagedSseEnabled":
		return setBool(&q.ManagedSSE, name, value)
	}
	return setFIFO(q, name, value)
}

func setFIFO(q *sqs.Queue, name, value string) error {
	choose := func(field *string, a, b string) error {
		if *field = value; value != a && value != b {
			return badAttribute(name, "Must be "+a+" or "+b+".")
		}
		return nil
	}
	switch {
	case !q.FIFO:
	case name == "FifoQueue":
		if fifo, _ := messaging.ParseBool(value); !fifo {
			return badAttribute(name, "Modifying queue type is not supported.")
		}
		return nil
	case name == "ContentBasedDeduplication":
		return setBool(&q.ContentDeduplication, name, value)
	case name == "DeduplicationScope":
		return choose(&q.DeduplicationScope, "queue", "messageGroup")
	case name == "FifoThroughputLimit":
		return choose(&q.ThroughputLimit, "perQueue", "perMessageGroupId")
	}
	return unknownAttribute(name)
}

func setBool(field *bool, name, value string) error {
	var ok bool
	if *field, ok = messaging.ParseBool(value); !ok {
		return badAttribute(name, "Must be true or false.")
	}
	return nil
}

func unknownAttribute(name string) error {
	return cloud.Faultf("InvalidAttributeName", "Unknown Attribute %s.", cloud.Clip(name))
}

func badAttribute(name, reason string) *cloud.Fault {
	return &cloud.Fault{Code: "InvalidAttributeValue",
		Msg: "Invalid value for the parameter " + name + ". Reason: " + reason}
}

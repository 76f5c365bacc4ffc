package lambda

import (
	"context"
	"strconv"

	"eucad/api/authz"
	"eucad/api/lambda/wire"
	"eucad/api/pattern"
	"eucad/api/policy"
	"eucad/api/query"
	"eucad/api/service"
	sqs "eucad/api/sqs/wire"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/module/lambda"
)

const (
	defaultBatch = 10 // also the most that one ReceiveMessage returns
	maxFilters   = 10
)

// configureMapping applies a request to a mapping.
func configureMapping(m *lambda.Mapping, in *wire.UpdateEventSourceMappingInput) error {
	update(&m.Enabled, in.Enabled)
	update(&m.BatchSize, in.BatchSize)
	update(&m.WindowSeconds, in.MaximumBatchingWindowInSeconds)
	if in.FunctionResponseTypes != nil {
		m.ReportFailures = len(in.FunctionResponseTypes) > 0
	}
	if in.ScalingConfig != nil {
		m.MaxConcurrency = query.Val(in.ScalingConfig.MaximumConcurrency)
	}
	if in.FilterCriteria != nil {
		m.Filters = service.Convert(in.FilterCriteria.Filters, func(f *wire.Filter) string { return query.Val(f.Pattern) })
	}
	switch source := arn.Parse(m.SourceARN); {
	case m.SourceARN == "":
		return invalid("Unrecognized event source.")
	case source.Service != "sqs":
		return invalid("Unrecognized event source. In this cloud, it must be an SQS queue.")
	case source.FIFO() && m.WindowSeconds > 0:
		return invalid("Batching window is not supported for FIFO queues")
	case source.FIFO() && m.BatchSize > defaultBatch:
		return invalid("Maximum batch size for a FIFO queue is %d", defaultBatch)
	case m.BatchSize > defaultBatch && m.WindowSeconds == 0:
		return invalid("Maximum batch window in seconds must be greater than 0 if maximum batch size is greater than 10")
	case len(m.Filters) > maxFilters:
		return invalid("An event source mapping can have at most %d filters.", maxFilters)
	}
	for _, text := range m.Filters {
		if _, err := pattern.Parse(text, pattern.Events); err != nil {
			return invalid("Invalid filter pattern definition.")
		}
	}
	return nil
}

// checkQueue requires that a mapping's function and queue exist, and that the function's role may read that queue.
func (s *server) checkQueue(ctx context.Context, m *lambda.Mapping) error {
	r, err := s.parseName(ctx, m.FunctionARN, "")
	if err != nil {
		return err
	}
	var t *target
	var role context.Context
	err = s.DB.Read(ctx, func(rx store.Rx) (err error) {
		if t, err = load(ctx, rx, r); err != nil {
			return ifMissing(err, invalid(noSuchFunction))
		}
		role, err = s.tryRole(ctx, rx, &t.version)
		return err
	})
	if err != nil {
		return err
	}
	queue, err := service.Call[sqs.GetQueueAttributesOutput](role, s.Client,
		&sqs.GetQueueAttributesInput{QueueUrl: &m.SourceARN, AttributeNames: []string{"Policy", "VisibilityTimeout"}}, "")
	if cloud.FaultCode(err) == cloud.AccessDenied {
		return roleLacks("GetQueueAttributes")
	} else if err != nil {
		return explain("SQS", "GetQueueAttributes", err)
	}
	if seconds, _ := strconv.ParseInt(queue.Attributes["VisibilityTimeout"], 10, 64); seconds < t.version.TimeoutSeconds {
		return invalid("Queue visibility timeout: %d seconds is less than Function timeout: %d seconds", seconds,
			t.version.TimeoutSeconds)
	}
	return checkConsumer(role, m.SourceARN, queue.Attributes["Policy"])
}

func checkConsumer(role context.Context, queueARN, queuePolicy string) (err error) {
	p := authz.Permission{Resource: queueARN, Owner: arn.Parse(queueARN).Account}
	if queuePolicy != "" {
		if p.Policy, err = policy.Load(queuePolicy); err != nil {
			return err
		}
	}
	for _, action := range []string{"ReceiveMessage", "DeleteMessage"} {
		if p.Action = "sqs:" + action; authz.Check(role, p) != nil {
			return roleLacks(action)
		}
	}
	return nil
}

func roleLacks(action string) error {
	return invalid("The function execution role does not have permissions to call %s on SQS", action)
}

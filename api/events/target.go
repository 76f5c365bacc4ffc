package events

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/delivery"
	"eucad/api/events/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/module/events"
)

const maxTargets = 5

// The types of targets, by the service in their ARNs.
const toQueue, toTopic, toLogs, toBus, toFunction = "sqs", "sns", "logs", "events", "lambda"

func (s *server) putTargets(
	ctx context.Context, tx store.Tx, in *wire.PutTargetsInput,
) (*wire.PutTargetsOutput, error) {
	arns := service.Convert(in.Targets, func(t *wire.Target) string { return *t.Arn })
	r, err := s.openRule(ctx, tx.Rx, "PutTargets", in.EventBusName, *in.Rule,
		authz.Keys{{Name: "events:TargetArn", Values: arns}})
	if err != nil {
		return nil, err
	}
	for i, t := range service.Convert(in.Targets, parseTarget) {
		_, inputErr := parseInput(&t)
		role := t.RoleARN
		if strings.HasPrefix(t.ARN, "arn:aws:"+toBus+":") { // only a bus falls back on the rule's role
			role = cmp.Or(role, r.RoleARN)
		}
		if err := cmp.Or(s.checkTarget(r, &t), inputErr, passRole(ctx, r, role)); err != nil {
			return nil, err
		}
		if role != "" {
			t.Origin = authz.CredentialsOf(ctx)
		}
		r.Targets = append(slices.DeleteFunc(r.Targets, func(old events.Target) bool { return old.ID == t.ID }), t)
		if max(len(r.Targets), i+1) > maxTargets {
			return nil, cloud.Faultf("LimitExceededException", "A rule can have at most %d targets.", maxTargets)
		}
	}
	slices.SortFunc(r.Targets, func(a, b events.Target) int { return strings.Compare(a.ID, b.ID) })
	return &wire.PutTargetsOutput{FailedEntries: []wire.PutTargetsResultEntry{}, FailedEntryCount: new(int64)},
		events.Rules.Put(ctx, tx, *r)
}

func parseTarget(in *wire.Target) events.Target {
	t := events.Target{ID: *in.Id, ARN: *in.Arn, RoleARN: query.Val(in.RoleArn), Input: query.Val(in.Input),
		InputPath: query.Val(in.InputPath)}
	if in.InputTransformer != nil {
		t.Template, t.Paths = *in.InputTransformer.InputTemplate, in.InputTransformer.InputPathsMap
	}
	if in.RetryPolicy != nil {
		t.Retries, t.MaxAgeSeconds = in.RetryPolicy.MaximumRetryAttempts, in.RetryPolicy.MaximumEventAgeInSeconds
	}
	if in.SqsParameters != nil {
		t.MessageGroup = query.Val(in.SqsParameters.MessageGroupId)
	}
	if in.DeadLetterConfig != nil {
		t.DeadLetter = query.Val(in.DeadLetterConfig.Arn)
	}
	return t
}

func wireTarget(t *events.Target) wire.Target {
	w := wire.Target{Id: &t.ID, Arn: &t.ARN, RoleArn: service.Optional(t.RoleARN), Input: service.Optional(t.Input),
		InputPath:        service.Optional(t.InputPath),
		SqsParameters:    service.Optional(wire.SqsParameters{MessageGroupId: service.Optional(t.MessageGroup)}),
		DeadLetterConfig: service.Optional(wire.DeadLetterConfig{Arn: service.Optional(t.DeadLetter)}),
		RetryPolicy: service.Optional(
			wire.RetryPolicy{MaximumRetryAttempts: t.Retries, MaximumEventAgeInSeconds: t.MaxAgeSeconds})}
	if t.Template != "" {
		w.InputTransformer = &wire.InputTransformer{InputTemplate: &t.Template, InputPathsMap: t.Paths}
	}
	return w
}

// checkTarget refuses what could never be delivered. As on AWS, the target need not exist yet.
func (s *server) checkTarget(r *events.Rule, t *events.Target) error {
	to, deadLetter := arn.Parse(t.ARN), arn.Parse(t.DeadLetter)
	prefix, served := map[string]string{toQueue: "", toTopic: "", toLogs: "log-group:", toBus: "event-bus/",
		toFunction: "function:"}[to.Service]
	var problem string
	switch {
	case !served || !strings.HasPrefix(to.Resource, prefix) || to.Service == toTopic && to.FIFO():
		problem = "This cloud delivers only to the ARNs of functions, SQS queues, standard SNS topics, log groups and " +
			"event buses"
	case to.Region != s.Site.Region:
		problem = "The target must be in the region " + s.Site.Region
	case to.Service == toFunction && !delivery.IsFunction(t.ARN, to.Region):
		problem = "The ARN of the function is malformed"
	case t.DeadLetter != "" && (deadLetter.Service != toQueue || deadLetter.FIFO() || deadLetter.Region != to.Region):
		problem = "The dead-letter queue must be a standard SQS queue in this region"
	case to.FIFO() && t.MessageGroup == "":
		problem = "SqsParameters must be specified for a FIFO queue"
	case to.Service != toQueue && t.MessageGroup != "":
		problem = "SqsParameters are only for queues"
	case to.Service == toLogs && (to.Account != r.AccountID || t.RoleARN != ""):
		problem = "A log group must be in the rule's account, and takes no RoleArn"
	case to.Service == toLogs && t.Input+t.InputPath != "",
		to.Service == toLogs && t.Template != "" && !strings.Contains(t.Template, `"message"`):
		problem = "A log group takes only the event, or an InputTemplate of the form " + logTemplate
	case t.ARN == s.arn(r.AccountID, "event-bus/"+r.Bus):
		problem = "Source EventBus and Target EventBus must not be the same"
	case to.Service == toBus && t.Input+t.InputPath+t.Template != "":
		problem = "Modifying the input is not supported for an event bus"
	case to.Service == toBus && t.RoleARN+r.RoleARN == "",
		to.Service != toBus && to.Account != r.AccountID && t.RoleARN == "":
		problem = "RoleArn is required for an event bus, and for a target in another account"
	default:
		return nil
	}
	return invalid("Target %s is not valid. Reason: %s.", t.ID, problem)
}

func (s *server) removeTargets(
	ctx context.Context, tx store.Tx, in *wire.RemoveTargetsInput,
) (*wire.RemoveTargetsOutput, error) {
	_ = in.Force // see deleteRule
	r, err := s.openRule(ctx, tx.Rx, "RemoveTargets", in.EventBusName, *in.Rule)
	if err != nil {
		return nil, err
	}
	r.Targets = slices.DeleteFunc(r.Targets, func(t events.Target) bool { return slices.Contains(in.Ids, t.ID) })
	return &wire.RemoveTargetsOutput{FailedEntries: []wire.RemoveTargetsResultEntry{}, FailedEntryCount: new(int64)},
		events.Rules.Put(ctx, tx, *r)
}

func (s *server) listTargetsByRule(
	ctx context.Context, rx store.Rx, in *wire.ListTargetsByRuleInput,
) (*wire.ListTargetsByRuleOutput, error) {
	r, err := s.openRule(ctx, rx, "ListTargetsByRule", in.EventBusName, *in.Rule)
	if err != nil {
		return nil, err
	}
	page, err := service.PageOf(ctx, r.Targets, func(t *events.Target) string { return t.ID })
	return &wire.ListTargetsByRuleOutput{Targets: service.Convert(page, wireTarget)}, err
}

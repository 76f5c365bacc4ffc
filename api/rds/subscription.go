package rds

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/rds/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

const (
	maxSources     = 100
	sourceNotFound = "SourceNotFound"
)

// sourceTypes are the resource types that have events, by their names in subscriptions.
var sourceTypes = map[string]string{"db-instance": rds.TypeInstance, "db-cluster": rds.TypeCluster,
	"db-snapshot": rds.TypeSnapshot, "db-cluster-snapshot": rds.TypeClusterSnapshot,
	"db-parameter-group": rds.TypeParameterGroup}

var categories = []string{"availability", "backtrack", "backup", "configuration change", "creation", "deletion",
	"failover", "failure", "global-failover", "low storage", "maintenance", "migration", "notification", "read replica",
	"recovery", "restoration", "security", "security patching", "serverless"}

func (s *server) checkSubscription(sub *rds.Subscription) error {
	switch {
	case !protocol.Matches(`arn:aws:sns:[\w-]+:\d{12}:[\w-]{1,256}`, sub.Topic) ||
		arn.Parse(sub.Topic).Region != s.Site.Region:
		return cloud.Faultf("SNSInvalidTopic", "SnsTopicArn must be the ARN of a standard topic in %s.", s.Site.Region)
	case sub.SourceType != "" && sourceTypes[sub.SourceType] == "":
		return invalid("Invalid event source type: %s", cloud.Clip(sub.SourceType))
	case len(sub.Sources) > maxSources:
		return invalid("A subscription can have at most %d sources.", maxSources)
	}
	for _, name := range sub.Categories {
		if !slices.Contains(categories, name) {
			return cloud.Faultf("SubscriptionCategoryNotFound", "Category %s not found.", cloud.Clip(name))
		}
	}
	return nil
}

func (s *server) addSource(ctx context.Context, rx store.Rx, sub *rds.Subscription, name string) error {
	if sourceTypes[sub.SourceType] == "" {
		return conflicting("A subscription with source identifiers needs a valid SourceType.")
	}
	r := s.refer(ctx, sourceTypes[sub.SourceType], name)
	row, err := s.find(ctx, rx, r)
	if err == nil && row == nil {
		return cloud.Faultf(sourceNotFound, "Could not find source: %s", cloud.Clip(name))
	}
	if !slices.Contains(sub.Sources, r.name) {
		sub.Sources = append(sub.Sources, r.name)
	}
	return err
}

func describeSubscription(sub *rds.Subscription) wire.EventSubscription {
	return wire.EventSubscription{CustSubscriptionId: &sub.Name, EventSubscriptionArn: &sub.ARN, Status: new("active"),
		CustomerAwsId: &sub.AccountID, SnsTopicArn: &sub.Topic, Enabled: &sub.Enabled, SourceIdsList: sub.Sources,
		SourceType: service.Optional(sub.SourceType), EventCategoriesList: sub.Categories,
		SubscriptionCreationTime: new(sub.Created.UTC().Format("2006-01-02 15:04:05.000"))}
}

func (s *server) createSubscription(
	ctx context.Context, tx store.Tx, in *wire.CreateEventSubscriptionInput,
) (*wire.CreateEventSubscriptionOutput, error) {
	group, err := s.newGroup(ctx, tx.Rx, rds.TypeSubscription, *in.SubscriptionName, "", in.Tags)
	sub := rds.Subscription{Group: group, Topic: *in.SnsTopicArn, Enabled: *cmp.Or(in.Enabled, new(true)),
		Created: tx.Now(), SourceType: query.Val(in.SourceType), Categories: in.EventCategories}
	for _, name := range in.SourceIds {
		err = cmp.Or(err, s.addSource(ctx, tx.Rx, &sub, name))
	}
	if err := cmp.Or(err, s.checkSubscription(&sub)); err != nil {
		return nil, err
	}
	return &wire.CreateEventSubscriptionOutput{EventSubscription: new(describeSubscription(&sub))},
		rds.Subscriptions.Add(ctx, tx, sub)
}

func (s *server) changeSubscription(
	ctx context.Context, tx store.Tx, name string, change func(*rds.Subscription) error,
) (*wire.EventSubscription, error) {
	sub, err := open[rds.Subscription](ctx, s, tx.Rx, rds.TypeSubscription, name)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(change(sub), s.checkSubscription(sub)); err != nil {
		return nil, err
	}
	return new(describeSubscription(sub)), rds.Subscriptions.Put(ctx, tx, *sub)
}

func (s *server) modifySubscription(
	ctx context.Context, tx store.Tx, in *wire.ModifyEventSubscriptionInput,
) (*wire.ModifyEventSubscriptionOutput, error) {
	out, err := s.changeSubscription(ctx, tx, *in.SubscriptionName, func(sub *rds.Subscription) error {
		update(&sub.Enabled, in.Enabled)
		update(&sub.Topic, in.SnsTopicArn)
		update(&sub.SourceType, in.SourceType)
		if in.EventCategories != nil {
			sub.Categories = in.EventCategories
		}
		return nil
	})
	return &wire.ModifyEventSubscriptionOutput{EventSubscription: out}, err
}

func (s *server) addSubscriptionSource(
	ctx context.Context, tx store.Tx, in *wire.AddSourceIdentifierToSubscriptionInput,
) (*wire.AddSourceIdentifierToSubscriptionOutput, error) {
	out, err := s.changeSubscription(ctx, tx, *in.SubscriptionName, func(sub *rds.Subscription) error {
		return s.addSource(ctx, tx.Rx, sub, *in.SourceIdentifier)
	})
	return &wire.AddSourceIdentifierToSubscriptionOutput{EventSubscription: out}, err
}

func (s *server) removeSubscriptionSource(
	ctx context.Context, tx store.Tx, in *wire.RemoveSourceIdentifierFromSubscriptionInput,
) (*wire.RemoveSourceIdentifierFromSubscriptionOutput, error) {
	out, err := s.changeSubscription(ctx, tx, *in.SubscriptionName, func(sub *rds.Subscription) error {
		at := slices.Index(sub.Sources, strings.ToLower(*in.SourceIdentifier))
		if at < 0 {
			return cloud.Faultf(sourceNotFound, "Could not find source: %s", cloud.Clip(*in.SourceIdentifier))
		}
		sub.Sources = slices.Delete(sub.Sources, at, at+1)
		return nil
	})
	return &wire.RemoveSourceIdentifierFromSubscriptionOutput{EventSubscription: out}, err
}

func (s *server) deleteSubscription(
	ctx context.Context, tx store.Tx, in *wire.DeleteEventSubscriptionInput,
) (*wire.DeleteEventSubscriptionOutput, error) {
	sub, err := open[rds.Subscription](ctx, s, tx.Rx, rds.TypeSubscription, *in.SubscriptionName)
	if err != nil {
		return nil, err
	}
	out := describeSubscription(sub)
	out.Status = new("deleting")
	return &wire.DeleteEventSubscriptionOutput{EventSubscription: &out}, rds.Subscriptions.Delete(ctx, tx, *sub)
}

func (s *server) describeSubscriptions(
	ctx context.Context, rx store.Rx, in *wire.DescribeEventSubscriptionsInput,
) (*wire.DescribeEventSubscriptionsOutput, error) {
	all, err := choose(ctx, s, rx, rds.Subscriptions, rds.TypeSubscription, in.SubscriptionName)
	if err != nil {
		return nil, err
	}
	page, err := service.PageFrom(ctx, rx, all)
	return &wire.DescribeEventSubscriptionsOutput{
		EventSubscriptionsList: service.Convert(page, describeSubscription)}, err
}

// listWork is a service.WorkLister.
func listWork(ctx context.Context, rx store.Rx, account string) (work []service.Work, _ error) {
	all, err := rds.Subscriptions.List(ctx, rx, account)
	for _, sub := range all {
		if sub.Enabled {
			work = append(work, service.Work{Kind: "RDS event subscription", Name: sub.Name, Targets: []string{sub.Topic}})
		}
	}
	return work, err
}

package cloudwatch

import (
	"cmp"
	"context"
	"strings"

	"eucad/api/authz"
	"eucad/api/cloudwatch/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/cloudwatch"
)

// A taggable is an alarm or a dashboard.
type taggable struct {
	tags *map[string]string
	save func(store.Tx) error
}

// openTaggable authorizes the current action. As on AWS, a missing resource has no tags; saving it fails.
func openTaggable(ctx context.Context, r store.Reader, arn string, keys ...authz.Keys) (taggable, error) {
	a, _, alarmErr := cloudwatch.Alarms.Find(ctx, r, arn)
	d, _, dashboardErr := cloudwatch.Dashboards.Find(ctx, r, arn)
	var t taggable
	switch account := service.Account(ctx); {
	case alarmErr != nil || dashboardErr != nil:
		return t, cmp.Or(alarmErr, dashboardErr)
	case a.AccountID == account:
		t = taggable{&a.Tags, func(tx store.Tx) error { return a.Save(ctx, tx) }}
	case d.AccountID == account:
		t = taggable{&d.Tags, func(tx store.Tx) error { return cloudwatch.Dashboards.Put(ctx, tx, d) }}
	case !strings.HasPrefix(arn, "arn:aws:cloudwatch:"):
		return t, invalidValue("ResourceARN must be the ARN of an alarm or a dashboard.")
	default:
		t = taggable{new(map[string]string), func(store.Tx) error {
			return cloud.Faultf("ResourceNotFoundException", "The resource %s does not exist.", arn)
		}}
	}
	return t, authorizeOn(ctx, query.FromContext(ctx).Action, arn, *t.tags, keys...)
}

func (*alarmServer) tagResource(
	ctx context.Context, tx store.Tx, in *wire.TagResourceInput,
) (*wire.TagResourceOutput, error) {
	list := tags.From(in.Tags)
	t, err := openTaggable(ctx, tx, *in.ResourceARN, list.Keys())
	if err != nil {
		return nil, err
	}
	if err := tagRules.Add(ctx, t.tags, list); err != nil {
		return nil, err
	}
	return nil, t.save(tx)
}

func (*alarmServer) untagResource(
	ctx context.Context, tx store.Tx, in *wire.UntagResourceInput,
) (*wire.UntagResourceOutput, error) {
	t, err := openTaggable(ctx, tx, *in.ResourceARN, tags.RemovedKeys(in.TagKeys))
	if err != nil {
		return nil, err
	}
	if err := tagRules.Remove(ctx, *t.tags, in.TagKeys); err != nil {
		return nil, err
	}
	return nil, t.save(tx)
}

func (*alarmServer) listTags(
	ctx context.Context, rx store.Rx, in *wire.ListTagsForResourceInput,
) (*wire.ListTagsForResourceOutput, error) {
	t, err := openTaggable(ctx, rx, *in.ResourceARN)
	if err != nil {
		return nil, err
	}
	return &wire.ListTagsForResourceOutput{Tags: tags.To[wire.Tag](*t.tags)}, nil
}

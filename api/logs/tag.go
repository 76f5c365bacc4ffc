package logs

import (
	"context"

	"eucad/api/logs/wire"
	"eucad/api/protocol"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/logs"
)

var tagRules = tags.Rules{Invalid: invalidParameter, TooMany: "TooManyTagsException"}

func (s *server) tag(ctx context.Context, tx store.Tx, id string, list tags.List) error {
	g, err := s.open(ctx, tx.Rx, id, "", list.Keys()...)
	if err != nil {
		return err
	}
	if err := tagRules.Add(ctx, &g.Tags, list); err != nil {
		return err
	}
	return grow(ctx, tx, g)
}

func (s *server) untag(ctx context.Context, tx store.Tx, id string, keys []string) error {
	g, err := s.open(ctx, tx.Rx, id, "", tags.RemovedKeys(keys)...)
	if err != nil {
		return err
	}
	if err := tagRules.Remove(ctx, g.Tags, keys); err != nil {
		return err
	}
	return logs.Groups.Put(ctx, tx, *g)
}

func (s *server) tagsOf(ctx context.Context, rx store.Rx, id string) (map[string]string, error) {
	g, err := s.open(ctx, rx, id, "")
	if err != nil || g.Tags == nil {
		return map[string]string{}, err
	}
	return g.Tags, nil
}

// checkResourceARN mainly refuses the ARN that ends in :*, which DescribeLogGroups returns.
func checkResourceARN(arn string) error {
	if protocol.Matches(`[\w#+=/:,.@-]*`, arn) {
		return nil
	}
	return cloud.Faultf("ValidationException", "Invalid resourceArn. Give a log group's ARN without a final :*.")
}

func (s *server) tagResource(
	ctx context.Context, tx store.Tx, in *wire.TagResourceInput,
) (*wire.TagResourceOutput, error) {
	if err := checkResourceARN(*in.ResourceArn); err != nil {
		return nil, err
	}
	return nil, s.tag(ctx, tx, *in.ResourceArn, tags.FromMap(in.Tags))
}

func (s *server) untagResource(
	ctx context.Context, tx store.Tx, in *wire.UntagResourceInput,
) (*wire.UntagResourceOutput, error) {
	if err := checkResourceARN(*in.ResourceArn); err != nil {
		return nil, err
	}
	return nil, s.untag(ctx, tx, *in.ResourceArn, in.TagKeys)
}

func (s *server) listTagsForResource(
	ctx context.Context, rx store.Rx, in *wire.ListTagsForResourceInput,
) (*wire.ListTagsForResourceOutput, error) {
	if err := checkResourceARN(*in.ResourceArn); err != nil {
		return nil, err
	}
	all, err := s.tagsOf(ctx, rx, *in.ResourceArn)
	return &wire.ListTagsForResourceOutput{Tags: all}, err
}

func (s *server) tagLogGroup(
	ctx context.Context, tx store.Tx, in *wire.TagLogGroupInput,
) (*wire.TagLogGroupOutput, error) {
	return nil, s.tag(ctx, tx, *in.LogGroupName, tags.FromMap(in.Tags))
}

func (s *server) untagLogGroup(
	ctx context.Context, tx store.Tx, in *wire.UntagLogGroupInput,
) (*wire.UntagLogGroupOutput, error) {
	return nil, s.untag(ctx, tx, *in.LogGroupName, in.Tags)
}

func (s *server) listTagsLogGroup(
	ctx context.Context, rx store.Rx, in *wire.ListTagsLogGroupInput,
) (*wire.ListTagsLogGroupOutput, error) {
	all, err := s.tagsOf(ctx, rx, *in.LogGroupName)
	return &wire.ListTagsLogGroupOutput{Tags: all}, err
}

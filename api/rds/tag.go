package rds

import (
	"context"

	"eucad/api/authz"
	"eucad/api/rds/wire"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/module/rds"
)

var tagRules = tags.Rules{Invalid: invalidValue, TooMany: invalidValue}

// tagsOf returns the tags in a row that find has returned.
func tagsOf(row any) *map[string]string {
	switch row := row.(type) {
	case *rds.Name:
		return &row.Tags
	case *rds.Snapshot:
		return &row.Tags
	case *rds.SubnetGroup:
		return &row.Tags
	case *rds.OptionGroup:
		return &row.Tags
	case *rds.Subscription:
		return &row.Tags
	}
	return &row.(*rds.ParameterGroup).Tags
}

func putRow(ctx context.Context, tx store.Tx, r ref, row any) error {
	switch row := row.(type) {
	case *rds.Name:
		if r.resourceType == rds.TypeCluster {
			return rds.Clusters.Put(ctx, tx, *row)
		}
		return rds.Instances.Put(ctx, tx, *row)
	case *rds.Snapshot:
		return rds.Snapshots.Put(ctx, tx, *row)
	case *rds.SubnetGroup:
		return rds.SubnetGroups.Put(ctx, tx, *row)
	case *rds.OptionGroup:
		return rds.OptionGroups.Put(ctx, tx, *row)
	case *rds.Subscription:
		return rds.Subscriptions.Put(ctx, tx, *row)
	}
	return rds.ParameterGroups.Put(ctx, tx, *row.(*rds.ParameterGroup))
}

func (s *server) changeTags(
	ctx context.Context, tx store.Tx, arn string, keys authz.Keys, change func(*map[string]string) error,
) error {
	r, err := s.referToARN(ctx, arn)
	if err != nil {
		return err
	}
	row, _, err := s.openRow(ctx, tx.Rx, r, keys)
	switch {
	case err != nil:
		return err
	case isDefault(r.name):
		return invalid("Default parameter groups and option groups cannot be tagged.")
	}
	if err := change(tagsOf(row)); err != nil {
		return err
	}
	return putRow(ctx, tx, r, row)
}

func (s *server) addTags(
	ctx context.Context, tx store.Tx, in *wire.AddTagsToResourceInput,
) (*wire.AddTagsToResourceOutput, error) {
	list := tags.From(in.Tags)
	return nil, s.changeTags(ctx, tx, *in.ResourceName, requestTagKeys(list),
		func(to *map[string]string) error { return tagRules.Add(ctx, to, list) })
}

func (s *server) removeTags(
	ctx context.Context, tx store.Tx, in *wire.RemoveTagsFromResourceInput,
) (*wire.RemoveTagsFromResourceOutput, error) {
	return nil, s.changeTags(ctx, tx, *in.ResourceName, tags.RemovedKeys(in.TagKeys),
		func(from *map[string]string) error { return tagRules.Remove(ctx, *from, in.TagKeys) })
}

func (s *server) listTags(
	ctx context.Context, rx store.Rx, in *wire.ListTagsForResourceInput,
) (*wire.ListTagsForResourceOutput, error) {
	r, err := s.referToARN(ctx, *in.ResourceName)
	if err != nil {
		return nil, err
	}
	row, _, err := s.openRow(ctx, rx, r)
	if err != nil {
		return nil, err
	}
	return &wire.ListTagsForResourceOutput{TagList: tags.To[wire.Tag](*tagsOf(row))}, nil
}

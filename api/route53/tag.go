package route53

import (
	"cmp"
	"context"

	"eucad/api/route53/wire"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/module/route53"
)

// The types of resources, as paths and ARNs name them.
const (
	hostedZone  = "hostedzone"
	healthCheck = "healthcheck"
)

var tagRules = tags.Rules{Invalid: invalidInput, TooMany: invalidInput, AnyText: true}

// tagsOf returns the tags of a resource, and a function that stores it.
func tagsOf(
	ctx context.Context, r store.Reader, resourceType, id string,
) (*map[string]string, func(store.Tx) error, error) {
	if resourceType == hostedZone {
		z, err := ownZone(ctx, r, &id)
		return &z.Tags, func(tx store.Tx) error { return route53.Zones.Put(ctx, tx, *z) }, err
	}
	h, err := ownCheck(ctx, r, id)
	return &h.Tags, func(tx store.Tx) error { return route53.HealthChecks.Put(ctx, tx, *h) }, err
}

func (s *server) changeTags(
	ctx context.Context, tx store.Tx, in *wire.ChangeTagsForResourceInput,
) (*wire.ChangeTagsForResourceOutput, error) {
	current, save, err := tagsOf(ctx, tx, *in.ResourceType, *in.ResourceId)
	if err == nil {
		err = cmp.Or(tagRules.Remove(ctx, *current, in.RemoveTagKeys), tagRules.Add(ctx, current, tags.From(in.AddTags)))
	}
	if err != nil {
		return nil, err
	}
	return nil, save(tx)
}

func tagSet(ctx context.Context, rx store.Rx, resourceType, id string) (*wire.ResourceTagSet, error) {
	current, _, err := tagsOf(ctx, rx, resourceType, id)
	if err != nil {
		return nil, err
	}
	return &wire.ResourceTagSet{ResourceType: &resourceType, ResourceId: new(zoneID(&id)),
		Tags: tags.To[wire.Tag](*current)}, nil
}

func (s *server) listTagsForResource(
	ctx context.Context, rx store.Rx, in *wire.ListTagsForResourceInput,
) (*wire.ListTagsForResourceOutput, error) {
	set, err := tagSet(ctx, rx, *in.ResourceType, *in.ResourceId)
	return &wire.ListTagsForResourceOutput{ResourceTagSet: set}, err
}

func (s *server) listTagsForResources(
	ctx context.Context, rx store.Rx, in *wire.ListTagsForResourcesInput,
) (*wire.ListTagsForResourcesOutput, error) {
	out := new(wire.ListTagsForResourcesOutput)
	for _, id := range in.ResourceIds {
		set, err := tagSet(ctx, rx, *in.ResourceType, id)
		if err != nil {
			return nil, err
		}
		out.ResourceTagSets = append(out.ResourceTagSets, *set)
	}
	return out, nil
}

package action

import (
	"context"
	"slices"
	"strings"

	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/cloud"
)

// CutStackTags separates the tags that CloudFormation sets from a request's others. Only internal calls have any.
func CutStackTags(ctx context.Context, in []wire.Tag) (rest []wire.Tag, stack []cloud.Tag) {
	if !service.IsInternal(ctx) {
		return in, nil
	}
	for _, t := range in {
		if key := query.Val(t.Key); strings.HasPrefix(key, "aws:cloudformation:") {
			stack = append(stack, cloud.Tag{Key: key, Value: query.Val(t.Value)})
		} else {
			rest = append(rest, t)
		}
	}
	return rest, stack
}

// CutStackSpecifications is CutStackTags for each specification. It drops those that have no other tags.
func CutStackSpecifications(
	ctx context.Context, specs []wire.TagSpecification,
) (rest []wire.TagSpecification, stack TagSpecifications) {
	if !service.IsInternal(ctx) {
		return specs, nil
	}
	stack = TagSpecifications{}
	for _, spec := range specs {
		var own []cloud.Tag
		spec.Tags, own = CutStackTags(ctx, spec.Tags)
		if len(own) > 0 {
			stack[query.Val(spec.ResourceType)] = own
		}
		if len(own) == 0 || len(spec.Tags) > 0 {
			rest = append(rest, spec)
		}
	}
	return rest, stack
}

// Add adds other tags to s.
func (s TagSpecifications) Add(other TagSpecifications) {
	for kind, tags := range other {
		s[kind] = slices.Concat(s[kind], tags)
	}
}

// ReadTagSpecifications is ReadUserTagSpecifications for a request that may come from a stack.
func ReadTagSpecifications(
	ctx context.Context, specs []wire.TagSpecification, types ...string,
) (TagSpecifications, error) {
	specs, stack := CutStackSpecifications(ctx, specs)
	out, err := ReadUserTagSpecifications(specs, types...)
	if err == nil {
		out.Add(stack)
	}
	return out, err
}

package ssm

import (
	"context"
	"maps"

	"eucad/store"
	"eucad/store/cloud"
)

// MaxTags is how many tags a parameter can have, as on AWS.
const MaxTags = 50

// Tag adds tags to p, or replaces their values.
func (p *Parameter) Tag(ctx context.Context, tx store.Tx, tags map[string]string) error {
	if p.Tags == nil {
		p.Tags = map[string]string{}
	}
	maps.Copy(p.Tags, tags)
	if len(p.Tags) > MaxTags {
		return cloud.Faultf("TooManyTagsError", "A parameter can have at most %d tags.", MaxTags)
	}
	return p.grow(ctx, tx)
}

// Untag removes the tags with these keys from p, if it has them.
func (p *Parameter) Untag(ctx context.Context, tx store.Tx, keys []string) error {
	for _, key := range keys {
		delete(p.Tags, key)
	}
	return parameters.Put(ctx, tx, *p)
}

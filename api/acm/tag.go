package acm

import (
	"context"

	"eucad/api/acm/wire"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/module/acm"
)

var tagRules = tags.Rules{Invalid: "InvalidTagException", TooMany: "TooManyTagsException"}

func (*server) addTags(
	ctx context.Context, tx store.Tx, in *wire.AddTagsToCertificateInput,
) (*wire.AddTagsToCertificateOutput, error) {
	list := tags.From(in.Tags)
	c, err := open(ctx, tx.Rx, "AddTagsToCertificate", *in.CertificateArn, list.Keys())
	if err != nil {
		return nil, err
	}
	if err := tagRules.Add(ctx, &c.Tags, list); err != nil {
		return nil, err
	}
	return nil, acm.Certificates.Put(ctx, tx, *c)
}

// removeTags leaves a tag alone if the request names another value for it.
func (*server) removeTags(
	ctx context.Context, tx store.Tx, in *wire.RemoveTagsFromCertificateInput,
) (*wire.RemoveTagsFromCertificateOutput, error) {
	c, err := open(ctx, tx.Rx, "RemoveTagsFromCertificate", *in.CertificateArn, tags.From(in.Tags).Keys())
	if err != nil {
		return nil, err
	}
	var keys []string
	for _, t := range in.Tags {
		if t.Value == nil || *t.Value == c.Tags[*t.Key] {
			keys = append(keys, *t.Key)
		}
	}
	if err := tagRules.Remove(ctx, c.Tags, keys); err != nil {
		return nil, err
	}
	return nil, acm.Certificates.Put(ctx, tx, *c)
}

func (*server) listTags(
	ctx context.Context, rx store.Rx, in *wire.ListTagsForCertificateInput,
) (*wire.ListTagsForCertificateOutput, error) {
	c, err := open(ctx, rx, "ListTagsForCertificate", *in.CertificateArn)
	if err != nil {
		return nil, err
	}
	return &wire.ListTagsForCertificateOutput{Tags: tags.To[wire.Tag](c.Tags)}, nil
}

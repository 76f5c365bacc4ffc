package lambda

import (
	"cmp"
	"context"
	"strings"

	"eucad/api/lambda/wire"
	"eucad/api/protocol"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/lambda"
)

// publish returns a version with the content of $LATEST. It adds one only if that has changed.
func publish(ctx context.Context, tx store.Tx, latest *lambda.Version, description *string) (*lambda.Version, error) {
	if v, err := latest.Published(ctx, tx); v != nil || err != nil {
		return v, err
	}
	v, err := latest.Next(ctx, tx)
	if err != nil {
		return nil, err
	}
	update(&v.Description, description)
	v.RevisionID, latest.RevisionID = protocol.NewID(), protocol.NewID()
	return v, cmp.Or(v.Save(ctx, tx), latest.Save(ctx, tx))
}

func (s *server) publishVersion(
	ctx context.Context, tx store.Tx, in *wire.PublishVersionInput,
) (*wire.PublishVersionOutput, error) {
	t, err := s.useFunction(ctx, tx.Rx, "PublishVersion", in.FunctionName)
	if err := cmp.Or(err, checkRevision(in.RevisionId, t.version.RevisionID, functionGetters)); err != nil {
		return nil, err
	}
	if sum := t.version.Code.SHA256; in.CodeSha256 != nil && *in.CodeSha256 != sum {
		return nil, invalid("CodeSHA256 (%s) is different from current CodeSHA256 in $LATEST (%s). Please try again with "+
			"the CodeSHA256 in $LATEST.", cloud.Clip(*in.CodeSha256), sum)
	}
	v, err := publish(ctx, tx, &t.version, in.Description)
	if err != nil {
		return nil, err
	}
	out, err := s.describe(v, v.ARN)
	return (*wire.PublishVersionOutput)(out), err
}

func (s *server) listVersions(
	ctx context.Context, rx store.Rx, in *wire.ListVersionsByFunctionInput,
) (*wire.ListVersionsByFunctionOutput, error) {
	t, err := s.useFunction(ctx, rx, "ListVersionsByFunction", in.FunctionName)
	if err != nil {
		return nil, err
	}
	list, err := s.pageOfVersions(ctx, rx, t.account, t.name)
	return &wire.ListVersionsByFunctionOutput{Versions: list}, err
}

func deleteVersion(ctx context.Context, tx store.Tx, t *target) error {
	const mostNamed = 10
	aliases, _, err := lambda.AliasesOf(&t.function, t.qualifier).Read(ctx, tx, "", mostNamed)
	if err != nil {
		return err
	}
	if len(aliases) > 0 {
		return cloud.Faultf(conflict, "Unable to delete version because the following aliases reference it: [%s]",
			strings.Join(service.Convert(aliases, func(a *lambda.Alias) string { return a.Name }), ", "))
	}
	return t.version.Delete(ctx, tx)
}

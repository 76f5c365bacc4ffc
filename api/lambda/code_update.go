package lambda

import (
	"cmp"
	"context"
	"errors"

	"eucad/api/authz"
	"eucad/api/lambda/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/module/lambda"
)

// A codeUpdate is a prepared UpdateFunctionCode.
type codeUpdate struct {
	in   *wire.UpdateFunctionCodeInput
	code lambda.Code // without a file in a dry run
}

func (s *server) openToUpdate(
	ctx context.Context, rx store.Rx, in *wire.UpdateFunctionCodeInput,
) (*lambda.Version, error) {
	t, err := s.useFunction(ctx, rx, "UpdateFunctionCode", in.FunctionName)
	return &t.version, cmp.Or(err, checkRevision(in.RevisionId, t.version.RevisionID, functionGetters))
}

func (s *server) prepareCode(ctx context.Context, in *wire.UpdateFunctionCodeInput) (*codeUpdate, error) {
	var v *lambda.Version
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		v, err = s.openToUpdate(ctx, rx, in)
		return err
	})
	if err != nil {
		return nil, err
	}
	u, from := &codeUpdate{in: in}, source{in.ZipFile, in.S3Bucket, in.S3Key, in.S3ObjectVersion}
	if query.Val(in.DryRun) {
		_, u.code, err = s.readCode(ctx, from)
	} else {
		u.code, err = s.upload(ctx, v.AccountID, from)
	}
	return u, err
}

func (s *server) updateCode(ctx context.Context, tx store.Tx, u *codeUpdate) (*wire.UpdateFunctionCodeOutput, error) {
	v, err := s.openToUpdate(ctx, tx.Rx, u.in)
	if err != nil {
		return nil, err
	}
	if v.Code.SHA256 != u.code.SHA256 {
		err = followAuthor(ctx, tx.Rx, v)
	}
	v.Code = u.code
	setArchitecture(v, u.in.Architectures)
	if err := cmp.Or(err, checkArchives(&v.Config)); err != nil {
		return nil, err
	}
	arn, dry := v.FunctionARN(), query.Val(u.in.DryRun)
	if !dry {
		err = s.save(ctx, tx, v)
	}
	if err == nil && !dry && query.Val(u.in.Publish) {
		v, err = publish(ctx, tx, v, nil)
		arn = query.Val(v).ARN
	}
	if err != nil {
		return nil, err
	}
	out, err := s.describe(v, arn)
	return (*wire.UpdateFunctionCodeOutput)(out), err
}

// followAuthor lets a revocation of the caller's credentials stop the code that they have uploaded. A function that is
// stopped already stays so, until its role is passed again.
func followAuthor(ctx context.Context, rx store.Rx, v *lambda.Version) error {
	err := service.CheckOrigin(ctx, rx, v.Origin)
	if errors.Is(err, service.ErrRevoked) {
		return nil
	}
	v.Origin = authz.CredentialsOf(ctx)
	return err
}

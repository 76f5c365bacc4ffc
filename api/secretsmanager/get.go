package secretsmanager

import (
	"cmp"
	"context"
	"errors"
	"log/slog"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/api/secretsmanager/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	sm "eucad/store/module/secretsmanager"
)

func (s *server) getSecretValue(ctx context.Context, in *wire.GetSecretValueInput) (*wire.GetSecretValueOutput, error) {
	var out *wire.GetSecretValueOutput
	var recorded bool
	err := s.DB.Read(ctx, func(rx store.Rx) error {
		secret, v, err := s.openVersion(ctx, rx, in)
		if err != nil {
			return err
		}
		plain, err := s.decrypt(ctx, rx, secret, v)
		out = &wire.GetSecretValueOutput{ARN: &secret.ARN, Name: &secret.Name, VersionId: &v.ID,
			VersionStages: secret.StagesOf(v.ID), CreatedDate: &v.Created, SecretBinary: plain}
		if !v.Binary {
			out.SecretString, out.SecretBinary = new(string(plain)), nil
		}
		recorded = v.AccessedToday(rx)
		return err
	})
	if err != nil || recorded {
		return out, err
	}
	// The audit trail must not show this as the caller's change, and a full disk must not make secrets unreadable.
	ctx = cloud.WithCall(ctx, cloud.Call{})
	err = s.DB.Write(ctx, func(tx store.Tx) error { return sm.RecordAccess(ctx, tx, *out.ARN, *out.VersionId) })
	if err != nil {
		slog.Warn("cannot record when a secret was last read", "secret", *out.ARN, "err", err)
	}
	return out, nil
}

func (s *server) openVersion(
	ctx context.Context, rx store.Rx, in *wire.GetSecretValueInput,
) (*sm.Secret, *sm.Version, error) {
	id, stage := in.VersionId, in.VersionStage
	if id == nil && stage == nil {
		stage = new(sm.Current)
	}
	secret, err := s.open(ctx, rx, "GetSecretValue", *in.SecretId, condition("VersionId", id),
		condition("VersionStage", stage))
	if err != nil {
		return nil, nil, err
	}
	staged := secret.Stages[query.Val(stage)]
	v := secret.Version(cmp.Or(query.Val(id), staged))
	switch {
	case v == nil && id == nil:
		err = missingVersion("staging label", *stage)
	case v == nil:
		err = missingVersion("VersionId", *id)
	case stage != nil && v.ID != staged:
		err = cloud.Faultf(invalidRequest, "You provided a VersionStage that is not associated to the provided VersionId.")
	}
	return secret, v, err
}

func (s *server) batchGetSecretValue(
	ctx context.Context, in *wire.BatchGetSecretValueInput,
) (*wire.BatchGetSecretValueOutput, error) {
	ids, err := s.selectBatch(ctx, in)
	if err != nil {
		return nil, err
	}
	query.FromContext(ctx).Note("SecretId", ids...)
	out := &wire.BatchGetSecretValueOutput{SecretValues: []wire.SecretValueEntry{}, Errors: []wire.APIErrorType{}}
	for _, id := range ids {
		value, err := s.getSecretValue(ctx, &wire.GetSecretValueInput{SecretId: &id})
		switch f, refused := errors.AsType[*cloud.Fault](err); {
		case refused:
			out.Errors = append(out.Errors, wire.APIErrorType{SecretId: &id, ErrorCode: &f.Code, Message: &f.Msg})
		case err != nil:
			return nil, err
		default:
			out.SecretValues = append(out.SecretValues, wire.SecretValueEntry(*value))
		}
	}
	return out, nil
}

func (s *server) selectBatch(ctx context.Context, in *wire.BatchGetSecretValueInput) (ids []string, err error) {
	switch byID := in.SecretIdList != nil; {
	case byID == (len(in.Filters) > 0):
		return nil, cloud.Faultf(invalidParameter, "Either 'SecretIdList' or 'Filters' must be provided, but not both.")
	case byID && (in.MaxResults != nil || in.NextToken != nil):
		return nil, cloud.Faultf(invalidParameter, "'MaxResults' and 'NextToken' can only be used with 'Filters'.")
	case byID:
		return in.SecretIdList, nil
	}
	if err := authz.Check(ctx, authz.Permission{Action: "secretsmanager:ListSecrets", Resource: "*"}); err != nil {
		return nil, err
	}
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		page, err := listPage(ctx, rx, &wire.ListSecretsInput{Filters: in.Filters})
		ids = service.Convert(page, func(secret *sm.Secret) string { return secret.ARN })
		return err
	})
	return ids, err
}

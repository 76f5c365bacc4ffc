package secretsmanager

import (
	"cmp"
	"context"
	"slices"

	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/secretsmanager/wire"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/cloud"
	sm "eucad/store/module/secretsmanager"
)

func (s *server) newSecret(account, name, description string) *sm.Secret {
	return &sm.Secret{ARN: s.partialARN(account, name) + "-" + randomText(lower+upper+digits, suffixLength),
		AccountID: account, Name: name, Description: description, Stages: map[string]string{}}
}

func (s *server) createSecret(
	ctx context.Context, tx store.Tx, in *wire.CreateSecretInput,
) (*wire.CreateSecretOutput, error) {
	if !protocol.Matches(namePattern, *in.Name) {
		return nil, errInvalidName
	}
	account := service.Account(ctx)
	secret := s.newSecret(account, *in.Name, query.Val(in.Description))
	value, err := newValue(in.ClientRequestToken, in.SecretString, in.SecretBinary)
	if err = cmp.Or(err, tagRules.Add(ctx, &secret.Tags, tags.From(in.Tags))); err != nil {
		return nil, err
	}
	if err := s.authorizeCreate(ctx, tx.Rx, secret, in); err != nil {
		return nil, err
	}
	switch old, exists, err := sm.FindByName(ctx, tx, account, secret.Name); {
	case err != nil:
		return nil, err
	case exists:
		return s.createAgain(ctx, tx.Rx, old, value, in)
	}
	if err := s.update(ctx, tx, secret, in.KmsKeyId, value); err != nil {
		return nil, err
	}
	return &wire.CreateSecretOutput{ARN: &secret.ARN, Name: in.Name, VersionId: value.id}, secret.Add(ctx, tx)
}

func (s *server) authorizeCreate(
	ctx context.Context, rx store.Rx, secret *sm.Secret, in *wire.CreateSecretInput,
) error {
	keys, err := s.keyConditions(ctx, rx, in.KmsKeyId)
	if err != nil {
		return err
	}
	keys = slices.Concat(keys, tags.From(in.Tags).Keys(), condition("Name", in.Name),
		condition("Description", in.Description))
	if err := authorize(ctx, "CreateSecret", secret, keys); err != nil || len(in.Tags) == 0 {
		return err
	}
	return authorize(ctx, "TagResource", secret, keys)
}

// createAgain succeeds only for a repetition of the request that created the secret.
func (s *server) createAgain(
	ctx context.Context, rx store.Rx, secret *sm.Secret, value value, in *wire.CreateSecretInput,
) (*wire.CreateSecretOutput, error) {
	switch {
	case !secret.Deleted.IsZero():
		return nil, cloud.Faultf(invalidRequest,
			"You can't create this secret because a secret with this name is already scheduled for deletion.")
	case value.id == nil || len(secret.Versions) == 0 || secret.Versions[0].ID != *value.id:
		return nil, cloud.Faultf(alreadyExists, "The operation failed because the secret %s already exists.", secret.Name)
	}
	if err := s.authorizeCreate(ctx, rx, secret, in); err != nil {
		return nil, err
	}
	out := &wire.CreateSecretOutput{ARN: &secret.ARN, Name: in.Name, VersionId: value.id}
	return out, s.checkRepeated(ctx, rx, secret, value)
}

func (s *server) updateSecret(
	ctx context.Context, tx store.Tx, in *wire.UpdateSecretInput,
) (*wire.UpdateSecretOutput, error) {
	value, err1 := newValue(in.ClientRequestToken, in.SecretString, in.SecretBinary)
	keys, err2 := s.keyConditions(ctx, tx.Rx, in.KmsKeyId)
	if err := cmp.Or(err1, err2); err != nil {
		return nil, err
	}
	secret, err := s.open(ctx, tx.Rx, "UpdateSecret", *in.SecretId, keys, condition("Description", in.Description))
	if err != nil {
		return nil, err
	}
	if in.Description != nil {
		secret.Description = *in.Description
	}
	if err := s.update(ctx, tx, secret, in.KmsKeyId, value); err != nil {
		return nil, err
	}
	return &wire.UpdateSecretOutput{ARN: &secret.ARN, Name: &secret.Name, VersionId: value.id}, secret.Grow(ctx, tx)
}

// update sets the key and adds the value, where a request has them.
func (s *server) update(ctx context.Context, tx store.Tx, secret *sm.Secret, key *string, value value) (err error) {
	if key != nil {
		err = s.setKey(ctx, tx, secret, *key)
	}
	if err != nil || value.id == nil {
		return err
	}
	return s.addVersion(ctx, tx, secret, value, nil)
}

func (s *server) describeSecret(
	ctx context.Context, rx store.Rx, in *wire.DescribeSecretInput,
) (*wire.DescribeSecretOutput, error) {
	secret, err := s.openAny(ctx, rx, "DescribeSecret", *in.SecretId)
	if err != nil {
		return nil, err
	}
	e := listEntry(secret)
	return &wire.DescribeSecretOutput{ARN: e.ARN, Name: e.Name, Description: e.Description, KmsKeyId: e.KmsKeyId,
		CreatedDate: e.CreatedDate, LastChangedDate: e.LastChangedDate, LastAccessedDate: e.LastAccessedDate,
		DeletedDate: e.DeletedDate, Tags: e.Tags, VersionIdsToStages: e.SecretVersionsToStages,
		RotationEnabled: e.RotationEnabled, RotationLambdaARN: e.RotationLambdaARN, RotationRules: e.RotationRules,
		LastRotatedDate: e.LastRotatedDate, NextRotationDate: e.NextRotationDate, OwningService: e.OwningService}, nil
}

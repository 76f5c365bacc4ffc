package secretsmanager

import (
	"cmp"
	"context"
	"crypto/subtle"

	"eucad/api/query"
	"eucad/api/secretsmanager/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	sm "eucad/store/module/secretsmanager"
)

const maxValueBytes = 65536 // the model counts characters

// A value is what a request wants to store. If there is none, id is nil.
type value struct {
	id     *string
	plain  []byte
	binary bool
}

func newValue(token, text *string, binary []byte) (v value, err error) {
	switch {
	case text == nil && binary == nil:
		return v, nil
	case text != nil && binary != nil:
		return v, cloud.Faultf(invalidParameter,
			"You can't specify both a binary secret value and a string secret value in the same secret.")
	case token == nil:
		return v, cloud.Faultf(invalidRequest, "You must provide a ClientRequestToken value. We recommend a UUID-type value.")
	case text == nil:
		return value{token, binary, true}, nil
	case len(*text) > maxValueBytes:
		return v, cloud.Faultf(invalidParameter, "A secret value can have at most %d bytes.", maxValueBytes)
	}
	return value{token, []byte(*text), false}, nil
}

func (s *server) putSecretValue(
	ctx context.Context, tx store.Tx, in *wire.PutSecretValueInput,
) (*wire.PutSecretValueOutput, error) {
	value, err := newValue(in.ClientRequestToken, in.SecretString, in.SecretBinary)
	if value.id == nil {
		return nil, cmp.Or[error](err, cloud.Faultf(invalidRequest, "You must provide either SecretString or SecretBinary."))
	}
	secret, err := s.open(ctx, tx.Rx, "PutSecretValue", *in.SecretId)
	if err == nil {
		err = checkRotationToken(secret, in.RotationToken)
	}
	if err != nil {
		return nil, err
	}
	if secret.Version(*value.id) != nil {
		err = s.checkRepeated(ctx, tx.Rx, secret, value)
	} else if err = s.addVersion(ctx, tx, secret, value, in.VersionStages); err == nil {
		err = secret.Grow(ctx, tx)
	}
	return &wire.PutSecretValueOutput{ARN: &secret.ARN, Name: &secret.Name, VersionId: value.id,
		VersionStages: secret.StagesOf(*value.id)}, err
}

var errVersionExists error = &cloud.Fault{Code: alreadyExists,
	Msg: "You can't modify an existing version, you can only create a new version. Use a new ClientRequestToken."}

func (s *server) addVersion(ctx context.Context, tx store.Tx, secret *sm.Secret, value value, stages []string) error {
	if secret.Version(*value.id) != nil {
		return errVersionExists
	}
	v := &sm.Version{ID: *value.id, Binary: value.binary}
	if err := s.encrypt(ctx, tx, secret, v, "GenerateDataKey", value.plain); err != nil {
		return err
	}
	return secret.AddVersion(ctx, tx, v, stages)
}

// checkRepeated refuses a value that differs from the existing version with its ID.
func (s *server) checkRepeated(ctx context.Context, rx store.Rx, secret *sm.Secret, value value) error {
	v := secret.Version(*value.id)
	plain, err := s.decrypt(ctx, rx, secret, v)
	if err == nil && (v.Binary != value.binary || subtle.ConstantTimeCompare(plain, value.plain) == 0) {
		return errVersionExists
	}
	return err
}

func missingVersion(by, name string) error {
	return cloud.Faultf(notFound, "Secrets Manager can't find the specified secret value for %s: %s", by, name)
}

func (s *server) updateSecretVersionStage(
	ctx context.Context, tx store.Tx, in *wire.UpdateSecretVersionStageInput,
) (*wire.UpdateSecretVersionStageOutput, error) {
	secret, err := s.open(ctx, tx.Rx, "UpdateSecretVersionStage", *in.SecretId, condition("VersionStage", in.VersionStage))
	if err != nil {
		return nil, err
	}
	stage, from, to := *in.VersionStage, query.Val(in.RemoveFromVersionId), query.Val(in.MoveToVersionId)
	switch holder := secret.Stages[stage]; {
	case from == "" && to == "":
		err = cloud.Faultf(invalidParameter, "You must provide MoveToVersionId, RemoveFromVersionId or both.")
	case to != "" && secret.Version(to) == nil:
		err = missingVersion("VersionId", to)
	case from != "" && from != holder:
		err = cloud.Faultf(invalidParameter, "The staging label %s isn't attached to version %s.", stage, from)
	case from != holder && to != holder:
		err = cloud.Faultf(invalidParameter, "The staging label %s is currently attached to version %s, so you must "+
			"explicitly reference that version in RemoveFromVersionId.", stage, holder)
	case to != "":
		err = secret.MoveStages(to, stage)
	case stage == sm.Current:
		err = cloud.Faultf(invalidParameter, "You can only move staging label %s to a different secret version. "+
			"It can't be completely removed.", stage)
	default:
		delete(secret.Stages, stage)
	}
	if err != nil {
		return nil, err
	}
	return &wire.UpdateSecretVersionStageOutput{ARN: &secret.ARN, Name: &secret.Name}, secret.Save(ctx, tx)
}

func (s *server) listSecretVersionIDs(
	ctx context.Context, rx store.Rx, in *wire.ListSecretVersionIdsInput,
) (*wire.ListSecretVersionIdsOutput, error) {
	secret, err := s.openAny(ctx, rx, "ListSecretVersionIds", *in.SecretId)
	if err != nil {
		return nil, err
	}
	var all []wire.SecretVersionsListEntry
	for _, v := range secret.Versions {
		if stages := secret.StagesOf(v.ID); stages != nil || query.Val(in.IncludeDeprecated) {
			all = append(all, wire.SecretVersionsListEntry{VersionId: &v.ID, VersionStages: stages, CreatedDate: &v.Created,
				LastAccessedDate: service.Optional(v.Accessed), KmsKeyIds: []string{cmp.Or(v.KeyARN, "DefaultEncryptionKey")}})
		}
	}
	page, err := service.PageOf(ctx, all, func(e *wire.SecretVersionsListEntry) string {
		return sm.Sortable(*e.CreatedDate) + *e.VersionId
	})
	return &wire.ListSecretVersionIdsOutput{ARN: &secret.ARN, Name: &secret.Name, Versions: page}, err
}

package secretsmanager

import (
	"cmp"
	"context"

	"eucad/api/query"
	"eucad/api/secretsmanager/wire"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store"
	sm "eucad/store/module/secretsmanager"
)

func (s *server) listSecrets(
	ctx context.Context, rx store.Rx, in *wire.ListSecretsInput,
) (*wire.ListSecretsOutput, error) {
	page, err := listPage(ctx, rx, in)
	return &wire.ListSecretsOutput{SecretList: service.Convert(page, listEntry)}, err
}

var orders = map[string]string{"": sm.ByCreated, "created-date": sm.ByCreated, "last-accessed-date": sm.ByAccessed,
	"last-changed-date": sm.ByChanged, "name": sm.ByName}

func listPage(ctx context.Context, rx store.Rx, in *wire.ListSecretsInput) ([]sm.Secret, error) {
	s := sm.Select(service.Account(ctx), orders[query.Val(in.SortBy)])
	if query.Val(in.SortOrder) == "desc" {
		s.Descending()
	}
	narrow(s, in.Filters)
	s.Keep(func(secret *sm.Secret) bool {
		return ctx.Err() == nil && // many filters on many secrets take long
			(secret.Deleted.IsZero() || query.Val(in.IncludePlannedDeletion)) && passes(secret, in.Filters)
	})
	page, err := service.PageFrom(ctx, rx, s)
	return page, cmp.Or(ctx.Err(), err)
}

func listEntry(secret *sm.Secret) wire.SecretListEntry {
	e := wire.SecretListEntry{ARN: &secret.ARN, Name: &secret.Name, Description: service.Optional(secret.Description),
		KmsKeyId: service.Optional(secret.KeyID), CreatedDate: &secret.Created, LastChangedDate: &secret.Changed,
		LastAccessedDate: service.Optional(secret.Accessed), DeletedDate: service.Optional(secret.Deleted),
		OwningService: service.Optional(secret.Owner.Service)}
	describeRotation(&e, &secret.Rotation)
	if secret.Tags != nil {
		e.Tags = tags.To[wire.Tag](secret.Tags)
	}
	if len(secret.Stages) > 0 {
		e.SecretVersionsToStages = map[string][]string{}
	}
	for _, id := range secret.Stages {
		e.SecretVersionsToStages[id] = secret.StagesOf(id)
	}
	return e
}

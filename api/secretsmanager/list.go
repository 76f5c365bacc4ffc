package secretsmanager

import (
	"context"
	"strings"
	"time"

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

func listPage(ctx context.Context, rx store.Rx, in *wire.ListSecretsInput) ([]sm.Secret, error) {
	all, err := sm.List(ctx, rx, service.Account(ctx))
	if err != nil {
		return nil, err
	}
	found := all[:0]
	for _, secret := range all {
		if err := ctx.Err(); err != nil { // many filters on many secrets take long
			return nil, err
		}
		if (secret.Deleted.IsZero() || query.Val(in.IncludePlannedDeletion)) && passes(&secret, in.Filters) {
			found = append(found, secret)
		}
	}
	return service.PageOf(ctx, found, func(secret *sm.Secret) string { return sortKey(secret, in) })
}

func sortKey(secret *sm.Secret, in *wire.ListSecretsInput) string {
	var date time.Time
	switch query.Val(in.SortBy) {
	case "", "created-date":
		date = secret.Created
	case "last-accessed-date":
		date = secret.Accessed
	case "last-changed-date":
		date = secret.Changed
	}
	key := sortable(date) + secret.Name + " " // the space keeps one key from being a prefix of another
	if query.Val(in.SortOrder) == "desc" {
		return strings.Map(func(r rune) rune { return ' ' + '~' - r }, key)
	}
	return key
}

func sortable(t time.Time) string { return t.UTC().Format("20060102150405.000000000") }

func listEntry(secret *sm.Secret) wire.SecretListEntry {
	e := wire.SecretListEntry{ARN: &secret.ARN, Name: &secret.Name, Description: service.Optional(secret.Description),
		KmsKeyId: service.Optional(secret.KeyID), CreatedDate: &secret.Created, LastChangedDate: &secret.Changed,
		LastAccessedDate: service.Optional(secret.Accessed), DeletedDate: service.Optional(secret.Deleted)}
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

package kms

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/kms"
)

var aliasForm = regexp.MustCompile(`^alias/[a-zA-Z0-9/_-]{1,250}$`)

type aliasInput struct{ AliasName, TargetKeyId string }

// alias authorizes the current call on an alias, which only the caller's own policies can allow, and finds it.
func (s *server) alias(ctx context.Context, rx store.Rx, name string) (kms.Alias, bool, error) {
	r := query.FromContext(ctx)
	r.Note("AliasName", name)
	err := authz.Check(ctx, authz.Permission{Action: "kms:" + r.Action, Resource: kms.ARN(s.region, r.Account, name),
		Keys: authz.Keys{{Name: "kms:CallerAccount", Values: []string{r.Account}}}})
	switch {
	case err != nil:
		return kms.Alias{}, false, err
	case !aliasForm.MatchString(name):
		err = violation("aliasName", "satisfy regular expression pattern: %s", aliasForm)
	case strings.HasPrefix(name, kms.ManagedPrefix):
		err = cloud.Faultf("InvalidAliasNameException", "Aliases that begin with %s are reserved.", kms.ManagedPrefix)
	default:
		return kms.FindAlias(ctx, rx, r.Account, name)
	}
	return kms.Alias{}, false, err
}

// existingAlias is alias for one that must exist. It also authorizes the call on the alias's key.
func (s *server) existingAlias(ctx context.Context, rx store.Rx, name string) (kms.Alias, error) {
	a, ok, err := s.alias(ctx, rx, name)
	if !ok {
		return a, cmp.Or[error](err, cloud.Faultf("NotFoundException", "Alias %s is not found.",
			kms.ARN(s.region, caller(ctx), name)))
	}
	_, err = s.requestedKey(ctx, rx, keyInput{a.KeyID})
	return a, err
}

func (s *server) createAlias(ctx context.Context, tx store.Tx, in *aliasInput) (*empty, error) {
	_, exists, err := s.alias(ctx, tx.Rx, in.AliasName)
	if err != nil {
		return nil, err
	}
	k, err := s.requestedKey(ctx, tx.Rx, keyInput{in.TargetKeyId})
	switch {
	case err != nil:
		return nil, err
	case exists:
		return nil, cloud.Faultf("AlreadyExistsException", "An alias with the name %s already exists.",
			kms.ARN(s.region, caller(ctx), in.AliasName))
	}
	return &empty{}, k.SetAlias(ctx, tx, in.AliasName)
}

func (s *server) updateAlias(ctx context.Context, tx store.Tx, in *aliasInput) (*empty, error) {
	if _, err := s.existingAlias(ctx, tx.Rx, in.AliasName); err != nil {
		return nil, err
	}
	k, err := s.requestedKey(ctx, tx.Rx, keyInput{in.TargetKeyId})
	if err != nil {
		return nil, err
	}
	return &empty{}, k.SetAlias(ctx, tx, in.AliasName)
}

func (s *server) deleteAlias(ctx context.Context, tx store.Tx, in *aliasInput) (*empty, error) {
	a, err := s.existingAlias(ctx, tx.Rx, in.AliasName)
	if err != nil {
		return nil, err
	}
	return &empty{}, a.Delete(ctx, tx)
}

type (
	aliasEntry struct {
		AliasName, AliasArn           string
		TargetKeyId                   string  `json:",omitempty"`
		CreationDate, LastUpdatedDate float64 `json:",omitempty"`
	}
	aliasesOutput struct {
		Aliases []aliasEntry
		pageOutput
	}
)

func (s *server) listAliases(ctx context.Context, rx store.Rx, in *keyPageInput) (*aliasesOutput, error) {
	var k kms.Key
	if in.KeyId != "" {
		n := s.parseName(caller(ctx), in.KeyId)
		found, ok, err := s.find(ctx, rx, n)
		switch {
		case n.alias != "":
			return nil, aliasNotSupported()
		case !ok || found.AccountID != caller(ctx):
			return nil, cmp.Or(err, missing(in.KeyId, n))
		}
		k = found
	}
	aliases, next, err := page(ctx, &in.pageInput, func(a kms.Alias) string { return a.Name },
		func(after string, limit int) ([]kms.Alias, error) {
			stored, err := kms.ListAliases(ctx, rx, caller(ctx), k.ID, after, limit)
			if k.ID == "" {
				stored = withReserved(stored, after)
			}
			return stored, err
		})
	out := &aliasesOutput{[]aliasEntry{}, next}
	for _, a := range aliases {
		out.Aliases = append(out.Aliases,
			aliasEntry{a.Name, kms.ARN(s.region, caller(ctx), a.Name), a.KeyID, epoch(a.Created), epoch(a.Updated)})
	}
	return out, err
}

// withReserved adds the aliases of AWS managed keys that do not exist yet. AWS lists them without a target,
// and Terraform's data source looks for them before it calls DescribeKey.
func withReserved(aliases []kms.Alias, after string) []kms.Alias {
	for service := range managedVia {
		name := kms.ManagedPrefix + service
		i, found := slices.BinarySearchFunc(aliases, name, func(a kms.Alias, name string) int {
			return strings.Compare(a.Name, name)
		})
		if !found && name > after {
			aliases = slices.Insert(aliases, i, kms.Alias{Name: name})
		}
	}
	return aliases
}

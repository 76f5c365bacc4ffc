package kms

import (
	"cmp"
	"context"
	"strings"

	"eucad/api/authz"
	"eucad/api/kms/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/kms"
)

func describe(k *kms.Key) *wire.KeyMetadata {
	m := &wire.KeyMetadata{AWSAccountId: &k.AccountID, KeyId: &k.ID, Arn: &k.ARN, Description: &k.Description,
		CreationDate: &k.Created, DeletionDate: service.Optional(k.Deletion), Enabled: new(k.State == kms.Enabled),
		KeyState: new(string(k.State)), KeyManager: new("CUSTOMER"), Origin: new(keyOrigin), MultiRegion: new(false),
		KeyUsage: new(keyUsage), KeySpec: new(symmetric), CustomerMasterKeySpec: new(symmetric),
		EncryptionAlgorithms: []string{symmetric}}
	if k.Managed() {
		*m.KeyManager = "AWS"
	}
	return m
}

func checkKind(in *wire.CreateKeyInput) error {
	switch {
	case cmp.Or(query.Val(in.KeySpec), symmetric) != symmetric, cmp.Or(query.Val(in.KeyUsage), keyUsage) != keyUsage,
		cmp.Or(query.Val(in.CustomerMasterKeySpec), symmetric) != symmetric:
		return unsupported("asymmetric keys or HMAC keys")
	case cmp.Or(query.Val(in.Origin), keyOrigin) != keyOrigin:
		return unsupported("imported key material or custom key stores")
	}
	return nil
}

// authorizeCreation asks only the caller's own policies, because the key has none yet.
func authorizeCreation(ctx context.Context, in *wire.CreateKeyInput, k *kms.Key) error {
	keys := append(bypassKey(query.Val(in.BypassPolicyLockoutSafetyCheck)), tags.From(in.Tags).Keys()...)
	for key, value := range k.Tags {
		keys.Add("aws:ResourceTag/"+key, value)
	}
	p := use{action: "CreateKey", keys: keys}.permission(ctx, "*", k.AccountID)
	p.Kind = ""
	if err := authz.Check(ctx, p); err != nil || len(in.Tags) == 0 {
		return err
	}
	p.Action, p.Resource = "kms:TagResource", k.ARN
	return authz.Check(ctx, p)
}

func (s *server) createKey(ctx context.Context, tx store.Tx, in *wire.CreateKeyInput) (*wire.CreateKeyOutput, error) {
	k := kms.NewKey(tx.Rx, s.region, service.Account(ctx))
	k.Description = query.Val(in.Description)
	k.ResetPolicy()
	err := cmp.Or(tagRules.Add(ctx, &k.Tags, tags.From(in.Tags)), authorizeCreation(ctx, in, &k), checkKind(in))
	if err == nil && in.Policy != nil {
		err = s.setPolicy(ctx, tx.Rx, &k, *in.Policy, query.Val(in.BypassPolicyLockoutSafetyCheck))
	}
	if err != nil {
		return nil, err
	}
	return &wire.CreateKeyOutput{KeyMetadata: describe(&k)}, k.Create(ctx, tx)
}

func enableKey(_ context.Context, _ store.Rx, k *kms.Key, _ *wire.EnableKeyInput) (*wire.EnableKeyOutput, error) {
	return nil, setState(k, kms.Enabled)
}

func disableKey(_ context.Context, _ store.Rx, k *kms.Key, _ *wire.DisableKeyInput) (*wire.DisableKeyOutput, error) {
	return nil, setState(k, kms.Disabled)
}

func setState(k *kms.Key, state kms.State) error {
	err := k.CheckNotPending()
	if err == nil {
		k.State = state
	}
	return err
}

// describeKey creates an AWS managed key when it is first asked for by its alias, as AWS does.
func (s *server) describeKey(ctx context.Context, in *wire.DescribeKeyInput) (out *wire.DescribeKeyOutput, err error) {
	read := func(rx store.Rx) error {
		k, err := s.requestedKey(ctx, rx, *in.KeyId, nil)
		if err == nil {
			out, err = &wire.DescribeKeyOutput{KeyMetadata: describe(k)}, checkTokens(in.GrantTokens)
		}
		return err
	}
	n := s.parseName(service.Account(ctx), *in.KeyId)
	owner := strings.TrimPrefix(n.alias, kms.ManagedPrefix)
	create := managedVia[owner] != "" && n.account == service.Account(ctx) && n.region == s.region
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		if create {
			_, exists, err := s.find(ctx, rx, n)
			if create = !exists; create {
				return err
			}
		}
		return read(rx)
	})
	if err != nil || !create {
		return out, err
	}
	err = service.Audited(ctx, s, func(tx store.Tx) error {
		if _, err := kms.ManagedKey(ctx, tx, s.region, n.account, owner); err != nil {
			return err
		}
		return read(tx.Rx)
	})
	return out, err
}

func (s *server) listKeys(ctx context.Context, rx store.Rx, _ *wire.ListKeysInput) (*wire.ListKeysOutput, error) {
	keys, err := service.Page(ctx, func(k *kms.Key) string { return k.ID },
		func(after string, limit int) ([]kms.Key, error) {
			return kms.ListKeys(ctx, rx, service.Account(ctx), after, limit)
		})
	return &wire.ListKeysOutput{Keys: service.Convert(keys, func(k *kms.Key) wire.KeyListEntry {
		return wire.KeyListEntry{KeyId: &k.ID, KeyArn: &k.ARN}
	})}, err
}

func updateKeyDescription(
	_ context.Context, _ store.Rx, k *kms.Key, in *wire.UpdateKeyDescriptionInput,
) (*wire.UpdateKeyDescriptionOutput, error) {
	k.Description = *in.Description
	return nil, k.CheckNotPending()
}

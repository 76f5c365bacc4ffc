package kms

import (
	"cmp"
	"context"
	"strings"
	"unicode/utf8"

	"eucad/api/authz"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/kms"
)

type keyMetadata struct {
	AWSAccountId, KeyId, Arn, Description string
	CreationDate                          float64
	DeletionDate                          float64 `json:",omitempty"`
	Enabled, MultiRegion                  bool
	KeyState                              kms.State
	KeyManager, KeyUsage, Origin          string
	KeySpec, CustomerMasterKeySpec        string
	EncryptionAlgorithms                  []string
}

type keyOutput struct{ KeyMetadata keyMetadata }

func describe(k *kms.Key) *keyOutput {
	m := keyMetadata{AWSAccountId: k.AccountID, KeyId: k.ID, Arn: k.ARN, Description: k.Description,
		CreationDate: epoch(k.Created), DeletionDate: epoch(k.Deletion), Enabled: k.State == kms.Enabled,
		KeyState: k.State, KeyManager: "CUSTOMER", KeyUsage: keyUsage, Origin: keyOrigin, KeySpec: symmetric,
		CustomerMasterKeySpec: symmetric, EncryptionAlgorithms: []string{symmetric}}
	if k.Managed() {
		m.KeyManager = "AWS"
	}
	return &keyOutput{m}
}

type createKeyInput struct {
	Description                    string
	Policy                         *string
	BypassPolicyLockoutSafetyCheck bool
	Tags                           []tag

	KeySpec, CustomerMasterKeySpec, KeyUsage, Origin string
	CustomKeyStoreId, XksKeyId                       string
	MultiRegion                                      bool
}

func (in *createKeyInput) check() error {
	switch {
	case cmp.Or(in.KeySpec, symmetric) != symmetric, cmp.Or(in.CustomerMasterKeySpec, symmetric) != symmetric,
		cmp.Or(in.KeyUsage, keyUsage) != keyUsage:
		return unsupported("asymmetric keys or HMAC keys")
	case cmp.Or(in.Origin, keyOrigin) != keyOrigin, in.CustomKeyStoreId != "", in.XksKeyId != "":
		return unsupported("imported key material or custom key stores")
	case in.MultiRegion:
		return unsupported("multi-Region keys")
	}
	return checkDescription(in.Description)
}

func checkDescription(text string) error {
	return checkLength("description", utf8.RuneCountInString(text), 0, 8192)
}

// authorize asks only the caller's own policies, because the key has none yet.
func (in *createKeyInput) authorize(ctx context.Context, k *kms.Key) error {
	keys := append(bypassKey(in.BypassPolicyLockoutSafetyCheck), requestTags(in.Tags)...)
	for _, t := range in.Tags {
		keys.Add("aws:ResourceTag/"+t.TagKey, t.TagValue)
	}
	p := use{action: "CreateKey", keys: keys}.permission(ctx, "*", k.AccountID)
	p.Kind = ""
	if err := authz.Check(ctx, p); err != nil || len(in.Tags) == 0 {
		return err
	}
	p.Action, p.Resource = "kms:TagResource", k.ARN
	return authz.Check(ctx, p)
}

func (s *server) createKey(ctx context.Context, tx store.Tx, in *createKeyInput) (*keyOutput, error) {
	if err := checkTagCount(len(in.Tags)); err != nil {
		return nil, err
	}
	k := kms.NewKey(tx.Rx, s.region, caller(ctx))
	if err := cmp.Or(in.authorize(ctx, &k), in.check(), addTags(&k, in.Tags)); err != nil {
		return nil, err
	}
	k.Description = in.Description
	k.ResetPolicy()
	if in.Policy != nil {
		if err := s.setPolicy(ctx, tx.Rx, &k, *in.Policy, in.BypassPolicyLockoutSafetyCheck); err != nil {
			return nil, err
		}
	}
	return describe(&k), k.Create(ctx, tx)
}

// setState serves EnableKey and DisableKey.
func setState(state kms.State) func(context.Context, store.Rx, *kms.Key, *keyInput) (*empty, error) {
	return func(_ context.Context, _ store.Rx, k *kms.Key, _ *keyInput) (*empty, error) {
		if err := k.CheckNotPending(); err != nil {
			return nil, err
		}
		k.State = state
		return &empty{}, nil
	}
}

type describeInput struct {
	keyInput
	GrantTokens []string
}

// describeKey creates an AWS managed key when it is first asked for by its alias, as AWS does.
func (s *server) describeKey(ctx context.Context, in *describeInput) (out *keyOutput, err error) {
	read := func(rx store.Rx) error {
		k, err := s.requestedKey(ctx, rx, in)
		if err == nil {
			out, err = describe(k), checkTokens(in.GrantTokens)
		}
		return err
	}
	n := s.parseName(caller(ctx), in.KeyId)
	owner := strings.TrimPrefix(n.alias, kms.ManagedPrefix)
	create := managedVia[owner] != "" && n.account == caller(ctx) && n.region == s.region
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

type (
	keyEntry   struct{ KeyId, KeyArn string }
	keysOutput struct {
		Keys []keyEntry
		pageOutput
	}
)

func (*server) listKeys(ctx context.Context, rx store.Rx, in *pageInput) (*keysOutput, error) {
	keys, next, err := page(ctx, in, func(k kms.Key) string { return k.ID },
		func(after string, limit int) ([]kms.Key, error) {
			return kms.ListKeys(ctx, rx, caller(ctx), after, limit)
		})
	out := &keysOutput{[]keyEntry{}, next}
	for _, k := range keys {
		out.Keys = append(out.Keys, keyEntry{k.ID, k.ARN})
	}
	return out, err
}

type descriptionInput struct {
	keyInput
	Description *string
}

func updateKeyDescription(_ context.Context, _ store.Rx, k *kms.Key, in *descriptionInput) (*empty, error) {
	if in.Description == nil {
		return nil, violation("description", "not be null")
	}
	k.Description = *in.Description
	return &empty{}, cmp.Or(checkDescription(k.Description), k.CheckNotPending())
}

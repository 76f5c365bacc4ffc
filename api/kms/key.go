package kms

import (
	"cmp"
	"context"
	"fmt"
	"unicode/utf8"

	"eucad/api/authz"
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
	k.Description, k.Policy = in.Description, fmt.Sprintf(defaultPolicy, k.AccountID)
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

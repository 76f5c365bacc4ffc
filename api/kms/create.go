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
	"eucad/store/cloud"
	"eucad/store/module/kms"
)

func kindOf(in *wire.CreateKeyInput) kms.Kind {
	return kms.Kind{Spec: cmp.Or(query.Val(in.KeySpec), query.Val(in.CustomerMasterKeySpec), kms.Symmetric),
		Usage: cmp.Or(query.Val(in.KeyUsage), kms.ForEncryption)}
}

func checkKind(in *wire.CreateKeyInput) error {
	switch kind := kindOf(in); {
	case in.Origin != nil && *in.Origin != keyOrigin:
		return cloud.Faultf("UnsupportedOperationException", "This cloud does not support the origin %s.", *in.Origin)
	case in.CustomerMasterKeySpec != nil && *in.CustomerMasterKeySpec != kind.Spec:
		return invalid("KeySpec and CustomerMasterKeySpec differ. Specify only KeySpec.")
	case in.KeyUsage == nil && kind != kms.DefaultKind:
		return invalid("You must specify a KeyUsage value for all KMS keys except for symmetric encryption keys.")
	case kind.Algorithms(kind.Usage) == nil:
		return cmp.Or(kms.CheckSpec(kind.Spec),
			invalid("KeyUsage %s is not compatible with KeySpec %s", kind.Usage, kind.Spec))
	}
	return nil
}

// authorizeCreation asks only the caller's own policies, because the key has none yet.
func authorizeCreation(ctx context.Context, in *wire.CreateKeyInput, k *kms.Key) error {
	keys := append(bypassKey(query.Val(in.BypassPolicyLockoutSafetyCheck)), tags.From(in.Tags).Keys()...)
	for key, value := range k.Tags {
		keys.Add("aws:ResourceTag/"+key, value)
	}
	p := use{action: "CreateKey", keys: keys}.permission(ctx, "*", k.AccountID, k.Kind())
	p.Kind = ""
	if err := authz.Check(ctx, p); err != nil || len(in.Tags) == 0 {
		return err
	}
	p.Action, p.Resource = "kms:TagResource", k.ARN
	return authz.Check(ctx, p)
}

// A creation is a request for a key, with the material of an asymmetric or HMAC key.
type creation struct {
	in     *wire.CreateKeyInput
	secret []byte
}

// draft authorizes and validates a creation, and returns its key.
func (s *server) draft(ctx context.Context, rx store.Rx, in *wire.CreateKeyInput, secret []byte) (*kms.Key, error) {
	k := kms.NewKey(rx, s.region, service.Account(ctx))
	if kind := kindOf(in); kind != kms.DefaultKind {
		k.SetKind(rx, kind, secret)
	}
	k.Description = query.Val(in.Description)
	k.ResetPolicy()
	err := cmp.Or(tagRules.Add(ctx, &k.Tags, tags.From(in.Tags)), authorizeCreation(ctx, in, &k), checkKind(in))
	if err == nil && in.Policy != nil {
		err = s.setPolicy(ctx, rx, &k, *in.Policy, query.Val(in.BypassPolicyLockoutSafetyCheck))
	}
	return &k, err
}

func (s *server) prepareKey(ctx context.Context, in *wire.CreateKeyInput) (c *creation, err error) {
	c = &creation{in: in}
	if kind := kindOf(in); kind != kms.DefaultKind {
		c.secret, _, err = s.generate(ctx, kind.Spec, func(rx store.Rx) error {
			_, err := s.draft(ctx, rx, in, nil)
			return err
		})
	}
	return c, err
}

func (s *server) createKey(ctx context.Context, tx store.Tx, c *creation) (*wire.CreateKeyOutput, error) {
	k, err := s.draft(ctx, tx.Rx, c.in, c.secret)
	if err != nil {
		return nil, err
	}
	return &wire.CreateKeyOutput{KeyMetadata: describe(k)}, k.Create(ctx, tx)
}

// generate is kms.Generate for a request that passes check, so that a refused one costs little.
func (s *server) generate(
	ctx context.Context, spec string, check func(store.Rx) error,
) (secret, public []byte, err error) {
	if err := s.DB.Read(ctx, check); err != nil {
		return nil, nil, err
	}
	if !strings.HasPrefix(spec, "RSA_") { // the others are quick, and need not wait
		return kms.Generate(spec)
	}
	err = s.pool.Do(ctx, service.Account(ctx), func() (err error) {
		secret, public, err = kms.Generate(spec)
		return err
	})
	return secret, public, err
}

package kms

import (
	"context"
	"fmt"

	"eucad/api/authz"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/kms"
)

// serviceKeys lets other services use keys inside their own transactions.
type serviceKeys struct{ *access }

// NewKeys returns the keys of a region as other services use them.
func NewKeys(region string) service.Keys { return serviceKeys{newAccess(region)} }

// Find implements service.Keys.
func (s serviceKeys) Find(ctx context.Context, rx store.Rx, account, name string) (string, bool, error) {
	k, ok, err := s.find(ctx, rx, s.parseName(account, name))
	if k.Kind() != kms.DefaultKind {
		return "", false, err
	}
	return k.ARN, ok, err
}

// Managed implements service.Keys. The key of "ebs" is usable through the service "ec2".
func (s serviceKeys) Managed(ctx context.Context, tx store.Tx, account, service string) (string, error) {
	if managedVia[service] == "" {
		return "", fmt.Errorf("the service %s has no AWS managed key", service)
	}
	k, err := kms.ManagedKey(ctx, tx, s.region, account, service)
	return k.ARN, err
}

// Authorize implements service.Keys.
func (s serviceKeys) Authorize(ctx context.Context, rx store.Rx, u service.KeyUse) error {
	_, err := s.usable(ctx, rx, u)
	return err
}

// CheckManaged implements service.Keys.
func (s serviceKeys) CheckManaged(ctx context.Context, rx store.Rx, name string, request service.KeyUse) error {
	if !authz.Restricted(ctx) {
		return nil
	}
	c, alias, u := authz.From(ctx), "alias/aws/"+name, useOf(request)
	if c == nil {
		return authz.ErrNoPrincipal
	}
	k, ok, err := kms.FindByAlias(ctx, rx, c.Account, alias)
	if err != nil {
		return err
	}
	if !ok {
		k.ARN = kms.ARN(s.region, c.Account, "key/*")
	}
	u.keys.Add("kms:ResourceAliases", alias)
	p := u.permission(ctx, k.ARN, c.Account, kms.DefaultKind)
	if d := c.Decide(&p); d.Explicit {
		return c.Refuse(&p, d)
	}
	return nil
}

func useOf(request service.KeyUse) use {
	u := use{action: request.Action, context: request.Context}
	if u.action == "CreateGrant" {
		u.keys.Add("kms:GrantIsForAWSResource", "true")
		u.keys.Add("kms:GrantOperations", "Decrypt")
		u.keys.Add("kms:GrantConstraintType", "EncryptionContextSubset")
	}
	return u
}

func (s serviceKeys) usable(ctx context.Context, rx store.Rx, request service.KeyUse) (*kms.Key, error) {
	k, err := s.open(ctx, rx, callerAccount(ctx), request.ARN, useOf(request))
	if err != nil {
		return nil, err
	}
	if k.Kind() != kms.DefaultKind {
		return nil, cloud.Faultf(kms.InvalidUsage, "%s is not a symmetric encryption key.", k.ARN)
	}
	return k, k.CheckEnabled()
}

// Encrypt implements service.Keys.
func (s serviceKeys) Encrypt(ctx context.Context, rx store.Rx, u service.KeyUse, plaintext []byte) ([]byte, error) {
	k, err := s.usable(ctx, rx, u)
	if err != nil {
		return nil, err
	}
	return k.Encrypt(rx, plaintext, u.Context)
}

// Decrypt implements service.Keys.
func (s serviceKeys) Decrypt(ctx context.Context, rx store.Rx, ciphertext []byte, c map[string]string) ([]byte, error) {
	k, m, err := kms.KeyOf(ctx, rx, ciphertext)
	if err != nil {
		return nil, err
	}
	if err := s.authorize(ctx, rx, &k, use{action: "Decrypt", context: c}); err != nil {
		return nil, err
	}
	return k.Decrypt(rx, m, c)
}

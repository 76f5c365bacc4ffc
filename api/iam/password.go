package iam

import (
	"bytes"
	"context"
	"crypto/rand"
	"slices"
	"time"

	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

// passwordRounds is what OWASP's Password Storage Cheat Sheet recommends for PBKDF2 with SHA-256.
const passwordRounds = 600_000

// hashing admits one hash at a time, so that tenants cannot occupy all CPUs of the front end.
var hashing = make(chan struct{}, 1)

// maxHashWait is well within a call's deadline, after which the caller would get an internal error.
const maxHashWait = 15 * time.Second

// A passwordChange creates or updates a login profile.
type passwordChange struct {
	find          func(store.Rx) (login, error) // authorizes the change; it runs before and after hashing
	old, password *string                       // old is verified unless it is nil
	resetRequired *bool
}

// setPassword hashes between two transactions, because that takes too long for the store's only writer.
func (s *server) setPassword(ctx context.Context, c passwordChange) (l login, err error) {
	load := func(rx store.Rx) (err error) {
		if l, err = c.find(rx); err != nil || c.password == nil {
			return err
		}
		return checkPassword(l.policy, *c.password)
	}
	if err := s.DB.Read(ctx, load); err != nil {
		return l, err
	}
	before := l.profile
	if before.UserID == "" {
		before = iam.LoginProfile{Salt: []byte(rand.Text()), Rounds: passwordRounds}
	}
	hash, err := c.hash(ctx, &before)
	if err != nil {
		return l, err
	}
	err = s.DB.Write(ctx, func(tx store.Tx) error {
		if err := load(tx.Rx); err != nil {
			return err
		}
		p := &l.profile
		if !slices.EqualFunc(p.Hashes, before.Hashes, bytes.Equal) {
			return cloud.Faultf("EntityTemporarilyUnmodifiable", "Another request has changed the password. Try again.")
		}
		if p.UserID == "" {
			*p = before
			p.UserID, p.AccountID, p.Created = l.user.ID, l.user.AccountID, tx.Now()
		}
		if hash != nil {
			remembered := query.Val(l.policy).ReusePrevention
			if p.Recent(hash, remembered) {
				return cloud.Faultf("PasswordPolicyViolation", "The password must differ from the last %d.", remembered)
			}
			hashes := append([][]byte{hash}, p.Hashes...)
			p.Hashes, p.Changed = hashes[:min(len(hashes), max(remembered, 1))], tx.Now()
		}
		if c.resetRequired != nil {
			p.ResetRequired = *c.resetRequired
		}
		if err := iam.LoginProfiles.Put(ctx, tx, *p); err != nil {
			return err
		}
		return tx.Audit(ctx)
	})
	if r := query.FromContext(ctx); err == nil {
		r.Changed = append(r.Changed, l.user.ARN()) // see audited
	}
	return l, err
}

// hash verifies the old password, and returns the hash of the new one, or nil if there is none.
func (c *passwordChange) hash(ctx context.Context, p *iam.LoginProfile) ([]byte, error) {
	if c.password == nil {
		return nil, nil
	}
	select {
	case hashing <- struct{}{}:
		defer func() { <-hashing }()
	case <-time.After(maxHashWait):
		return nil, cloud.Faultf(cloud.TooManyCalls, "Too many passwords are being changed. Try again.")
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if c.old != nil {
		hash, err := p.Hash(*c.old)
		if err != nil {
			return nil, err
		}
		if !p.Recent(hash, 1) {
			return nil, cloud.Faultf("AccessDenied", "The old password is incorrect.")
		}
	}
	return p.Hash(*c.password)
}

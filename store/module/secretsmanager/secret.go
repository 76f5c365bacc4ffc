package secretsmanager

import (
	"context"
	"time"

	"eucad/store"
	"eucad/store/module/deletion"
)

// A Secret is everything about a secret except its values.
type Secret struct {
	ARN, AccountID, Name string
	Description          string `json:",omitempty"`
	KeyID                string `json:",omitempty"` // as the caller named it; "" for the AWS managed key

	Versions []*Version        // oldest first
	Stages   map[string]string // staging labels to version IDs
	Tags     map[string]string // nil until it is first tagged

	Policy   string            `json:",omitempty"`
	Bindings map[string]string // see policy.Policy

	Created, Changed time.Time
	Accessed         time.Time `json:",omitzero"` // the day
	Deleted, Expires time.Time `json:",omitzero"` // the recovery window

	Rotation Rotation `json:",omitzero"`
	Owner    Owner    `json:",omitzero"`
}

// An Owner is the resource of another service that sets a secret's value, and with which the secret is deleted.
type Owner struct{ Service, ID string }

// due returns when s is next destroyed or rotated, or the zero time. The column expires has it.
func (s *Secret) due() time.Time {
	if s.Deleted.IsZero() {
		return s.Rotation.Next
	}
	return s.Expires
}

var named = secrets.Where("account_id = ? AND name = ?")

// Find returns the secret with that complete ARN, and whether it exists.
func Find(ctx context.Context, r store.Reader, arn string) (*Secret, bool, error) {
	s, ok, err := secrets.Find(ctx, r, arn)
	return &s, ok, err
}

// FindByName returns an account's secret, and whether it exists.
func FindByName(ctx context.Context, r store.Reader, account, name string) (*Secret, bool, error) {
	s, ok, err := secrets.First(ctx, r, named, account, name)
	return &s, ok, err
}

// Add stores a new secret.
func (s *Secret) Add(ctx context.Context, tx store.Tx) error {
	if err := tx.Allow(ctx, s.AccountID, quotaSecrets, 1); err != nil {
		return err
	}
	s.Created = tx.Now()
	return s.Grow(ctx, tx)
}

// Save stores a change that must also be possible for an account that exceeds its storage quota.
func (s *Secret) Save(ctx context.Context, tx store.Tx) error {
	s.Changed = tx.Now()
	return secrets.Put(ctx, tx, *s)
}

// Grow stores a change, and fails if the account then exceeds its storage quota.
func (s *Secret) Grow(ctx context.Context, tx store.Tx) error {
	if err := s.Save(ctx, tx); err != nil {
		return err
	}
	return tx.Allow(ctx, s.AccountID, quotaBytes, 1)
}

// Delete destroys s and its values.
func (s *Secret) Delete(ctx context.Context, tx store.Tx) error {
	for _, v := range s.Versions {
		if err := values.Delete(ctx, tx, s.value(v, nil)); err != nil {
			return err
		}
	}
	return secrets.Delete(ctx, tx, *s)
}

// Due lists the secrets in their recovery window and those with a rotation schedule, for a controller.
func Due(ctx context.Context, rx store.Rx) ([]store.Due, error) {
	return rx.DueIn(ctx, KindSecret, "id", "expires")
}

// DeleteIfExpired destroys a secret whose recovery window has ended, not counting the time in doubt.
func DeleteIfExpired(ctx context.Context, tx store.Tx, arn string) error {
	s, ok, err := secrets.Find(ctx, tx, arn)
	if !ok || s.Expires.IsZero() {
		return err
	}
	if now, err := deletion.Horizon(ctx, tx.Rx, s.AccountID); s.Expires.UnixMilli() > now.UnixMilli() {
		return err
	}
	return s.Delete(ctx, tx)
}

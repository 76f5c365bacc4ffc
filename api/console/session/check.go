package session

import (
	"cmp"
	"context"
	"fmt"

	"eucad/api/console/page"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/console"
	"eucad/store/module/iam"
)

// Fingerprint returns a text that changes whenever a password is set, even to the same one.
func Fingerprint(p *iam.LoginProfile) string {
	return hash(fmt.Sprint(p.Changed.UnixNano(), p.Hashes))[:32]
}

// An owner is whose a session is. Its user may be a role, and is zero for the root user.
type owner struct {
	account cloud.Account
	user    iam.Entity
}

// expired is also true of a session from a time when the simulator's clock ran faster.
func (m *Manager) expired(s *console.Session) bool {
	return !m.DB.Now().Before(s.Expires) || s.Expires.Sub(s.Created) > m.onClock(lifetime)
}

// check returns the owner of s, or page.ErrNoSession if s has ended.
func (m *Manager) check(ctx context.Context, rx store.Rx, s *console.Session) (o owner, err error) {
	restored, err := rx.RestoredAt(ctx)
	if err != nil || !restored.Equal(s.Restored) || m.expired(s) {
		return o, cmp.Or(err, page.ErrNoSession)
	}
	var ok bool
	o.account, ok, err = store.Accounts.Find(ctx, rx, s.AccountID)
	if !ok || o.account.CheckActive() != nil {
		return o, cmp.Or(err, page.ErrNoSession)
	}
	if s.UserID != "" {
		if o.user, ok, err = iam.Entities.Find(ctx, rx, s.UserID); !ok {
			return o, cmp.Or(err, page.ErrNoSession)
		}
	}
	if s.AccessKeyID != "" {
		if key, ok, err := store.AccessKeys.Find(ctx, rx, s.AccessKeyID); !ok || key.Inactive {
			return o, cmp.Or(err, page.ErrNoSession)
		}
	}
	if s.Password != "" {
		if p, ok, err := iam.LoginProfiles.Find(ctx, rx, s.UserID); !ok || Fingerprint(&p) != s.Password {
			return o, cmp.Or(err, page.ErrNoSession)
		}
	}
	if s.RuleID != "" {
		rule, ok, err1 := console.Rules.Find(ctx, rx, s.RuleID)
		provider, _, err2 := console.Providers.Find(ctx, rx, console.ProviderID)
		if !ok || rule.Removed || provider.Issuer != s.Person.Issuer {
			return o, cmp.Or(err1, err2, page.ErrNoSession)
		}
	}
	return o, nil
}

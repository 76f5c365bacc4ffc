package login

import (
	"context"
	"runtime"
	"strings"
	"time"

	"eucad/api/console/page"
	"eucad/api/console/session"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/console"
	"eucad/store/module/iam"
)

// A user is what a login by password needs to know. What does not exist is zero.
type user struct {
	accountID string
	entity    iam.Entity
	profile   iam.LoginProfile
	policy    iam.PasswordPolicy
	devices   []iam.MFADevice
}

var aliasByName = iam.Aliases.Where("alias = ?")

// findAccount returns the ID of an account, or "". Aliases come last, because tenants choose them: none may
// capture the logins of another account.
func findAccount(ctx context.Context, rx store.Rx, name string) (string, error) {
	a, ok, err := store.Accounts.Find(ctx, rx, name)
	if err == nil && !ok {
		a, ok, err = rx.AccountAsTyped(ctx, name)
	}
	if err != nil || ok {
		return a.ID, err
	}
	alias, _, err := iam.Aliases.First(ctx, rx, aliasByName, strings.ToLower(name))
	return alias.AccountID, err
}

func (s *Server) findUser(ctx context.Context, account, name string) (u user, err error) {
	err = s.DB.Read(ctx, func(rx store.Rx) (err error) {
		if u.accountID, err = findAccount(ctx, rx, account); err != nil {
			return err
		}
		if u.entity, _, err = iam.FindEntity(ctx, rx, u.accountID, iam.User, name); err != nil {
			return err
		}
		if u.profile, _, err = iam.LoginProfiles.Find(ctx, rx, u.entity.ID); err != nil {
			return err
		}
		if u.devices, err = iam.MFADevicesOf(ctx, rx, u.accountID, u.entity.ID); err != nil {
			return err
		}
		settings, _, err := iam.AccountSettings.Find(ctx, rx, u.accountID)
		if settings.PasswordPolicy != nil {
			u.policy = *settings.PasswordPolicy
		}
		return err
	})
	return u, err
}

// throttleName names a user for the throttle, which treats those that do not exist alike.
func throttleName(account, name string) string {
	return "user " + account + " " + strings.ToLower(name)
}

// session returns the session that the user's password starts.
func (u *user) session() console.Session {
	return console.Session{AccountID: u.accountID, UserID: u.entity.ID, Password: session.Fingerprint(&u.profile)}
}

func (u *user) passwordExpired(now time.Time) bool {
	return u.policy.MaxAgeDays > 0 && now.After(u.profile.Changed.AddDate(0, 0, u.policy.MaxAgeDays))
}

// HashSlots bounds the concurrent hashes, so that unauthenticated clients cannot occupy all CPUs.
var HashSlots = make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/4))

const maxHashWait = 15 * time.Second

// decoy is hashed for a user without a password, so that the answer takes as long as for one with it.
var decoy = iam.LoginProfile{Salt: []byte("no password matches this"), Rounds: 600_000}

func (u *user) hasPassword(ctx context.Context, password string) (bool, error) {
	select {
	case HashSlots <- struct{}{}:
		defer func() { <-HashSlots }()
	case <-time.After(maxHashWait):
		return false, cloud.Faultf("RequestLimitExceeded", "Too many logins are under way. Try again.")
	case <-ctx.Done():
		return false, ctx.Err()
	}
	p := &u.profile
	if p.UserID == "" {
		p = &decoy
	}
	hash, err := p.Hash(password)
	return err == nil && p.Recent(hash, 1), err
}

// notePasswordUse records what IAM reports as PasswordLastUsed. Like AWS, it notes one use in five minutes: each
// write of a user empties the caches of identities.
func (s *Server) notePasswordUse(r *page.Request, u *user) error {
	if s.DB.Now().Sub(u.entity.Used) < 5*time.Minute {
		return nil
	}
	ctx := r.Context()
	return s.DB.Write(ctx, func(tx store.Tx) error {
		e, ok, err := iam.Entities.Find(ctx, tx, u.entity.ID)
		if !ok {
			return err
		}
		e.Used = tx.Now()
		return iam.Entities.Put(ctx, tx, e)
	})
}

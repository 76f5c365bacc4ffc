package iam

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"eucad/api/iam/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

var passwordPolicyActions = actions{
	"DeleteAccountPasswordPolicy": write((*server).deleteAccountPasswordPolicy),
	"GetAccountPasswordPolicy":    read((*server).getAccountPasswordPolicy),
	"UpdateAccountPasswordPolicy": write((*server).updateAccountPasswordPolicy),
}

// settingsOf returns the settings of the caller's account.
func settingsOf(ctx context.Context, r store.Reader) (iam.Settings, error) {
	settings, _, err := iam.AccountSettings.Find(ctx, r, service.Account(ctx))
	settings.AccountID = service.Account(ctx)
	return settings, err
}

// updateAccountPasswordPolicy replaces the whole policy: a parameter that is absent gets its default.
func (*server) updateAccountPasswordPolicy(
	ctx context.Context, tx store.Tx, in *wire.UpdateAccountPasswordPolicyInput,
) (*wire.UpdateAccountPasswordPolicyOutput, error) {
	settings, err := settingsOf(ctx, tx)
	if err := cmp.Or(authorizeAccount(ctx), err); err != nil {
		return nil, err
	}
	settings.PasswordPolicy = &iam.PasswordPolicy{
		MinLength:        int(cmp.Or(query.Val(in.MinimumPasswordLength), 6)),
		RequireSymbols:   query.Val(in.RequireSymbols),
		RequireNumbers:   query.Val(in.RequireNumbers),
		RequireUppercase: query.Val(in.RequireUppercaseCharacters),
		RequireLowercase: query.Val(in.RequireLowercaseCharacters),
		UsersMayChange:   query.Val(in.AllowUsersToChangePassword),
		MaxAgeDays:       int(query.Val(in.MaxPasswordAge)),
		ReusePrevention:  int(query.Val(in.PasswordReusePrevention)),
		HardExpiry:       query.Val(in.HardExpiry),
	}
	return nil, iam.AccountSettings.Put(ctx, tx, settings)
}

// targetPasswordPolicy authorizes the request's action, and returns settings that have a password policy.
func targetPasswordPolicy(ctx context.Context, r store.Reader) (iam.Settings, error) {
	settings, err := settingsOf(ctx, r)
	if err == nil && settings.PasswordPolicy == nil {
		err = cloud.Faultf("NoSuchEntity", "The Password Policy with domain name %s cannot be found.", settings.AccountID)
	}
	return settings, cmp.Or(authorizeAccount(ctx), err)
}

func (*server) getAccountPasswordPolicy(
	ctx context.Context, rx store.Rx, _ *wire.GetAccountPasswordPolicyInput,
) (*wire.GetAccountPasswordPolicyOutput, error) {
	settings, err := targetPasswordPolicy(ctx, rx)
	if err != nil {
		return nil, err
	}
	p := settings.PasswordPolicy
	out := &wire.PasswordPolicy{MinimumPasswordLength: new(int64(p.MinLength)), RequireSymbols: &p.RequireSymbols,
		RequireNumbers: &p.RequireNumbers, RequireUppercaseCharacters: &p.RequireUppercase,
		RequireLowercaseCharacters: &p.RequireLowercase, AllowUsersToChangePassword: &p.UsersMayChange,
		ExpirePasswords: new(p.MaxAgeDays > 0), HardExpiry: &p.HardExpiry,
		MaxPasswordAge:          service.Optional(int64(p.MaxAgeDays)),
		PasswordReusePrevention: service.Optional(int64(p.ReusePrevention))}
	return &wire.GetAccountPasswordPolicyOutput{PasswordPolicy: out}, nil
}

func (*server) deleteAccountPasswordPolicy(
	ctx context.Context, tx store.Tx, _ *wire.DeleteAccountPasswordPolicyInput,
) (*wire.DeleteAccountPasswordPolicyOutput, error) {
	settings, err := targetPasswordPolicy(ctx, tx)
	if err != nil {
		return nil, err
	}
	settings.PasswordPolicy = nil
	return nil, iam.AccountSettings.Put(ctx, tx, settings)
}

// checkPassword applies an account's policy to a new password, or AWS's default policy if p is nil.
// https://docs.aws.amazon.com/IAM/latest/UserGuide/id_credentials_passwords_account-policy.html
func checkPassword(p *iam.PasswordPolicy, password string) error {
	rules := cmp.Or(p, &iam.PasswordPolicy{MinLength: 8})
	var lacks []string
	if utf8.RuneCountInString(password) < rules.MinLength {
		lacks = append(lacks, fmt.Sprint("a minimum length of ", rules.MinLength))
	}
	classes := 0
	for _, class := range []struct {
		required         bool
		name, characters string
	}{
		{rules.RequireUppercase, "uppercase letter", "ABCDEFGHIJKLMNOPQRSTUVWXYZ"},
		{rules.RequireLowercase, "lowercase letter", "abcdefghijklmnopqrstuvwxyz"},
		{rules.RequireNumbers, "number", "0123456789"},
		{rules.RequireSymbols, "symbol", "!@#$%^&*()_+-=[]{}|'"},
	} {
		if strings.ContainsAny(password, class.characters) {
			classes++
		} else if class.required {
			lacks = append(lacks, "at least one "+class.name)
		}
	}
	if p == nil && classes < 3 {
		lacks = append(lacks, "three of these: uppercase letters, lowercase letters, numbers and symbols")
	}
	if lacks != nil {
		return cloud.Faultf("PasswordPolicyViolation", "Password should have %s.", strings.Join(lacks, ", and "))
	}
	return nil
}

// passwordExpiry returns when a password expires, or the zero time if it never does.
func passwordExpiry(p *iam.PasswordPolicy, profile *iam.LoginProfile) time.Time {
	if p == nil || p.MaxAgeDays == 0 {
		return time.Time{}
	}
	return profile.Changed.AddDate(0, 0, p.MaxAgeDays)
}

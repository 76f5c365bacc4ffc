package iam

import (
	"cmp"
	"context"

	"eucad/api/authz"
	"eucad/api/iam/wire"
	"eucad/api/policy"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

var loginProfileActions = actions{
	"ChangePassword":     service.Handle((*server).changePassword),
	"CreateLoginProfile": service.Handle((*server).createLoginProfile),
	"DeleteLoginProfile": write((*server).deleteLoginProfile),
	"GetLoginProfile":    read((*server).getLoginProfile),
	"UpdateLoginProfile": service.Handle((*server).updateLoginProfile),
}

// A login is a user with its login profile and its account's password policy.
type login struct {
	user    iam.Entity
	profile iam.LoginProfile // the zero value if the user has none
	policy  *iam.PasswordPolicy
}

// targetLogin authorizes the request's action on a user, who need not have a login profile.
func targetLogin(ctx context.Context, r store.Reader, user *string) (l login, err error) {
	if l.user, err = targetUser(ctx, r, user); err != nil {
		return l, err
	}
	if l.profile, _, err = iam.LoginProfiles.Find(ctx, r, l.user.ID); err != nil {
		return l, err
	}
	settings, err := settingsOf(ctx, r)
	l.policy = settings.PasswordPolicy
	return l, err
}

// targetExistingLogin is targetLogin for a user who must have a login profile.
func targetExistingLogin(ctx context.Context, r store.Reader, user *string) (login, error) {
	l, err := targetLogin(ctx, r, user)
	if err == nil && l.profile.UserID == "" {
		err = cloud.Faultf("NoSuchEntity", "Login Profile for User %s cannot be found.", cmp.Or(l.user.Name, "root"))
	}
	return l, err
}

func (l *login) wire() *wire.LoginProfile {
	return &wire.LoginProfile{UserName: &l.user.Name, CreateDate: &l.profile.Created,
		PasswordResetRequired: &l.profile.ResetRequired}
}

func (s *server) createLoginProfile(
	ctx context.Context, in *wire.CreateLoginProfileInput,
) (*wire.CreateLoginProfileOutput, error) {
	l, err := s.setPassword(ctx, passwordChange{password: in.Password, resetRequired: in.PasswordResetRequired,
		find: func(rx store.Rx) (login, error) {
			l, err := targetLogin(ctx, rx, in.UserName)
			switch {
			case err != nil:
			case l.user.ID == "":
				err = cloud.Faultf("ValidationError", "The root user cannot have a password. Specify userName.")
			case in.Password == nil:
				err = service.Violation(ctx, "password", "not be null")
			case l.profile.UserID != "":
				err = cloud.Faultf("EntityAlreadyExists", "Login Profile for user %s already exists.", l.user.Name)
			}
			return l, err
		}})
	return &wire.CreateLoginProfileOutput{LoginProfile: l.wire()}, err
}

func (*server) getLoginProfile(
	ctx context.Context, rx store.Rx, in *wire.GetLoginProfileInput,
) (*wire.GetLoginProfileOutput, error) {
	l, err := targetExistingLogin(ctx, rx, in.UserName)
	return &wire.GetLoginProfileOutput{LoginProfile: l.wire()}, err
}

func (s *server) updateLoginProfile(
	ctx context.Context, in *wire.UpdateLoginProfileInput,
) (*wire.UpdateLoginProfileOutput, error) {
	_, err := s.setPassword(ctx, passwordChange{password: in.Password, resetRequired: in.PasswordResetRequired,
		find: func(rx store.Rx) (login, error) { return targetExistingLogin(ctx, rx, in.UserName) }})
	return nil, err
}

func (*server) deleteLoginProfile(
	ctx context.Context, tx store.Tx, in *wire.DeleteLoginProfileInput,
) (*wire.DeleteLoginProfileOutput, error) {
	l, err := targetExistingLogin(ctx, tx, in.UserName)
	if err != nil {
		return nil, err
	}
	return nil, iam.LoginProfiles.Delete(ctx, tx, l.profile)
}

func (s *server) changePassword(ctx context.Context, in *wire.ChangePasswordInput) (*wire.ChangePasswordOutput, error) {
	if p := authz.From(ctx).Principal; p == nil || p.Type != cloud.IAMUser {
		return nil, cmp.Or[error](authorizeAccount(ctx),
			cloud.Faultf("InvalidUserType", "Only IAM Users can change their own password."))
	}
	_, err := s.setPassword(ctx, passwordChange{old: in.OldPassword, password: in.NewPassword, resetRequired: new(false),
		find: func(rx store.Rx) (login, error) {
			ctx, err := withPasswordGrant(ctx, rx)
			if err != nil {
				return login{}, err
			}
			l, err := targetExistingLogin(ctx, rx, nil)
			expiry := passwordExpiry(l.policy, &l.profile)
			if err == nil && !expiry.IsZero() && l.policy.HardExpiry && s.DB.Now().After(expiry) {
				err = cloud.Faultf("PasswordPolicyViolation", "The password has expired. An administrator must reset it.")
			}
			return l, err
		}})
	return nil, err
}

// withPasswordGrant returns a context whose caller also has the permission of AllowUsersToChangePassword, if
// the password policy sets it. It counts as an identity policy, so that a Deny or a boundary overrides it.
func withPasswordGrant(ctx context.Context, rx store.Rx) (context.Context, error) {
	settings, err := settingsOf(ctx, rx)
	if err != nil || !query.Val(settings.PasswordPolicy).UsersMayChange {
		return ctx, err
	}
	grant, err := policy.Load(`{"Statement": {"Effect": "Allow", "Action": "iam:ChangePassword", "Resource": "*"}}`)
	caller := *authz.From(ctx)
	caller.Identity = new(*caller.Identity)
	caller.Policies = append([]authz.Source{{Name: "the password policy", Policy: grant}}, caller.Policies...)
	return authz.With(ctx, &caller), err
}

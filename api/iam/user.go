package iam

import (
	"cmp"
	"context"

	"eucad/api/authz"
	"eucad/api/iam/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

var userActions = actions{
	"CreateUser": write((*server).createUser),
	"DeleteUser": write((*server).deleteUser),
	"GetUser":    read((*server).getUser),
	"ListUsers":  read((*server).listUsers),
	"UpdateUser": write((*server).updateUser),
}

func (*server) createUser(ctx context.Context, tx store.Tx, in *wire.CreateUserInput) (*wire.CreateUserOutput, error) {
	u, err := newEntity(ctx, tx, iam.User, *in.UserName, in.Path, in.PermissionsBoundary, in.Tags)
	if err != nil {
		return nil, err
	}
	return &wire.CreateUserOutput{User: new(wireUser(&u))}, addEntity(ctx, tx, &u)
}

// targetUser is target for an action whose UserName defaults to the caller.
// For the root user it returns an entity that has only an AccountID.
func targetUser(ctx context.Context, r store.Reader, name *string) (iam.Entity, error) {
	if name != nil {
		return target(ctx, r, iam.User, *name)
	}
	switch caller := authz.From(ctx); {
	case caller.Principal != nil && caller.Principal.Type == cloud.IAMUser:
		u, ok, err := iam.Entities.Find(ctx, r, caller.Principal.ID) // by now, its name could be another user's
		if err != nil || !ok {
			return u, cmp.Or(err, checkFound(iam.User, caller.Principal.Name, ok))
		}
		return target(ctx, r, iam.User, u.Name)
	case caller.Names.ARN == "" && caller.Names.SessionARN == "":
		return iam.Entity{AccountID: caller.Account}, authorize(ctx, resource{arn: caller.Name()})
	}
	return iam.Entity{}, cloud.Faultf("ValidationError", "Must specify userName when calling with non-User credentials")
}

func (*server) getUser(ctx context.Context, rx store.Rx, in *wire.GetUserInput) (*wire.GetUserOutput, error) {
	u, err := targetUser(ctx, rx, in.UserName)
	if err != nil {
		return nil, err
	}
	if u.ID != "" {
		return &wire.GetUserOutput{User: new(wireUser(&u))}, nil
	}
	a, _, err := store.Accounts.Find(ctx, rx, u.AccountID)
	root := wire.User{Arn: new(authz.From(ctx).Name()), UserId: &a.ID, CreateDate: &a.Created}
	return &wire.GetUserOutput{User: &root}, err
}

func (*server) listUsers(ctx context.Context, rx store.Rx, in *wire.ListUsersInput) (*wire.ListUsersOutput, error) {
	page, err := listEntities(ctx, rx, iam.User, in.PathPrefix)
	return &wire.ListUsersOutput{Users: service.Convert(page, listedUser)}, err
}

func (*server) updateUser(ctx context.Context, tx store.Tx, in *wire.UpdateUserInput) (*wire.UpdateUserOutput, error) {
	return nil, renameEntity(ctx, tx, iam.User, *in.UserName, in.NewUserName, in.NewPath)
}

func (*server) deleteUser(ctx context.Context, tx store.Tx, in *wire.DeleteUserInput) (*wire.DeleteUserOutput, error) {
	u, err := target(ctx, tx, iam.User, *in.UserName)
	if err != nil {
		return nil, err
	}
	keys, keysErr := tx.AccessKeysOf(ctx, u.AccountID, u.ID)
	_, hasPassword, passwordErr := iam.LoginProfiles.Find(ctx, tx, u.ID)
	devices, devicesErr := iam.MFADevicesOf(ctx, tx, u.AccountID, u.ID)
	switch err := cmp.Or(keysErr, passwordErr, devicesErr); {
	case err != nil:
		return nil, err
	case len(keys) > 0:
		return nil, deleteConflict("delete access keys")
	case hasPassword:
		return nil, deleteConflict("delete login profile")
	case len(devices) > 0:
		return nil, deleteConflict("delete MFA device")
	case len(u.Groups) > 0:
		return nil, deleteConflict("remove users from group")
	}
	return nil, deleteEntity(ctx, tx, &u)
}

// listedUser leaves out the tags and the boundary, as AWS's lists do.
func listedUser(u *iam.Entity) wire.User {
	out := wire.User{Arn: new(u.ARN()), CreateDate: &u.Created, Path: &u.Path, UserId: &u.ID, UserName: &u.Name}
	if !u.Used.IsZero() {
		out.PasswordLastUsed = &u.Used
	}
	return out
}

func wireUser(u *iam.Entity) wire.User {
	out := listedUser(u)
	out.PermissionsBoundary, out.Tags = wireBoundary(u), tagsIfAny(u.Tags)
	return out
}

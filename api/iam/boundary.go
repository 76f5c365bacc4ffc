package iam

import (
	"cmp"
	"context"

	"eucad/api/iam/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

var boundaryActions = actions{
	"DeleteRolePermissionsBoundary": write((*server).deleteRolePermissionsBoundary),
	"DeleteUserPermissionsBoundary": write((*server).deleteUserPermissionsBoundary),
	"PutRolePermissionsBoundary":    write((*server).putRolePermissionsBoundary),
	"PutUserPermissionsBoundary":    write((*server).putUserPermissionsBoundary),
}

func putBoundary(ctx context.Context, tx store.Tx, t iam.EntityType, name, arn string) error {
	e, err := modifiable(ctx, tx, t, name, conditionKey("iam:PermissionsBoundary", arn)...)
	if err := cmp.Or(err, checkAttachable(ctx, tx, arn)); err != nil {
		return err
	}
	e.Boundary = arn
	return iam.Entities.Put(ctx, tx, e)
}

func deleteBoundary(ctx context.Context, tx store.Tx, t iam.EntityType, name string) error {
	e, err := modifiable(ctx, tx, t, name)
	if err != nil {
		return err
	}
	if e.Boundary == "" {
		return cloud.Faultf("NoSuchEntity", "The %s %s has no permissions boundary.", t, e.Name)
	}
	e.Boundary = ""
	return iam.Entities.Put(ctx, tx, e)
}

func wireBoundary(e *iam.Entity) *wire.AttachedPermissionsBoundary {
	if e.Boundary == "" {
		return nil
	}
	return &wire.AttachedPermissionsBoundary{PermissionsBoundaryArn: &e.Boundary,
		PermissionsBoundaryType: new("Policy")}
}

func (*server) putUserPermissionsBoundary(
	ctx context.Context, tx store.Tx, in *wire.PutUserPermissionsBoundaryInput,
) (*wire.PutUserPermissionsBoundaryOutput, error) {
	return nil, putBoundary(ctx, tx, iam.User, *in.UserName, *in.PermissionsBoundary)
}

func (*server) deleteUserPermissionsBoundary(
	ctx context.Context, tx store.Tx, in *wire.DeleteUserPermissionsBoundaryInput,
) (*wire.DeleteUserPermissionsBoundaryOutput, error) {
	return nil, deleteBoundary(ctx, tx, iam.User, *in.UserName)
}

func (*server) putRolePermissionsBoundary(
	ctx context.Context, tx store.Tx, in *wire.PutRolePermissionsBoundaryInput,
) (*wire.PutRolePermissionsBoundaryOutput, error) {
	return nil, putBoundary(ctx, tx, iam.Role, *in.RoleName, *in.PermissionsBoundary)
}

func (*server) deleteRolePermissionsBoundary(
	ctx context.Context, tx store.Tx, in *wire.DeleteRolePermissionsBoundaryInput,
) (*wire.DeleteRolePermissionsBoundaryOutput, error) {
	return nil, deleteBoundary(ctx, tx, iam.Role, *in.RoleName)
}

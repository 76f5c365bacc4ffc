package iam

import (
	"cmp"
	"context"
	"strings"
	"time"

	"eucad/api/iam/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

var roleActions = actions{
	"CreateRole":             write((*server).createRole),
	"DeleteRole":             write((*server).deleteRole),
	"GetRole":                read((*server).getRole),
	"ListRoles":              read((*server).listRoles),
	"UpdateAssumeRolePolicy": write((*server).updateAssumeRolePolicy),
	"UpdateRole":             write((*server).updateRole),
	"UpdateRoleDescription":  write((*server).updateRoleDescription),
}

const (
	defaultMaxSession = time.Hour
	maxRoleName       = 64

	// linkedPath begins the paths of service-linked roles and their policies.
	linkedPath = "/aws-service-role/"
)

func (s *server) createRole(
	ctx context.Context, tx store.Tx, in *wire.CreateRoleInput,
) (*wire.CreateRoleOutput, error) {
	r, err := newEntity(ctx, tx, iam.Role, *in.RoleName, in.Path, in.PermissionsBoundary, in.Tags)
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(r.Path, linkedPath) {
		return nil, cloud.Faultf("InvalidInput", "The path %s is reserved for service-linked roles.", linkedPath)
	}
	r.MaxSession = defaultMaxSession
	configureRole(&r, in.Description, in.MaxSessionDuration)
	if err := s.setTrust(ctx, tx, &r, *in.AssumeRolePolicyDocument); err != nil {
		return nil, err
	}
	out := s.wireRole(&r)
	out.MaxSessionDuration, out.RoleLastUsed = nil, nil // as on AWS
	return &wire.CreateRoleOutput{Role: &out}, addEntity(ctx, tx, &r)
}

// configureRole applies the settings that are present.
func configureRole(r *iam.Entity, description *string, maxSession *int64) {
	if description != nil {
		r.Description = *description
	}
	if maxSession != nil {
		r.MaxSession = time.Duration(*maxSession) * time.Second
	}
}

func (s *server) getRole(ctx context.Context, rx store.Rx, in *wire.GetRoleInput) (*wire.GetRoleOutput, error) {
	r, err := target(ctx, rx, iam.Role, *in.RoleName)
	if err != nil {
		return nil, err
	}
	err = refreshTrust(ctx, rx, &r)
	return &wire.GetRoleOutput{Role: new(s.wireRole(&r))}, err
}

func (*server) listRoles(ctx context.Context, rx store.Rx, in *wire.ListRolesInput) (*wire.ListRolesOutput, error) {
	page, err := listEntities(ctx, rx, iam.Role, in.PathPrefix)
	for i := range page {
		err = cmp.Or(err, refreshTrust(ctx, rx, &page[i]))
	}
	return &wire.ListRolesOutput{Roles: service.Convert(page, listedRole)}, err
}

func (*server) updateRole(ctx context.Context, tx store.Tx, in *wire.UpdateRoleInput) (*wire.UpdateRoleOutput, error) {
	_, err := changeRole(ctx, tx, *in.RoleName, in.Description, in.MaxSessionDuration)
	return nil, err
}

func (s *server) updateRoleDescription(
	ctx context.Context, tx store.Tx, in *wire.UpdateRoleDescriptionInput,
) (*wire.UpdateRoleDescriptionOutput, error) {
	r, err := changeRole(ctx, tx, *in.RoleName, in.Description, nil)
	if err != nil {
		return nil, err
	}
	err = refreshTrust(ctx, tx, &r)
	return &wire.UpdateRoleDescriptionOutput{Role: new(s.wireRole(&r))}, err
}

func changeRole(
	ctx context.Context, tx store.Tx, name string, description *string, maxSession *int64,
) (iam.Entity, error) {
	r, err := target(ctx, tx, iam.Role, name)
	if err == nil && maxSession != nil {
		err = checkUnlinked(&r)
	}
	if err != nil {
		return r, err
	}
	configureRole(&r, description, maxSession)
	return r, iam.Entities.Put(ctx, tx, r)
}

func (s *server) updateAssumeRolePolicy(
	ctx context.Context, tx store.Tx, in *wire.UpdateAssumeRolePolicyInput,
) (*wire.UpdateAssumeRolePolicyOutput, error) {
	r, err := modifiable(ctx, tx, iam.Role, *in.RoleName)
	if err != nil {
		return nil, err
	}
	if err := s.setTrust(ctx, tx, &r, *in.PolicyDocument); err != nil {
		return nil, err
	}
	return nil, iam.Entities.Put(ctx, tx, r)
}

func (*server) deleteRole(ctx context.Context, tx store.Tx, in *wire.DeleteRoleInput) (*wire.DeleteRoleOutput, error) {
	r, err := modifiable(ctx, tx, iam.Role, *in.RoleName)
	if err != nil {
		return nil, err
	}
	return nil, deleteUnreferenced(ctx, tx, &r, "remove roles from instance profile")
}

// listedRole leaves out the tags, the boundary and the last use, as AWS's lists do.
func listedRole(r *iam.Entity) wire.Role {
	return wire.Role{Arn: new(r.ARN()), CreateDate: &r.Created, Path: &r.Path, RoleId: &r.ID, RoleName: &r.Name,
		AssumeRolePolicyDocument: encodeDocument(r.Trust), Description: service.Optional(r.Description),
		MaxSessionDuration: new(int64(r.MaxSession / time.Second))}
}

func (s *server) wireRole(r *iam.Entity) wire.Role {
	out := listedRole(r)
	out.PermissionsBoundary, out.Tags, out.RoleLastUsed = wireBoundary(r), tagsIfAny(r.Tags), new(wire.RoleLastUsed)
	if !r.Used.IsZero() {
		out.RoleLastUsed = &wire.RoleLastUsed{LastUsedDate: &r.Used, Region: &s.Site.Region}
	}
	return out
}

package iam

import (
	"cmp"
	"context"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"eucad/api/iam/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

var linkedRoleActions = actions{
	"CreateServiceLinkedRole":            write((*server).createServiceLinkedRole),
	"DeleteServiceLinkedRole":            write((*server).deleteServiceLinkedRole),
	"GetServiceLinkedRoleDeletionStatus": read((*server).getServiceLinkedRoleDeletionStatus),
}

//go:embed linked_roles.txt
var linkedRoles string

// linkedRole returns the names of a service's role and of its policy, which is "" if the service has no role.
func linkedRole(service string) (role, policy string) {
	for line := range strings.Lines(linkedRoles) {
		if f := strings.Fields(line); len(f) == 3 && f[0]+".amazonaws.com" == service {
			role, policy = f[1], f[2]
		}
	}
	return "AWSServiceRoleFor" + role, policy
}

// suffixServices accept a CustomSuffix.
var suffixServices = []string{"autoscaling.amazonaws.com", "connect.amazonaws.com", "lexv2.amazonaws.com"}

const linkedTrust = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"Service":%q},` +
	`"Action":"sts:AssumeRole"}]}`

func (*server) createServiceLinkedRole(
	ctx context.Context, tx store.Tx, in *wire.CreateServiceLinkedRoleInput,
) (*wire.CreateServiceLinkedRoleOutput, error) {
	principal := *in.AWSServiceName
	name, policy := linkedRole(principal)
	r := iam.Entity{ID: iam.NewID("AROA"), AccountID: service.Account(ctx), Type: iam.Role, Created: tx.Now(),
		Name: name, Path: linkedPath + principal + "/", LinkedService: principal, Description: query.Val(in.Description),
		Trust: fmt.Sprintf(linkedTrust, principal), MaxSession: defaultMaxSession,
		Attached: []string{iam.ARN("aws", "policy", linkedPath, policy)}}
	if in.CustomSuffix != nil {
		r.Name += "_" + *in.CustomSuffix
	}
	switch err := authorize(ctx, resource{arn: r.ARN(), keys: conditionKey("iam:AWSServiceName", principal)}); {
	case err != nil:
		return nil, err
	case policy == "":
		return nil, cloud.Faultf("InvalidInput", "Cannot find a role template for %s.", principal)
	case in.CustomSuffix != nil && !slices.Contains(suffixServices, principal):
		return nil, cloud.Faultf("InvalidInput", "Custom suffix is not allowed for %s", principal)
	case len(r.Name) > maxRoleName:
		return nil, service.Violation(ctx, "roleName", "have length less than or equal to %d", maxRoleName)
	}
	err := addEntity(ctx, tx, &r)
	if cloud.FaultCode(err) == cloud.EntityExists { // clients that create the role on demand match this text
		return nil, cloud.Faultf("InvalidInput",
			"Service role name %s has been taken in this account, please try a different suffix.", r.Name)
	}
	return &wire.CreateServiceLinkedRoleOutput{Role: new(listedRole(&r))}, err
}

// deleteServiceLinkedRole deletes the role at once, because no service of eucad depends on one.
func (*server) deleteServiceLinkedRole(
	ctx context.Context, tx store.Tx, in *wire.DeleteServiceLinkedRoleInput,
) (*wire.DeleteServiceLinkedRoleOutput, error) {
	r, err := target(ctx, tx, iam.Role, *in.RoleName)
	if err != nil {
		return nil, err
	}
	if r.LinkedService == "" {
		return nil, cloud.Faultf("NoSuchEntity", "The role %s is not a service-linked role.", r.Name)
	}
	return &wire.DeleteServiceLinkedRoleOutput{DeletionTaskId: new(deletionTask(&r))}, iam.Entities.Delete(ctx, tx, r)
}

// deletionTask derives the task's ID from the role, so that the task need not be stored.
func deletionTask(r *iam.Entity) string {
	id := sha256.Sum256([]byte(r.ID))
	return fmt.Sprintf("task%s%s/%x-%x-%x-%x-%x", r.Path, r.Name, id[:4], id[4:6], id[6:8], id[8:10], id[10:16])
}

func (*server) getServiceLinkedRoleDeletionStatus(
	ctx context.Context, rx store.Rx, in *wire.GetServiceLinkedRoleDeletionStatusInput,
) (*wire.GetServiceLinkedRoleDeletionStatusOutput, error) {
	notFound := cloud.Faultf("NoSuchEntity", "Cannot find the deletion task %s.", cloud.Clip(*in.DeletionTaskId))
	rest, ok := strings.CutPrefix(*in.DeletionTaskId, "task"+linkedPath)
	parts := strings.Split(rest, "/")
	if !ok || len(parts) != 3 {
		return nil, cmp.Or[error](authorizeAccount(ctx), notFound)
	}
	path, name := linkedPath+parts[0]+"/", parts[1]
	if err := authorize(ctx, resource{arn: iam.ARN(service.Account(ctx), string(iam.Role), path, name)}); err != nil {
		return nil, err
	}
	r, exists, err := iam.FindEntity(ctx, rx, service.Account(ctx), iam.Role, name)
	if exists && deletionTask(&r) == *in.DeletionTaskId {
		return nil, notFound
	}
	return &wire.GetServiceLinkedRoleDeletionStatusOutput{Status: new("SUCCEEDED")}, err
}

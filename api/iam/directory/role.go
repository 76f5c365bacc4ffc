package directory

import (
	"context"
	"fmt"

	"eucad/api/authz"
	"eucad/api/policy"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

// Assume implements service.Directory.
func (d *Directory) Assume(
	ctx context.Context, rx store.Rx, account, arn string, s *cloud.Session,
) (*authz.Identity, error) {
	role, trust, err := FindRole(ctx, rx, arn)
	if err != nil {
		return nil, err
	}
	p := authz.Permission{Action: "sts:AssumeRole", Resource: arn, Owner: account, Kind: authz.TrustPolicy}
	if role.AccountID == account {
		p.Policy = trust
	}
	p.Keys.Add("sts:RoleSessionName", s.Name)
	for _, t := range role.Tags {
		p.Keys.Add("aws:ResourceTag/"+t.Key, t.Value)
		p.Keys.Add("iam:ResourceTag/"+t.Key, t.Value)
	}
	if err := authz.Check(ctx, p); err != nil {
		return nil, err
	}
	return d.Load(ctx, rx, account, &cloud.Principal{Type: cloud.AssumedRole, Account: account, ID: role.ID,
		ARN: role.ARN(), Name: role.Name, Session: s})
}

// FindRole returns a role and its trust policy, which is nil if nobody can assume the role.
func FindRole(ctx context.Context, rx store.Rx, arn string) (iam.Entity, *policy.Policy, error) {
	role, ok, err := iam.FindEntityByARN(ctx, rx, arn)
	if !ok || role.Type != iam.Role || role.LinkedService != "" {
		return iam.Entity{}, nil, err
	}
	account, ok, err := store.Accounts.Find(ctx, rx, role.AccountID)
	if !ok || account.CheckActive() != nil {
		return iam.Entity{}, nil, err
	}
	trust, err := policy.Load(role.Trust)
	if err != nil {
		return iam.Entity{}, nil, fmt.Errorf("load the trust policy of %s: %w", arn, err)
	}
	trust.Bindings = role.TrustBindings
	return role, trust, nil
}

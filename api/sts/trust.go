package sts

import (
	"context"
	"time"

	"eucad/api/authz"
	"eucad/api/iam/directory"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

// checkTrust returns the role, if the caller of ctx may start the session s in it by that action.
// keys are the action's own condition keys. A role that does not exist is one that trusts nobody.
func checkTrust(
	ctx context.Context, rx store.Rx, action, arn string, s *cloud.Session, keys authz.Keys,
) (iam.Entity, error) {
	role, trust, err := directory.FindRole(ctx, rx, arn)
	if err != nil {
		return iam.Entity{}, err
	}
	keys = append(tagKeys(s), keys...)
	keys.Add("sts:RoleSessionName", s.Name)
	keys.AddIfSet("sts:SourceIdentity", s.SourceIdentity)
	for _, t := range role.Tags {
		keys.Add("aws:ResourceTag/"+t.Key, t.Value)
		keys.Add("iam:ResourceTag/"+t.Key, t.Value)
	}
	needed := []string{action}
	if len(s.Tags) > 0 {
		needed = append(needed, "sts:TagSession")
	}
	if s.SourceIdentity != "" {
		needed = append(needed, "sts:SetSourceIdentity")
	}
	for _, action := range needed {
		if err := authz.Check(ctx, authz.Permission{Action: action, Resource: arn, Keys: keys, Owner: accountOf(arn),
			Policy: trust, Kind: authz.TrustPolicy}); err != nil {
			return iam.Entity{}, err
		}
	}
	return role, nil
}

// accountOf returns the account in an ARN that matches the pattern of RoleArn in package wire.
func accountOf(roleARN string) string {
	a, _ := arn.Split(roleARN)
	return a.Account
}

// AWS's limits on the duration of a role session.
const (
	defaultRoleDuration = time.Hour
	maxChainedDuration  = time.Hour
)

func rolePrincipal(role *iam.Entity, s *cloud.Session) *cloud.Principal {
	return &cloud.Principal{Type: cloud.AssumedRole, Account: role.AccountID, ID: role.ID, ARN: role.ARN(),
		Name: role.Name, Session: s}
}

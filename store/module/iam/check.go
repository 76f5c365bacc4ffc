package iam

import (
	"context"
	"fmt"
	"slices"

	"eucad/store"
)

// checkEntities reports references to groups, roles, policies and users that do not exist in the same account.
func checkEntities(ctx context.Context, rx store.Rx) (problems []string, err error) {
	entities, err := Entities.All(ctx, rx)
	if err != nil {
		return nil, err
	}
	policies, err := Policies.All(ctx, rx)
	if err != nil {
		return nil, err
	}
	type reference struct{ account, kind, id string }
	exists := map[reference]bool{}
	for _, e := range entities {
		exists[reference{e.AccountID, string(e.Type), e.ID}] = true
	}
	for _, p := range policies {
		exists[reference{p.AccountID, "policy", p.ARN()}] = true
	}
	require := func(referrer, account, kind string, ids ...string) {
		for _, id := range ids {
			if _, ofAWS := FindAWSPolicy(id); id != "" && !ofAWS && !exists[reference{account, kind, id}] {
				problems = append(problems, fmt.Sprintf("%s refers to the missing %s %s", referrer, kind, id))
			}
		}
	}
	for _, e := range entities {
		require(e.ARN(), e.AccountID, string(Group), e.Groups...)
		require(e.ARN(), e.AccountID, string(Role), e.RoleID)
		require(e.ARN(), e.AccountID, "policy", append(e.Attached, e.Boundary)...)
	}
	keys, err := store.AccessKeys.All(ctx, rx)
	for _, k := range keys {
		require("the access key "+k.ID, k.AccountID, string(User), k.UserID)
	}
	return problems, err
}

// checkPolicies reports managed policies whose version numbers are inconsistent.
func checkPolicies(ctx context.Context, rx store.Rx) (problems []string, err error) {
	policies, err := Policies.All(ctx, rx)
	for _, p := range policies {
		if p.Document() == "" {
			problems = append(problems, fmt.Sprintf("%s lacks its default version v%d", p.ARN(), p.Default))
		}
		if slices.ContainsFunc(p.Versions, func(v PolicyVersion) bool { return v.Number > p.Latest }) {
			problems = append(problems, fmt.Sprintf("%s has a version above its latest, v%d", p.ARN(), p.Latest))
		}
	}
	return problems, err
}

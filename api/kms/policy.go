package kms

import (
	"cmp"
	"context"

	"eucad/api/authz"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/kms"
)

const policyName = "default" // a key has exactly one policy

func checkPolicyName(name string) error {
	if cmp.Or(name, policyName) != policyName {
		return cloud.Faultf("NotFoundException", "No such policy exists. The only policy name is '%s'.", policyName)
	}
	return nil
}

type (
	getPolicyInput struct {
		keyInput
		PolicyName string
	}
	policyOutput struct{ Policy, PolicyName string }
)

func (s *server) getKeyPolicy(_ context.Context, _ store.Rx, k *kms.Key, in *getPolicyInput) (*policyOutput, error) {
	return &policyOutput{s.document(k), policyName}, checkPolicyName(in.PolicyName)
}

type putPolicyInput struct {
	keyInput
	PolicyName, Policy             string
	BypassPolicyLockoutSafetyCheck bool
}

func (in putPolicyInput) conditionKeys() (authz.Keys, error) {
	return bypassKey(in.BypassPolicyLockoutSafetyCheck), nil
}

func (s *server) putKeyPolicy(ctx context.Context, rx store.Rx, k *kms.Key, in *putPolicyInput) (*empty, error) {
	if err := checkPolicyName(in.PolicyName); err != nil {
		return nil, err
	}
	return &empty{}, s.setPolicy(ctx, rx, k, in.Policy, in.BypassPolicyLockoutSafetyCheck)
}

type policiesOutput struct {
	PolicyNames []string
	pageOutput
}

func listKeyPolicies(ctx context.Context, _ store.Rx, _ *kms.Key, in *keyPageInput) (*policiesOutput, error) {
	names, next, err := pageOf(ctx, &in.pageInput, []string{policyName}, itself)
	return &policiesOutput{names, next}, err
}

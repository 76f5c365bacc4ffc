package kms

import (
	"cmp"
	"context"

	"eucad/api/kms/wire"
	"eucad/api/policy"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/kms"
)

const policyName = "default" // a key has exactly one policy

func checkPolicyName(name *string) error {
	if name != nil && *name != policyName {
		return cloud.Faultf("NotFoundException", "No such policy exists. The only policy name is '%s'.", policyName)
	}
	return nil
}

func (s *server) getKeyPolicy(
	ctx context.Context, rx store.Rx, k *kms.Key, in *wire.GetKeyPolicyInput,
) (*wire.GetKeyPolicyOutput, error) {
	names, err := s.Directory.Renamed(ctx, rx, k.Bindings)
	if err != nil {
		return nil, err
	}
	document, err := policy.RenamePrincipals(s.document(k), names)
	return &wire.GetKeyPolicyOutput{Policy: &document, PolicyName: new(policyName)},
		cmp.Or(err, checkPolicyName(in.PolicyName))
}

func (s *server) putKeyPolicy(
	ctx context.Context, rx store.Rx, k *kms.Key, in *wire.PutKeyPolicyInput,
) (*wire.PutKeyPolicyOutput, error) {
	if err := checkPolicyName(in.PolicyName); err != nil {
		return nil, err
	}
	return nil, s.setPolicy(ctx, rx, k, *in.Policy, query.Val(in.BypassPolicyLockoutSafetyCheck))
}

func listKeyPolicies(
	ctx context.Context, _ store.Rx, _ *kms.Key, _ *wire.ListKeyPoliciesInput,
) (*wire.ListKeyPoliciesOutput, error) {
	_, _, err := service.PageStart(ctx)
	return &wire.ListKeyPoliciesOutput{PolicyNames: []string{policyName}}, err
}

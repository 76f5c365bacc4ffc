package secretsmanager

import (
	"context"

	"eucad/api/iam/policydoc"
	"eucad/api/policy"
	"eucad/api/query"
	"eucad/api/secretsmanager/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	sm "eucad/store/module/secretsmanager"
)

const (
	malformedPolicy = "MalformedPolicyDocumentException"
	publicPolicy    = "The resource policy grants a wide range of principals access to the secret."
)

// setPolicy validates a policy, gives it to a secret, and reports whether it is public.
func (s *server) setPolicy(ctx context.Context, rx store.Rx, secret *sm.Secret, text string) (public bool, err error) {
	p, err := policydoc.Resource(text)
	if err != nil {
		return false, cloud.Faultf(malformedPolicy, "This resource policy contains a syntax error: %v", err)
	}
	bindings, missing, err := s.Directory.Bind(ctx, rx, p)
	if missing != "" {
		err = cloud.Faultf(malformedPolicy, "This resource policy contains an unsupported principal: %.2048s", missing)
	}
	secret.Policy, secret.Bindings = text, bindings
	return p.Public(), err
}

func (s *server) putResourcePolicy(
	ctx context.Context, tx store.Tx, in *wire.PutResourcePolicyInput,
) (*wire.PutResourcePolicyOutput, error) {
	block := in.BlockPublicPolicy
	secret, err := s.open(ctx, tx.Rx, "PutResourcePolicy", *in.SecretId, condition("BlockPublicPolicy", block))
	if err != nil {
		return nil, err
	}
	switch public, err := s.setPolicy(ctx, tx.Rx, secret, *in.ResourcePolicy); {
	case err != nil:
		return nil, err
	case public && query.Val(block):
		return nil, cloud.Faultf("PublicPolicyException", publicPolicy)
	}
	return &wire.PutResourcePolicyOutput{ARN: &secret.ARN, Name: &secret.Name}, secret.Grow(ctx, tx)
}

func (s *server) getResourcePolicy(
	ctx context.Context, rx store.Rx, in *wire.GetResourcePolicyInput,
) (*wire.GetResourcePolicyOutput, error) {
	secret, err := s.open(ctx, rx, "GetResourcePolicy", *in.SecretId)
	if err != nil {
		return nil, err
	}
	names, err := s.Directory.Renamed(ctx, rx, secret.Bindings)
	if err != nil {
		return nil, err
	}
	text, err := policy.RenamePrincipals(secret.Policy, names)
	return &wire.GetResourcePolicyOutput{ARN: &secret.ARN, Name: &secret.Name, ResourcePolicy: service.Optional(text)}, err
}

func (s *server) deleteResourcePolicy(
	ctx context.Context, tx store.Tx, in *wire.DeleteResourcePolicyInput,
) (*wire.DeleteResourcePolicyOutput, error) {
	secret, err := s.open(ctx, tx.Rx, "DeleteResourcePolicy", *in.SecretId)
	if err != nil {
		return nil, err
	}
	secret.Policy, secret.Bindings = "", nil
	return &wire.DeleteResourcePolicyOutput{ARN: &secret.ARN, Name: &secret.Name}, secret.Save(ctx, tx)
}

func (s *server) validateResourcePolicy(
	ctx context.Context, rx store.Rx, in *wire.ValidateResourcePolicyInput,
) (*wire.ValidateResourcePolicyOutput, error) {
	secret := &sm.Secret{ARN: "*"}
	var err error
	if in.SecretId == nil {
		err = authorize(ctx, "ValidateResourcePolicy", secret)
	} else {
		secret, err = s.open(ctx, rx, "ValidateResourcePolicy", *in.SecretId)
	}
	if err != nil {
		return nil, err
	}
	mayPut := func() error {
		return authorize(ctx, "PutResourcePolicy", secret, condition("BlockPublicPolicy", new(true)))
	}
	if err := mayPut(); err != nil {
		return nil, err
	}
	public, err := s.setPolicy(ctx, rx, secret, *in.ResourcePolicy)
	if err != nil {
		return nil, err
	}
	found := []wire.ValidationErrorsEntry{}
	if public {
		found = append(found, wire.ValidationErrorsEntry{CheckName: new("BROAD_ACCESS_CHECK"),
			ErrorMessage: new(publicPolicy)})
	}
	if mayPut() != nil {
		found = append(found, wire.ValidationErrorsEntry{CheckName: new("LOCKOUT_CHECK"),
			ErrorMessage: new("The resource policy will not allow you to update it in the future.")})
	}
	return &wire.ValidateResourcePolicyOutput{PolicyValidationPassed: new(len(found) == 0), ValidationErrors: found}, nil
}

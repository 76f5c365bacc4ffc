package sts

import (
	"cmp"
	"context"
	"slices"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/api/sts/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/iam"
)

// assumeRole also serves a root user, unlike AWS, because many accounts have only root keys.
func (s *server) assumeRole(ctx context.Context, in *wire.AssumeRoleInput) (*wire.AssumeRoleOutput, error) {
	caller := query.FromContext(ctx).Principal
	session, err := newRoleSession(caller, in)
	if err != nil {
		return nil, err
	}
	d, err := duration(in.DurationSeconds, defaultRoleDuration, maxRoleDuration)
	if err != nil {
		return nil, err
	}
	noteSession(ctx).Account = accountOf(*in.RoleArn)
	var keys authz.Keys
	keys.AddIfSet("sts:ExternalId", query.Val(in.ExternalId))
	verified, err := s.verifyMFA(ctx, in.SerialNumber, in.TokenCode)
	if err != nil {
		return nil, err
	}
	if !verified.IsZero() {
		session.MFA = verified
		keys.Add("aws:MultiFactorAuthPresent", "true")
		keys.Add("aws:MultiFactorAuthAge", "0")
	}
	var role iam.Entity
	if err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		role, err = checkTrust(ctx, rx, "sts:AssumeRole", *in.RoleArn, session, keys)
		return err
	}); err != nil {
		return nil, err
	}
	if caller != nil && caller.Type == cloud.AssumedRole && d > maxChainedDuration {
		return nil, cloud.Faultf("ValidationError",
			"The requested DurationSeconds exceeds the 1 hour session limit for roles assumed by role chaining.")
	}
	if err := checkDuration(&role, d); err != nil {
		return nil, err
	}
	p := rolePrincipal(&role, session)
	i, err := s.issue(ctx, p, d, in.MinimumSessionTokenSize)
	if err != nil {
		return nil, err
	}
	return &wire.AssumeRoleOutput{AssumedRoleUser: assumedRoleUser(p), Credentials: i.credentials,
		PackedPolicySize: i.utilization, SessionTokenSize: i.size, SessionTokenUtilization: i.utilization,
		SourceIdentity: optional(session.SourceIdentity)}, nil
}

// newRoleSession validates a request, and returns its session with what it inherits from the caller's.
func newRoleSession(caller *cloud.Principal, in *wire.AssumeRoleInput) (*cloud.Session, error) {
	if err := cmp.Or(
		roleARN.check("roleArn", in.RoleArn),
		sessionName.check("roleSessionName", in.RoleSessionName),
		externalID.check("externalId", in.ExternalId),
		sessionName.check("sourceIdentity", in.SourceIdentity),
	); err != nil {
		return nil, err
	}
	if len(in.ProvidedContexts) > 0 {
		return nil, cloud.Faultf("UnsupportedOperation", "ProvidedContexts is not supported: it needs IAM Identity Center.")
	}
	s := &cloud.Session{Name: *in.RoleSessionName, SourceIdentity: query.Val(in.SourceIdentity)}
	if caller != nil && caller.Session != nil {
		from := caller.Session
		if s.SourceIdentity != "" && from.SourceIdentity != "" && s.SourceIdentity != from.SourceIdentity {
			return nil, cloud.Faultf("ValidationError", "The source identity is already set for this assume role session.")
		}
		s.SourceIdentity, s.MFA = cmp.Or(from.SourceIdentity, s.SourceIdentity), from.MFA
		s.TransitiveTags = slices.Clone(from.TransitiveTags)
		for _, key := range from.TransitiveTags {
			setTag(s, key, from.Tags[key])
		}
	}
	return s, cmp.Or(addTags(s, in.Tags, in.TransitiveTagKeys), setPolicies(s, in.Policy, in.PolicyArns))
}

func assumedRoleUser(p *cloud.Principal) *wire.AssumedRoleUser {
	arn, id := p.Identity(p.Account)
	return &wire.AssumedRoleUser{Arn: &arn, AssumedRoleId: &id}
}

func optional(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}

package sts

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/sts/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

// assumeRole also serves a root user, unlike AWS, because many accounts have only root keys.
func (s *server) assumeRole(ctx context.Context, in *wire.AssumeRoleInput) (*wire.AssumeRoleOutput, error) {
	caller := query.FromContext(ctx).Principal
	session, err := newRoleSession(ctx, caller, in)
	if err != nil {
		return nil, err
	}
	d := duration(in.DurationSeconds, defaultRoleDuration)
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
	return s.issueRole(ctx, &role, session, d, in.MinimumSessionTokenSize)
}

// issueRole starts a session in a role that trusts the caller.
func (s *server) issueRole(
	ctx context.Context, role *iam.Entity, session *cloud.Session, d time.Duration, minSize *int64,
) (*wire.AssumeRoleOutput, error) {
	if d > max(role.MaxSession, defaultRoleDuration) {
		return nil, cloud.Faultf("ValidationError",
			"The requested DurationSeconds exceeds the MaxSessionDuration set for this role.")
	}
	p := rolePrincipal(role, session)
	i, err := s.issue(ctx, p, d, minSize)
	arn, id := p.Identity(p.Account)
	return &wire.AssumeRoleOutput{AssumedRoleUser: &wire.AssumedRoleUser{Arn: &arn, AssumedRoleId: &id},
		Credentials: i.credentials, SourceIdentity: service.Optional(session.SourceIdentity),
		PackedPolicySize: i.utilization, SessionTokenSize: i.size, SessionTokenUtilization: i.utilization}, err
}

// newRoleSession validates a request, and returns its session with what it inherits from the caller's.
func newRoleSession(ctx context.Context, caller *cloud.Principal, in *wire.AssumeRoleInput) (*cloud.Session, error) {
	s := &cloud.Session{Name: *in.RoleSessionName, SourceIdentity: query.Val(in.SourceIdentity)}
	if caller != nil && caller.Session != nil {
		from := caller.Session
		if s.SourceIdentity != "" && from.SourceIdentity != "" && s.SourceIdentity != from.SourceIdentity {
			return nil, cloud.Faultf("ValidationError", "The source identity is already set for this assume role session.")
		}
		s.SourceIdentity, s.MFA = cmp.Or(from.SourceIdentity, s.SourceIdentity), from.MFA
		s.TransitiveTags, s.Tags = slices.Clone(from.TransitiveTags), maps.Clone(from.Tags)
		maps.DeleteFunc(s.Tags, func(key, _ string) bool { return !slices.Contains(s.TransitiveTags, key) })
	}
	return s, cmp.Or(addTags(ctx, s, in.Tags, in.TransitiveTagKeys), setPolicies(s, in.Policy, in.PolicyArns))
}

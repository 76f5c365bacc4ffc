package sts

import (
	"cmp"
	"context"
	"time"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/api/sts/wire"
	"eucad/store/cloud"
)

// AWS's limits on the sessions of GetSessionToken and GetFederationToken.
const (
	defaultUserDuration = 12 * time.Hour
	maxRootDuration     = time.Hour // a longer request is shortened
)

// issuer returns a copy of the calling user, who must have signed with a long-term key, and the session's duration.
func issuer(ctx context.Context, seconds *int64) (cloud.Principal, time.Duration, error) {
	r := query.FromContext(ctx)
	d := duration(seconds, defaultUserDuration)
	switch {
	case r.Principal == nil:
		return cloud.Principal{Type: cloud.RootUser, Account: r.Account}, min(d, maxRootDuration), nil
	case r.Principal.Session != nil:
		return cloud.Principal{}, 0, cloud.Faultf("AccessDenied", "Cannot call %s with session credentials", r.Action)
	}
	return *r.Principal, d, nil
}

func (s *server) getSessionToken(
	ctx context.Context, in *wire.GetSessionTokenInput,
) (*wire.GetSessionTokenOutput, error) {
	p, d, err := issuer(ctx, in.DurationSeconds)
	if err != nil {
		return nil, err
	}
	p.Session = new(cloud.Session)
	if p.Session.MFA, err = s.verifyMFA(ctx, in.SerialNumber, in.TokenCode); err != nil {
		return nil, err
	}
	i, err := s.issue(ctx, &p, d, in.MinimumSessionTokenSize)
	if err != nil {
		return nil, err
	}
	return &wire.GetSessionTokenOutput{Credentials: i.credentials, SessionTokenSize: i.size,
		SessionTokenUtilization: i.utilization}, nil
}

func mayFederate(ctx context.Context, in *wire.GetFederationTokenInput) error {
	p := authz.Permission{Action: "sts:GetFederationToken", Keys: tags.From(in.Tags).Keys(),
		Resource: "arn:aws:sts::" + service.Account(ctx) + ":federated-user/" + *in.Name}
	if err := authz.Check(ctx, p); err != nil || len(in.Tags) == 0 {
		return err
	}
	p.Action = "sts:TagSession"
	return authz.Check(ctx, p)
}

func (s *server) getFederationToken(
	ctx context.Context, in *wire.GetFederationTokenInput,
) (*wire.GetFederationTokenOutput, error) {
	p, d, err := issuer(ctx, in.DurationSeconds)
	p.Type, p.Session = cloud.FederatedUser, &cloud.Session{Name: *in.Name}
	err = cmp.Or(err, addTags(ctx, p.Session, in.Tags, nil), setPolicies(p.Session, in.Policy, in.PolicyArns))
	if err != nil {
		return nil, err
	}
	i, err := s.issue(ctx, &p, d, in.MinimumSessionTokenSize)
	if err != nil {
		return nil, err
	}
	arn, id := p.Identity(p.Account)
	return &wire.GetFederationTokenOutput{Credentials: i.credentials,
		FederatedUser:    &wire.FederatedUser{Arn: &arn, FederatedUserId: &id},
		PackedPolicySize: i.utilization, SessionTokenSize: i.size, SessionTokenUtilization: i.utilization}, nil
}

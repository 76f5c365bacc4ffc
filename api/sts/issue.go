package sts

import (
	"cmp"
	"context"
	"maps"
	"time"
	"unicode/utf8"

	"eucad/api/iam/policydoc"
	"eucad/api/query"
	"eucad/api/sts/token"
	"eucad/api/sts/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

// maxPolicyText is AWS's limit on the characters of a session's inline policy and policy ARNs together.
const maxPolicyText = 2048

// duration returns the value of DurationSeconds.
func duration(seconds *int64, standard time.Duration) time.Duration {
	return cmp.Or(time.Duration(query.Val(seconds))*time.Second, standard)
}

// setPolicies validates session policies and adds them to s.
func setPolicies(s *cloud.Session, document *string, managed []wire.PolicyDescriptorType) error {
	if document != nil {
		if _, err := policydoc.Identity(*document); err != nil {
			return cloud.Faultf("MalformedPolicyDocument", "%v", err)
		}
		s.Policy = *document
	}
	size := utf8.RuneCountInString(s.Policy)
	for _, p := range managed {
		s.PolicyARNs = append(s.PolicyARNs, query.Val(p.Arn))
		size += len(query.Val(p.Arn))
	}
	if size > maxPolicyText {
		return cloud.Faultf("PackedPolicyTooLarge",
			"The session policy and the policy ARNs have %d characters together. The limit is %d.", size, maxPolicyText)
	}
	return nil
}

// An issued session has the members that all of STS's responses with credentials share.
type issued struct {
	credentials       *wire.Credentials
	size, utilization *int64
}

// issue starts the session of p. Call it only for an authorized caller: it reveals which managed policies exist.
func (s *server) issue(ctx context.Context, p *cloud.Principal, d time.Duration, minSize *int64) (issued, error) {
	if err := s.DB.Read(ctx, func(rx store.Rx) error {
		return cmp.Or(checkPolicyARNs(ctx, rx, p), setEpochs(ctx, rx, p))
	}); err != nil {
		return issued{}, err
	}
	p.Session.Issued = s.DB.Now().UTC().Truncate(time.Second)
	p.Session.Expires = p.Session.Issued.Add(d)
	// Otherwise whoever has leaked credentials could assume a role, and outlast the logout that revokes them.
	if caller := query.FromContext(ctx).Principal; caller.Login() != "" {
		if p.Session.Login = caller.Login(); caller.Session.Expires.Before(p.Session.Expires) {
			p.Session.Expires = caller.Session.Expires
		}
	}
	c, err := token.Issue(s.DB, p, int(query.Val(minSize)))
	if err != nil {
		return issued{}, err
	}
	noted := noteSession(ctx)
	noted.Account, noted.KeyID, noted.Principal = p.Account, c.KeyID, p
	return issued{
		credentials: &wire.Credentials{AccessKeyId: &c.KeyID, SecretAccessKey: &c.Secret, SessionToken: &c.Token,
			Expiration: &p.Session.Expires},
		size: new(int64(len(c.Token))), utilization: new(int64(token.Utilization(c.Token))),
	}, nil
}

// setEpochs lets the operator revoke a new session through its own account or through the caller's.
func setEpochs(ctx context.Context, rx store.Rx, p *cloud.Principal) error {
	caller := query.FromContext(ctx)
	p.Session.Epochs = map[string]string{}
	for _, id := range []string{p.Account, cmp.Or(caller.Account, p.Account)} {
		a, _, err := store.Accounts.Find(ctx, rx, id)
		if err != nil {
			return err
		}
		p.Session.Epochs[id] = a.SessionEpoch
	}
	// The caller's take precedence, so that a session cannot renew itself during its revocation.
	maps.Copy(p.Session.Epochs, caller.Principal.SessionEpochs())
	return nil
}

// noteSession returns the place for what the audit trail should know about the request's session.
func noteSession(ctx context.Context) *query.Session {
	r := query.FromContext(ctx)
	if r.Session == nil {
		r.Session = new(query.Session)
	}
	return r.Session
}

func checkPolicyARNs(ctx context.Context, rx store.Rx, p *cloud.Principal) error {
	for _, arn := range p.Session.PolicyARNs {
		_, ok, err := iam.FindPolicy(ctx, rx, p.Account, arn)
		if err != nil {
			return err
		}
		if !ok {
			return cloud.Faultf("MalformedPolicyDocument", "The policy %s does not exist in account %s.",
				cloud.Clip(arn), p.Account)
		}
	}
	return nil
}

package sts

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/policy"
	"eucad/api/protocol"
	"eucad/api/sts/oidc"
	"eucad/api/sts/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

// A webIdentity is the subject of a verified token.
type webIdentity struct {
	*oidc.Claims
	provider iam.OIDCProvider
	client   string
}

// assumeRoleWithWebIdentity needs no signature. If there is one, the signer's permissions do not count.
func (s *server) assumeRoleWithWebIdentity(
	ctx context.Context, in *wire.AssumeRoleWithWebIdentityInput,
) (*wire.AssumeRoleWithWebIdentityOutput, error) {
	if in.ProviderId != nil {
		return nil, cloud.Faultf("ValidationError",
			"ProviderId is only for OAuth 2.0 access tokens, which are not supported.")
	}
	session := &cloud.Session{Name: *in.RoleSessionName}
	d := duration(in.DurationSeconds, defaultRoleDuration)
	if err := setPolicies(session, in.Policy, in.PolicyArns); err != nil {
		return nil, err
	}
	who, err := s.verifyToken(ctx, accountOf(*in.RoleArn), *in.WebIdentityToken)
	if err != nil {
		return nil, err
	}
	noted := noteSession(ctx)
	noted.Account, noted.Provider, noted.Subject = who.provider.AccountID, who.provider.ARN(), who.Subject
	if err := who.addTo(ctx, session, in.RoleArn); err != nil {
		return nil, err
	}
	caller := *authz.From(ctx)
	caller.Identity = &authz.Identity{Names: policy.Identity{Provider: who.provider.ARN()}, Keys: who.keys()}
	var role iam.Entity
	if err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		role, err = checkTrust(authz.With(ctx, &caller), rx, "sts:AssumeRoleWithWebIdentity", *in.RoleArn, session, nil)
		return err
	}); err != nil {
		return nil, err
	}
	out, err := s.issueRole(ctx, &role, session, d, in.MinimumSessionTokenSize)
	if err != nil {
		return nil, err
	}
	return &wire.AssumeRoleWithWebIdentityOutput{AssumedRoleUser: out.AssumedRoleUser, Credentials: out.Credentials,
		Audience: &who.client, Provider: new(who.provider.ARN()), SubjectFromWebIdentityToken: &who.Subject,
		PackedPolicySize: out.PackedPolicySize, SessionTokenSize: out.SessionTokenSize,
		SessionTokenUtilization: out.SessionTokenUtilization, SourceIdentity: out.SourceIdentity}, nil
}

// verifyToken contacts only a provider that the role's account has registered.
func (s *server) verifyToken(ctx context.Context, account, text string) (who webIdentity, err error) {
	t, err := oidc.Parse(text)
	if err != nil {
		return who, err
	}
	if err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		a, _, err := store.Accounts.Find(ctx, rx, account)
		if err != nil {
			return err
		}
		if a.Suspended {
			return cloud.Faultf("Blocked", "The account %s is suspended. Ask the operator of this cloud.", account)
		}
		for _, url := range []string{t.Issuer(), strings.TrimSuffix(t.Issuer(), "/")} {
			var ok bool
			if who.provider, ok, err = iam.FindOIDCProvider(ctx, rx, account, url); ok || err != nil {
				return err
			}
		}
		return cloud.Faultf("InvalidIdentityToken", "No OpenIDConnect provider found in your account for %s",
			cloud.Clip(t.Issuer()))
	}); err != nil {
		return who, err
	}
	p := oidc.Provider{ClientIDs: who.provider.ClientIDs, Thumbprints: who.provider.Thumbprints}
	if who.Claims, err = s.oidc.Verify(ctx, t, p); err != nil {
		return who, err
	}
	who.client = who.Client(p)
	return who, nil
}

// keys returns the condition keys for the trust policy: one for each claim, such as "issuer.example:sub".
func (w *webIdentity) keys() (keys authz.Keys) {
	prefix := w.provider.URL + ":"
	keys.Add("aws:FederatedProvider", w.provider.ARN())
	keys.Add(prefix+"sub", w.Subject)
	keys.Add(prefix+"aud", w.client)
	keys.Add(prefix+"oaud", w.Audience...)
	for _, name := range slices.Sorted(maps.Keys(w.All)) {
		if _, taken := keys.Find(prefix + name); !taken {
			keys.Add(prefix+name, claimValues(w.All[name])...)
		}
	}
	return keys
}

// claimValues returns a scalar, or the scalars of a list, as text.
func claimValues(claim any) (values []string) {
	switch v := claim.(type) {
	case string, bool, json.Number:
		return []string{fmt.Sprint(v)}
	case []any:
		for _, element := range v {
			values = append(values, claimValues(element)...)
		}
	}
	return values
}

// The claims by which a provider sets attributes of the session.
// https://docs.aws.amazon.com/IAM/latest/UserGuide/id_session-tags.html
const (
	tagsClaim           = "https://aws.amazon.com/tags"
	sourceIdentityClaim = "https://aws.amazon.com/source_identity"
)

// addTo gives a session the token's tags and source identity, and the condition keys that stay with it.
func (w *webIdentity) addTo(ctx context.Context, s *cloud.Session, roleARN *string) error {
	s.Keys = map[string][]string{"aws:FederatedProvider": {w.provider.ARN()}, w.provider.URL + ":sub": {w.Subject},
		w.provider.URL + ":aud": {w.client}}
	if methods := claimValues(w.All["amr"]); methods != nil {
		s.Keys[w.provider.URL+":amr"] = methods
	}
	in := wire.AssumeRoleInput{RoleArn: roleARN, RoleSessionName: &s.Name} // its constraints apply to the claims
	if claim, ok := w.All[sourceIdentityClaim]; ok {
		s.SourceIdentity, _ = claim.(string)
		in.SourceIdentity = &s.SourceIdentity
	}
	nested, _ := w.All[tagsClaim].(map[string]any)
	claimed := map[string]any{}
	if tags, ok := nested["principal_tags"].(map[string]any); ok {
		maps.Copy(claimed, tags)
	}
	for name, claim := range w.All { // the flattened form, for providers that cannot nest claims
		if key, ok := strings.CutPrefix(name, tagsClaim+"/principal_tags/"); ok {
			claimed[key] = claim
		}
	}
	for _, key := range slices.Sorted(maps.Keys(claimed)) {
		values := claimValues(claimed[key])
		if len(values) != 1 {
			return cloud.Faultf("InvalidIdentityToken", "The session tag %s must have exactly one value.", cloud.Clip(key))
		}
		in.Tags = append(in.Tags, wire.Tag{Key: &key, Value: &values[0]})
	}
	in.TransitiveTagKeys = claimValues([]any{nested["transitive_tag_keys"], w.All[tagsClaim+"/transitive_tag_keys"]})
	if v := protocol.Validate(&in); v != nil {
		return cloud.Faultf("ValidationError", "%s", v.Message())
	}
	return addTags(ctx, s, in.Tags, in.TransitiveTagKeys)
}

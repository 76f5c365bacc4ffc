package kms

import (
	"cmp"
	"context"
	"encoding/base64"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/kms/wire"
	"eucad/api/policy"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/lazy"
	"eucad/store/cloud"
	"eucad/store/module/kms"
)

var grantIDForm = lazy.Regexp(`^[0-9a-f]{64}$`)

// grantToken names a grant. It is no secret and gives no permission: here a grant takes effect at once.
func grantToken(keyARN, grantID string) string {
	return base64.RawURLEncoding.EncodeToString([]byte(keyARN + " " + grantID))
}

func parseToken(token string) (keyARN, grantID string, err error) {
	b, err := base64.RawURLEncoding.DecodeString(token)
	keyARN, grantID, _ = strings.Cut(string(b), " ")
	if err != nil || !grantIDForm.MatchString(grantID) {
		return "", "", cloud.Faultf("InvalidGrantTokenException", "The grant token is not one that CreateGrant returned.")
	}
	return keyARN, grantID, nil
}

func checkTokens(tokens []string) error {
	for _, token := range tokens {
		if _, _, err := parseToken(token); err != nil {
			return err
		}
	}
	return nil
}

// principal resolves the name of a party to a grant. A user or role must exist, and a later one of the
// same name is another principal.
func (s *server) principal(ctx context.Context, rx store.Rx, name string) (kms.Principal, error) {
	if account := policy.Account(name); account != "" {
		return kms.Principal{Name: name, ID: account}, nil
	}
	if identityARN.MatchString(name) {
		naming := &policy.Policy{Statements: []policy.Statement{{Principal: &policy.Principals{AWS: []string{name}}}}}
		if ids, unknown, err := s.Directory.Bind(ctx, rx, naming); unknown == "" {
			return kms.Principal{Name: name, ID: cmp.Or(ids[name], name)}, err
		}
	}
	return kms.Principal{}, cloud.Faultf("InvalidArnException",
		"The principal '%.256s' is not an account, a session, or an existing user or role.", name)
}

// constrainedUse returns the use of a key for an action on a grant with this constraint.
func constrainedUse(action string, c kms.Constraint) use {
	u := use{action: action, context: c.Pairs}
	if c.Exact {
		u.keys.Add("kms:GrantConstraintType", "EncryptionContextEquals")
	} else if len(c.Pairs) > 0 {
		u.keys.Add("kms:GrantConstraintType", "EncryptionContextSubset")
	}
	return u
}

// grantUse returns the grant that a request describes, without its principals, and the request's condition keys.
func grantUse(in *wire.CreateGrantInput, issuer string) use {
	g := &kms.Grant{IssuingAccount: issuer, Name: query.Val(in.Name),
		Operations: slices.Compact(slices.Sorted(slices.Values(in.Operations)))}
	if c := query.Val(in.Constraints); len(c.EncryptionContextEquals) > 0 {
		g.Constraint = kms.Constraint{Pairs: c.EncryptionContextEquals, Exact: true}
	} else if len(c.EncryptionContextSubset) > 0 {
		g.Constraint.Pairs = c.EncryptionContextSubset
	}
	u := constrainedUse("CreateGrant", g.Constraint)
	u.grant = g
	u.keys.Add("kms:GrantOperations", g.Operations...)
	u.keys.Add("kms:GrantIsForAWSResource", "false")
	u.keys.AddIfSet("kms:GranteePrincipal", *in.GranteePrincipal)
	u.keys.AddIfSet("kms:RetiringPrincipal", query.Val(in.RetiringPrincipal))
	return u
}

func checkGrant(in *wire.CreateGrantInput, g *kms.Grant, kind kms.Kind) error {
	if len(g.Constraint.Pairs) > 0 && kind != kms.DefaultKind {
		return invalid("Only grants on symmetric encryption keys can have an encryption context constraint.")
	}
	if c := query.Val(in.Constraints); len(c.EncryptionContextEquals) > 0 && len(c.EncryptionContextSubset) > 0 {
		return invalid("A grant can have only one kind of encryption context constraint.")
	}
	for _, operation := range in.Operations {
		if !kind.Offers(operation) {
			return invalid("The operation %s is not valid for this key.", operation)
		}
	}
	return nil
}

func (s *server) createGrant(
	ctx context.Context, tx store.Tx, in *wire.CreateGrantInput,
) (*wire.CreateGrantOutput, error) {
	u := grantUse(in, service.Account(ctx))
	k, err := s.key(ctx, tx.Rx, *in.KeyId, u)
	if err != nil {
		return nil, err
	}
	g := u.grant
	if err := cmp.Or(checkGrant(in, g, k.Kind()), k.CheckEnabled()); err != nil {
		return nil, err
	}
	g.Grantee, err = s.principal(ctx, tx.Rx, *in.GranteePrincipal)
	if err == nil && in.RetiringPrincipal != nil {
		g.Retiring, err = s.principal(ctx, tx.Rx, *in.RetiringPrincipal)
	}
	if err != nil {
		return nil, err
	}
	id, err := k.AddGrant(ctx, tx, *g)
	query.FromContext(ctx).Note("GrantId", id)
	return &wire.CreateGrantOutput{GrantId: &id, GrantToken: new(grantToken(k.ARN, id))},
		finish(err, in.GrantTokens, in.DryRun)
}

func grantNotFound(id string) error {
	if !grantIDForm.MatchString(id) {
		return cloud.Faultf("InvalidGrantIdException", "'%s' is not a grant ID.", cloud.Clip(id))
	}
	return cloud.Faultf("NotFoundException", "Grant ID %s not found", id)
}

func (s *server) revokeGrant(
	ctx context.Context, tx store.Tx, in *wire.RevokeGrantInput,
) (*wire.RevokeGrantOutput, error) {
	k, err := s.requestedKey(ctx, tx.Rx, *in.KeyId, nil)
	if err != nil {
		return nil, err
	}
	g, _, err := kms.FindGrant(ctx, tx, *in.GrantId)
	if g.KeyID != k.ID {
		return nil, cmp.Or(err, grantNotFound(*in.GrantId))
	}
	return nil, finish(g.Delete(ctx, tx), nil, in.DryRun)
}

// retireGrant is authorized by the grant itself. As on AWS, the key policy has no say.
func (s *server) retireGrant(
	ctx context.Context, tx store.Tx, in *wire.RetireGrantInput,
) (*wire.RetireGrantOutput, error) {
	name, id := query.Val(in.KeyId), query.Val(in.GrantId)
	if in.GrantToken != nil {
		if name != "" || id != "" {
			return nil, invalid("Specify either a grant token, or a key ID and a grant ID.")
		}
		var err error
		if name, id, err = parseToken(*in.GrantToken); err != nil {
			return nil, err
		}
	}
	n, u := s.parseName(service.Account(ctx), name), use{action: "RetireGrant"}
	noteKey(ctx, u, n.arn)
	query.FromContext(ctx).Note("GrantId", id)
	k, _, keyErr := s.find(ctx, tx.Rx, n)
	g, ok, err := kms.FindGrant(ctx, tx, id)
	if !ok || g.KeyID != k.ID || n.alias != "" {
		return nil, cmp.Or(keyErr, err, s.checkMissing(ctx, n, u), grantNotFound(id))
	}
	p, err := s.permissionOn(ctx, tx.Rx, &k, constrainedUse(u.action, g.Constraint))
	p.Policy, p.Grant = nil, mayRetire(authz.From(ctx), &g)
	if err = cmp.Or(err, authz.Check(ctx, p)); err != nil {
		return nil, err
	}
	return nil, finish(g.Delete(ctx, tx), nil, in.DryRun)
}

// mayRetire says how g names the caller among those who may retire it.
func mayRetire(c *authz.Caller, g *kms.Grant) policy.Naming {
	naming := max(namingOf(c, g.Retiring), namingOf(c, kms.Principal{ID: g.IssuingAccount}))
	if slices.Contains(g.Operations, "RetireGrant") {
		return max(naming, namingOf(c, g.Grantee))
	}
	return naming
}

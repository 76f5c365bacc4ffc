package kms

import (
	"cmp"
	"context"
	"encoding/base64"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"eucad/api/authz"
	"eucad/api/policy"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/kms"
)

// AWS's limits.
const (
	maxTokens          = 10 // in a request
	maxConstraintPairs = 8
	maxConstraintValue = 384
)

var (
	// Terraform's and AWS's examples grant the operations on data key pairs, so they are accepted.
	grantable = append([]string{"CreateGrant", "GenerateDataKeyPair", "GenerateDataKeyPairWithoutPlaintext",
		"RetireGrant"}, acceptAliases...)
	grantNameForm = regexp.MustCompile(`^[a-zA-Z0-9:/_-]{0,256}$`)
	grantIDForm   = regexp.MustCompile(`^[0-9a-f]{64}$`)
)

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
	return checkLength("grantTokens", len(tokens), 0, maxTokens)
}

// principal resolves the name of a party to a grant. A user or role must exist, and a later one of the
// same name is another principal.
func (s *server) principal(ctx context.Context, rx store.Rx, name string) (kms.Principal, error) {
	if account := policy.Account(name); account != "" {
		return kms.Principal{Name: name, ID: account}, nil
	}
	if len(name) <= 256 && identityARN.MatchString(name) {
		naming := &policy.Policy{Statements: []policy.Statement{{Principal: &policy.Principals{AWS: []string{name}}}}}
		if ids, unknown, err := s.Directory.Bind(ctx, rx, naming); unknown == "" {
			return kms.Principal{Name: name, ID: cmp.Or(ids[name], name)}, err
		}
	}
	return kms.Principal{}, cloud.Faultf("InvalidArnException",
		"The principal '%.256s' is not an account, a session, or an existing user or role.", name)
}

type (
	constraints struct {
		EncryptionContextSubset, EncryptionContextEquals kms.Context `json:",omitempty"`
		SourceArn                                        string      `json:",omitempty"`
	}
	grantInput struct {
		KeyId, Name, GranteePrincipal, RetiringPrincipal  string
		GranteeServicePrincipal, RetiringServicePrincipal string
		Operations, GrantTokens                           []string
		Constraints                                       constraints
		DryRun                                            bool
	}
	grantOutput struct{ GrantId, GrantToken string }
)

// use returns the grant that a request describes, without its principals, and the request's condition keys.
func (in *grantInput) use(issuer string) use {
	g := &kms.Grant{IssuingAccount: issuer, Name: in.Name,
		Operations: slices.Compact(slices.Sorted(slices.Values(in.Operations)))}
	u := use{action: "CreateGrant", grant: g}
	if pairs := in.Constraints.EncryptionContextEquals; len(pairs) > 0 {
		g.Constraint = kms.Constraint{Pairs: pairs, Exact: true}
		u.keys.Add("kms:GrantConstraintType", "EncryptionContextEquals")
	} else if pairs := in.Constraints.EncryptionContextSubset; len(pairs) > 0 {
		g.Constraint.Pairs = pairs
		u.keys.Add("kms:GrantConstraintType", "EncryptionContextSubset")
	}
	u.context = g.Constraint.Pairs
	u.keys.Add("kms:GrantOperations", g.Operations...)
	u.keys.Add("kms:GrantIsForAWSResource", "false")
	u.keys.AddIfSet("kms:GranteePrincipal", in.GranteePrincipal)
	u.keys.AddIfSet("kms:RetiringPrincipal", in.RetiringPrincipal)
	return u
}

func (in *grantInput) check(g *kms.Grant) error {
	c := &in.Constraints
	switch {
	case in.GranteeServicePrincipal != "" || in.RetiringServicePrincipal != "" || c.SourceArn != "":
		return unsupported("grants to service principals")
	case len(c.EncryptionContextEquals) > 0 && len(c.EncryptionContextSubset) > 0:
		return cloud.Faultf("ValidationException", "A grant can have only one kind of encryption context constraint.")
	case !grantNameForm.MatchString(in.Name):
		return violation("name", "satisfy regular expression pattern: %s", grantNameForm)
	case len(g.Operations) == 0 || slices.ContainsFunc(g.Operations, func(o string) bool {
		return !slices.Contains(grantable, o)
	}):
		return violation("operations", "be one or more of [%s]", strings.Join(grantable, ", "))
	}
	for _, value := range g.Constraint.Pairs {
		if err := checkLength("constraints.value", utf8.RuneCountInString(value), 0, maxConstraintValue); err != nil {
			return err
		}
	}
	return cmp.Or(checkLength("constraints", len(g.Constraint.Pairs), 0, maxConstraintPairs), checkTokens(in.GrantTokens))
}

func (s *server) createGrant(ctx context.Context, tx store.Tx, in *grantInput) (*grantOutput, error) {
	u := in.use(caller(ctx))
	if err := checkContext(u.context); err != nil {
		return nil, err
	}
	k, err := s.key(ctx, tx.Rx, in.KeyId, u)
	if err != nil {
		return nil, err
	}
	g := u.grant
	if err := cmp.Or(in.check(g), k.CheckEnabled()); err != nil {
		return nil, err
	}
	g.Grantee, err = s.principal(ctx, tx.Rx, in.GranteePrincipal)
	if err == nil && in.RetiringPrincipal != "" {
		g.Retiring, err = s.principal(ctx, tx.Rx, in.RetiringPrincipal)
	}
	if err != nil {
		return nil, err
	}
	id, err := k.AddGrant(ctx, tx, *g)
	query.FromContext(ctx).Note("GrantId", id)
	return &grantOutput{id, grantToken(k.ARN, id)}, cmp.Or(err, dryRun(in.DryRun))
}

type (
	revokeInput struct {
		keyInput
		GrantId string
		DryRun  bool
	}
	retireInput struct {
		revokeInput
		GrantToken string
	}
)

func grantNotFound(id string) error {
	if !grantIDForm.MatchString(id) {
		return cloud.Faultf("InvalidGrantIdException", "'%s' is not a grant ID.", cloud.Clip(id))
	}
	return cloud.Faultf("NotFoundException", "Grant ID %s not found", id)
}

func (s *server) revokeGrant(ctx context.Context, tx store.Tx, in *revokeInput) (*empty, error) {
	query.FromContext(ctx).Note("GrantId", in.GrantId)
	k, err := s.requestedKey(ctx, tx.Rx, in)
	if err != nil {
		return nil, err
	}
	g, _, err := kms.FindGrant(ctx, tx, in.GrantId)
	if g.KeyID != k.ID {
		return nil, cmp.Or(err, grantNotFound(in.GrantId))
	}
	return &empty{}, cmp.Or(g.Delete(ctx, tx), dryRun(in.DryRun))
}

// retireGrant is authorized by the grant itself. As on AWS, the key policy has no say.
func (s *server) retireGrant(ctx context.Context, tx store.Tx, in *retireInput) (_ *empty, err error) {
	name, id := in.KeyId, in.GrantId
	if in.GrantToken != "" {
		if name != "" || id != "" {
			return nil, cloud.Faultf("ValidationException", "Specify either a grant token, or a key ID and a grant ID.")
		}
		if name, id, err = parseToken(in.GrantToken); err != nil {
			return nil, err
		}
	}
	n, u := s.parseName(caller(ctx), name), use{action: "RetireGrant"}
	noteKey(ctx, u, n.arn)
	query.FromContext(ctx).Note("GrantId", id)
	k, _, keyErr := s.find(ctx, tx.Rx, n)
	g, ok, err := kms.FindGrant(ctx, tx, id)
	if !ok || g.KeyID != k.ID || n.alias != "" {
		return nil, cmp.Or(keyErr, err, s.checkMissing(ctx, n, u), grantNotFound(id))
	}
	if u.context = g.Constraint.Pairs; g.Constraint.Exact {
		u.keys.Add("kms:GrantConstraintType", "EncryptionContextEquals")
	} else if len(u.context) > 0 {
		u.keys.Add("kms:GrantConstraintType", "EncryptionContextSubset")
	}
	p, err := s.permissionOn(ctx, tx.Rx, &k, u)
	p.Policy, p.Grant = nil, mayRetire(authz.From(ctx), &g)
	if err = cmp.Or(err, authz.Check(ctx, p)); err != nil {
		return nil, err
	}
	return &empty{}, cmp.Or(g.Delete(ctx, tx), dryRun(in.DryRun))
}

// mayRetire says how g names the caller among those who may retire it.
func mayRetire(c *authz.Caller, g *kms.Grant) policy.Naming {
	naming := max(namingOf(c, g.Retiring), namingOf(c, kms.Principal{ID: g.IssuingAccount}))
	if slices.Contains(g.Operations, "RetireGrant") {
		return max(naming, namingOf(c, g.Grantee))
	}
	return naming
}

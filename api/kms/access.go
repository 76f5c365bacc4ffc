package kms

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/policy"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/kms"
)

const keyOrigin = "AWS_KMS" // of every key

// The actions that AWS treats differently from those that administer a key.
var (
	encrypting = []string{"Decrypt", "Encrypt", "GenerateDataKey", "GenerateDataKeyWithoutPlaintext",
		"GenerateDataKeyPair", "GenerateDataKeyPairWithoutPlaintext", "ReEncryptFrom", "ReEncryptTo"}
	acceptAliases = append([]string{"DeriveSharedSecret", "DescribeKey", "GenerateMac", "GetPublicKey", "Sign",
		"Verify", "VerifyMac"}, encrypting...)
	crossAccount = append([]string{"CreateGrant", "GetKeyRotationStatus", "ListGrants", "RetireGrant", "RevokeGrant"},
		acceptAliases...)
)

// An access finds keys and authorizes their use.
type access struct {
	region   string
	policies policyCache
}

func newAccess(region string) *access { return &access{region: region} }

// A use is what a caller wants to do with a key.
type use struct {
	action    string // "Encrypt"
	algorithm string // of encryption
	context   kms.Context
	keys      authz.Keys // further condition keys
	grant     *kms.Grant // that CreateGrant would create
}

// open returns the key that a caller in account names, if the caller may use it in this way.
func (a *access) open(ctx context.Context, rx store.Rx, account, name string, u use) (*kms.Key, error) {
	n := a.parseName(account, name)
	if n.alias != "" && !slices.Contains(acceptAliases, u.action) {
		return nil, cmp.Or(a.checkMissing(ctx, n, u), aliasNotSupported())
	}
	u.keys.AddIfSet("kms:RequestAlias", n.alias)
	k, ok, err := a.find(ctx, rx, n)
	switch {
	case err != nil:
		return nil, err
	case !ok:
		return nil, cmp.Or(a.checkMissing(ctx, n, u), missing(name, n))
	}
	err = a.authorize(ctx, rx, &k, u)
	if f, ok := errors.AsType[*cloud.Fault](err); ok { // a denial must not reveal what an alias names
		f.Msg = strings.ReplaceAll(f.Msg, k.ARN, n.arn)
	}
	return &k, err
}

func missing(name string, n keyName) error {
	if n.id == "" && n.alias == "" {
		return cloud.Faultf(cloud.KeyInvalidARN, "'%s' is not the ARN of a key or an alias.", cloud.Clip(name))
	}
	return kms.NotFound(n.arn)
}

// checkMissing authorizes the use of a key that does not exist as if it had the default policy,
// so that a denied caller cannot tell the difference.
func (a *access) checkMissing(ctx context.Context, n keyName, u use) error {
	p := u.permission(ctx, n.arn, n.account, kms.DefaultKind)
	if n.account == callerAccount(ctx) {
		p.Grant = policy.ByAccount
	}
	return authz.Check(ctx, p)
}

// authorize decides on a use by the key's policy, its grants and the caller's own policies.
func (a *access) authorize(ctx context.Context, rx store.Rx, k *kms.Key, u use) error {
	c := authz.From(ctx)
	if c == nil {
		return authz.ErrNoPrincipal
	}
	p, err := a.permissionOn(ctx, rx, k, u)
	if err = cmp.Or(err, service.CheckNotHeld(ctx, rx, k.AccountID)); err != nil {
		return err
	}
	if d := c.Decide(&p); !d.Allowed && !d.Explicit {
		if p.Grant, err = grantedTo(ctx, rx, c, k, u); err != nil {
			return err
		}
	}
	return authz.Check(ctx, p)
}

// permissionOn returns the permission for a use of k, without its grants.
func (a *access) permissionOn(ctx context.Context, rx store.Rx, k *kms.Key, u use) (p authz.Permission, err error) {
	p = u.permission(ctx, k.ARN, k.AccountID, k.Kind())
	for key, value := range k.Tags {
		p.Keys.Add("aws:ResourceTag/"+key, value)
	}
	p.Lookup = func(key string) (names []string, known bool) {
		if !strings.EqualFold(key, "kms:ResourceAliases") {
			return nil, true
		}
		aliases, err := k.Aliases(ctx, rx)
		for _, alias := range aliases {
			names = append(names, alias.Name)
		}
		return names, err == nil
	}
	if callerAccount(ctx) == k.AccountID || slices.Contains(crossAccount, u.action) {
		p.Policy, err = a.policies.compile(a.document(k), k.Bindings)
	}
	return p, err
}

// permission returns the permission for u, with the condition keys that are the same for every key of a kind.
func (u use) permission(ctx context.Context, arn, owner string, kind kms.Kind) authz.Permission {
	spec, usage := []string{kind.Spec}, []string{kind.Usage}
	keys := append(append(make(authz.Keys, 0, len(u.keys)+8), u.keys...), authz.Keys{
		{Name: "kms:KeySpec", Values: spec}, {Name: "kms:CustomerMasterKeySpec", Values: spec},
		{Name: "kms:KeyUsage", Values: usage}, {Name: "kms:CustomerMasterKeyUsage", Values: usage},
		{Name: "kms:KeyOrigin", Values: []string{keyOrigin}}, {Name: "kms:MultiRegion", Values: []string{"false"}},
	}...)
	keys.AddIfSet("kms:CallerAccount", callerAccount(ctx))
	if slices.Contains(encrypting, u.action) {
		keys.Add("kms:EncryptionAlgorithm", cmp.Or(u.algorithm, kms.Symmetric))
	}
	for _, key := range slices.Sorted(maps.Keys(u.context)) {
		keys.Add("kms:EncryptionContext:"+key, u.context[key])
		keys.Add("kms:EncryptionContextKeys", key)
	}
	return authz.Permission{Action: "kms:" + u.action, Resource: arn, Owner: owner, Kind: authz.KeyPolicy, Keys: keys}
}

// callerAccount returns "" for a service, an anonymous caller and background work.
func callerAccount(ctx context.Context) string {
	if c := authz.From(ctx); c != nil {
		return c.Account
	}
	return ""
}

// namingOf says how a party to a grant names the caller.
func namingOf(c *authz.Caller, p kms.Principal) policy.Naming {
	switch {
	case p.ID == "":
	case p.ID == c.Names.SessionARN, p.ID == c.Names.ID && c.Names.SessionARN == "":
		return policy.Directly
	case p.ID == c.Names.ID:
		return policy.ByIssuer
	case p.ID == c.Account:
		return policy.ByAccount
	}
	return policy.NotNamed
}

// grantedTo returns how the most specific grant that allows a use names the caller.
func grantedTo(ctx context.Context, rx store.Rx, c *authz.Caller, k *kms.Key, u use) (policy.Naming, error) {
	for _, id := range [...]string{c.Names.SessionARN, c.Names.ID, c.Account} {
		if id == "" {
			continue
		}
		grants, err := k.GrantsFor(ctx, rx, id, u.context)
		if err != nil {
			return policy.NotNamed, err
		}
		if i := slices.IndexFunc(grants, u.allowedBy); i >= 0 {
			return namingOf(c, grants[i].Grantee), nil
		}
	}
	return policy.NotNamed, nil
}

func (u use) allowedBy(g kms.Grant) bool {
	switch {
	case !slices.Contains(g.Operations, u.action):
		return false
	case u.grant != nil:
		return g.Covers(u.grant)
	}
	return u.action == "DescribeKey" || g.Constraint.Allows(u.context)
}

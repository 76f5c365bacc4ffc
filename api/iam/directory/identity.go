package directory

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"eucad/api/authz"
	"eucad/api/policy"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

// ErrDeleted is the error for a principal whose user, role or account no longer exists, or whose session is revoked.
var ErrDeleted = errors.New("the principal has been deleted")

type cachedIdentity struct {
	*authz.Identity
	revision [4]uint64
}

// Identity returns the identity of an access key whose signature has been verified. p is nil for a root key.
// The result is cached until a table that it depends on is written, so a change takes effect with its commit.
func (d *Directory) Identity(ctx context.Context, keyID, account string, p *cloud.Principal) (*authz.Identity, error) {
	if login := p.Login(); login != "" { // it also ends with time, which no revision shows
		if lasts, err := d.Logins.Lasts(ctx, login); !lasts {
			return nil, cmp.Or(err, ErrDeleted)
		}
	}
	revision := [...]uint64{d.db.RevOf(iam.Entities.Kind), d.db.RevOf(iam.Policies.Kind),
		d.db.RevOf(iam.AccountPolicies.Kind), d.db.RevOf(store.Accounts.Kind)}
	// Two sessions may have the same key ID, so the principal must be the same too.
	if c, ok := d.identities.get(keyID); ok && c.revision == revision && c.Principal == p {
		return c.Identity, nil
	}
	var id *authz.Identity
	err := d.db.Read(ctx, func(rx store.Rx) (err error) {
		if err = checkSession(ctx, rx, p); err == nil {
			id, err = d.Load(ctx, rx, account, p)
		}
		return err
	})
	if err == nil {
		d.identities.put(keyID, cachedIdentity{id, revision}, 512+80*(len(id.Keys)+len(id.Policies)))
	}
	return id, err
}

// Load reads the identity of a principal, or of the account's root user if p is nil.
func (d *Directory) Load(
	ctx context.Context, rx store.Rx, account string, p *cloud.Principal,
) (*authz.Identity, error) {
	a, ok, err := store.Accounts.Find(ctx, rx, account)
	if err != nil {
		return nil, err
	}
	if !ok || a.State != cloud.AccountActive {
		return nil, ErrDeleted
	}
	if login := p.Login(); login != "" {
		if lasts, err := d.Logins.LastsIn(ctx, rx, login); !lasts {
			return nil, cmp.Or(err, ErrDeleted)
		}
	}
	id := &authz.Identity{Account: account, Principal: p, SessionEpoch: a.SessionEpoch}
	var e iam.Entity
	if p != nil && p.ID != "" {
		if e, ok, err = iam.Entities.Find(ctx, rx, p.ID); err != nil {
			return nil, err
		}
		if !ok || e.AccountID != account {
			return nil, ErrDeleted
		}
		id.Names = policy.Identity{ARN: e.ARN(), ID: e.ID, Bounded: e.Boundary != ""}
		if id.Policies, err = d.PoliciesOf(ctx, rx, &e); err != nil {
			return nil, err
		}
	}
	if p != nil && (p.Type == cloud.AssumedRole || p.Type == cloud.FederatedUser) {
		id.Names.SessionARN = id.Name()
	}
	id.Keys = describe(id, &e)
	return id, d.loadLimits(ctx, rx, id, &e)
}

// PoliciesOf returns the identity policies of a user, group or role. A user's include those of its groups.
func (d *Directory) PoliciesOf(ctx context.Context, rx store.Rx, e *iam.Entity) (all []authz.Source, err error) {
	for _, name := range slices.Sorted(maps.Keys(e.Inline)) {
		s, err := d.compile(name, e.Inline[name])
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	if all, err = d.appendManaged(ctx, rx, all, e.AccountID, e.Attached...); err != nil {
		return nil, err
	}
	for _, groupID := range e.Groups {
		group, ok, err := iam.Entities.Find(ctx, rx, groupID)
		if err != nil {
			return nil, err
		}
		if !ok { // without it, its Deny statements would be lost
			return nil, fmt.Errorf("the group %s of %s is missing: run eucad check", groupID, e.ARN())
		}
		more, err := d.PoliciesOf(ctx, rx, &group)
		if err != nil {
			return nil, err
		}
		all = append(all, more...)
	}
	return all, nil
}

// loadLimits reads the policies that only restrict: the account's, the boundary and the session's.
func (d *Directory) loadLimits(ctx context.Context, rx store.Rx, id *authz.Identity, e *iam.Entity) error {
	limit, ok, err := iam.AccountPolicies.Find(ctx, rx, id.Account)
	if ok {
		id.Limit = new(authz.Source)
		*id.Limit, err = d.compile("the account's policy", limit.Document)
	}
	if err != nil {
		return err
	}
	if e.Boundary != "" {
		boundary, err := d.appendManaged(ctx, rx, nil, id.Account, e.Boundary)
		if err != nil {
			return err
		}
		id.Boundary = &boundary[0]
	}
	if id.Principal == nil || id.Principal.Session == nil {
		return nil
	}
	s := id.Principal.Session
	if id.Principal.Type == cloud.FederatedUser { // it has no permissions without a session policy
		id.Session = []authz.Source{}
	}
	if s.Policy != "" {
		inline, err := d.compile("the session's policy", s.Policy)
		if err != nil {
			return err
		}
		id.Session = append(id.Session, inline)
	}
	id.Session, err = d.appendManaged(ctx, rx, id.Session, id.Account, s.PolicyARNs...)
	return err
}

// denyAll stands for a managed policy that is gone, as a session's can be. Skipping it would lose its Deny statements.
const denyAll = `{"Statement": {"Effect": "Deny", "Action": "*", "Resource": "*"}}`

func (d *Directory) appendManaged(
	ctx context.Context, rx store.Rx, all []authz.Source, account string, arns ...string,
) ([]authz.Source, error) {
	for _, arn := range arns {
		p, ok, err := iam.FindPolicy(ctx, rx, account, arn)
		if err != nil {
			return nil, err
		}
		document := denyAll
		if ok {
			document = p.Document()
		}
		s, err := d.compile(arn, document)
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, nil
}

func (d *Directory) compile(name, document string) (s authz.Source, err error) {
	p, ok := d.compiled.get(document)
	if !ok {
		if p, err = policy.Load(document); err != nil {
			return s, fmt.Errorf("load the policy %s: %w", name, err)
		}
		d.compiled.put(document, p, 4*len(document))
	}
	return authz.Source{Name: name, Policy: p}, nil
}

// describe returns the condition keys of an identity. e is its user or role, if it has one.
// https://docs.aws.amazon.com/IAM/latest/UserGuide/reference_policies_variables.html#principaltable
func describe(id *authz.Identity, e *iam.Entity) (keys authz.Keys) {
	p := id.Principal
	arn, userID := p.Identity(id.Account)
	principalType := "Account"
	switch {
	case p == nil:
	case p.Type == cloud.IAMUser:
		arn, principalType = e.ARN(), "User"
		keys.Add("aws:username", e.Name)
	case p.Type == cloud.AssumedRole:
		arn, principalType = e.ARN(), "AssumedRole"
	case p.Type == cloud.FederatedUser:
		principalType = "FederatedUser"
	}
	keys.Add("aws:PrincipalArn", arn)
	keys.Add("aws:PrincipalAccount", id.Account)
	keys.Add("aws:PrincipalType", principalType)
	keys.Add("aws:PrincipalIsAWSService", "false")
	keys.Add("aws:userid", userID)
	if p != nil && p.Session != nil {
		s := p.Session
		keys.Add("aws:TokenIssueTime", s.Issued.UTC().Format(time.RFC3339))
		keys.Add("aws:MultiFactorAuthPresent", strconv.FormatBool(!s.MFA.IsZero()))
		keys.AddIfSet("aws:SourceIdentity", s.SourceIdentity)
		for name, value := range s.Tags {
			keys.Add("aws:PrincipalTag/"+name, value)
		}
		for name, values := range s.Keys {
			keys.Add(name, values...)
		}
	}
	fromSession := keys // a session's tag overrides that of its role
	for _, t := range e.Tags {
		if _, ok := fromSession.Find("aws:PrincipalTag/" + t.Key); !ok {
			keys.Add("aws:PrincipalTag/"+t.Key, t.Value)
		}
	}
	return keys
}

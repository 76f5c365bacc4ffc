package iam

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"eucad/api/iam/policydoc"
	"eucad/api/policy"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

// encodeDocument percent-encodes a policy for a response. Clients decode it by RFC 3986, where + is no space.
func encodeDocument(text string) *string {
	return new(strings.ReplaceAll(url.QueryEscape(text), "+", "%20"))
}

// checkDocument validates an inline or managed policy.
func checkDocument(text string) error {
	if _, err := policydoc.Identity(text); err != nil {
		return cloud.Faultf("MalformedPolicyDocument", "%v", err)
	}
	return nil
}

// setTrust validates a role's new trust policy, and binds it to the users and roles that it names.
func (s *server) setTrust(ctx context.Context, tx store.Tx, role *iam.Entity, text string) error {
	if err := tx.Allow(ctx, role.AccountID, iam.QuotaTrustSize, int64(policydoc.Size(text))); err != nil {
		return err
	}
	p, err := policydoc.Trust(text)
	if err != nil {
		return cloud.Faultf("MalformedPolicyDocument", "%v", err)
	}
	bindings, missing, err := s.Directory.Bind(ctx, tx.Rx, p)
	for _, statement := range p.Statements {
		if slices.Contains(statement.Principal.AWS, missing) {
			return cloud.Faultf("MalformedPolicyDocument", "%v",
				statement.Errorf(`Invalid principal in policy: "AWS":%q`, missing))
		}
	}
	role.Trust, role.TrustBindings = text, bindings
	return err
}

// refreshTrust prepares a role for a response, after which it must not be stored. As on AWS, its trust
// policy then shows a renamed principal by its new ARN, and a deleted one by its unique ID.
func refreshTrust(ctx context.Context, r store.Reader, role *iam.Entity) error {
	names, err := iam.Renamed(ctx, r, role.TrustBindings)
	if err == nil {
		role.Trust, err = policy.RenamePrincipals(role.Trust, names)
	}
	return err
}

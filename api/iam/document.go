package iam

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"eucad/api/iam/policydoc"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/iam"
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
	current := map[string]string{}
	for arn, id := range role.TrustBindings {
		switch e, ok, err := iam.Entities.Find(ctx, r, id); {
		case err != nil:
			return err
		case !ok:
			current[arn] = id
		case e.ARN() != arn:
			current[arn] = e.ARN()
		}
	}
	if len(current) == 0 {
		return nil
	}
	var document any
	d := json.NewDecoder(strings.NewReader(role.Trust))
	d.UseNumber()
	if err := d.Decode(&document); err != nil {
		return fmt.Errorf("read the trust policy of %s: %w", role.ARN(), err)
	}
	text, err := json.Marshal(replacePrincipals(document, false, current))
	role.Trust = string(text)
	return err
}

// replacePrincipals replaces the strings below each Principal element of decoded JSON.
func replacePrincipals(node any, inPrincipal bool, replacements map[string]string) any {
	switch v := node.(type) {
	case map[string]any:
		for name, child := range v {
			v[name] = replacePrincipals(child, inPrincipal || name == "Principal", replacements)
		}
	case []any:
		for i, child := range v {
			v[i] = replacePrincipals(child, inPrincipal, replacements)
		}
	case string:
		if inPrincipal {
			return cmp.Or(replacements[v], v)
		}
	}
	return node
}

package kms

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"eucad/store"
)

// A grantee can have thousands of grants on a key, typically one for each value in an encryption context. The column
// "terms" finds the relevant ones. It consists of three digests:
//
//   - the shape: the operations, and the kind and keys of the constraint;
//   - the values of the constraint;
//   - the name, the issuer and the retiring principal.
//
// Grants that agree in the first two allow the same. The column is empty in rows that 0.10.0 or older wrote.
func (g *Grant) terms() string {
	return g.shape() + digest(g.Constraint.Pairs) + digest(g.Name, g.IssuingAccount, g.Retiring.Name, g.Retiring.ID)
}

func (g *Grant) shape() string {
	return digest(g.Operations, fmt.Sprint(g.Constraint.Exact), slices.Sorted(maps.Keys(g.Constraint.Pairs)))
}

// digest hashes strings, and lists and maps of them. Its results are stored, and so must never change.
func digest(values ...any) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%+q", values))
	return hex.EncodeToString(sum[:16])
}

const afterDigests = "g" // sorts after every hexadecimal digit

var (
	grantsWithTerms = grants.Where("key_id = ?1 AND grantee = ?2 AND terms = ?3")
	grantsBetween   = "SELECT body FROM " + string(grants.Kind) +
		" WHERE key_id = ?1 AND grantee = ?2 AND terms > ?3 AND terms < ?4 ORDER BY terms LIMIT ?5"
)

// GrantsFor returns some of a grantee's grants on k: enough to decide on any request with this encryption context.
// Its cost depends on the number of shapes.
func (k *Key) GrantsFor(ctx context.Context, r store.Reader, grantee string, c Context) ([]Grant, error) {
	found, err := grants.Query(ctx, r, grantsWithTerms, k.ID, grantee, "")
	if err != nil {
		return nil, err
	}
	for after := ""; ; {
		g, ok, err := grants.First(ctx, r, grantsBetween, k.ID, grantee, after, afterDigests, 1)
		if !ok {
			return found, err
		}
		prefix, limit := g.shape(), NoLimit
		if prefix <= after { // or this loop would never end
			return nil, fmt.Errorf("the grant %s does not match its index entry: revoke it", g.ID)
		}
		found, after = append(found, g), prefix+afterDigests
		pairs, unique := c.project(g.Constraint.Pairs)
		if len(pairs) < len(g.Constraint.Pairs) || g.Constraint.Allows(c) {
			continue
		}
		if unique {
			prefix, limit = prefix+digest(pairs), 1
		}
		more, err := grants.Query(ctx, r, grantsBetween, k.ID, grantee, prefix, prefix+afterDigests, limit)
		if err != nil {
			return nil, err
		}
		found = append(found, more...)
	}
}

// project returns c's values for the keys of like. They are not unique if c has such a key in several spellings.
func (c Context) project(like Context) (pairs Context, unique bool) {
	pairs, matches := Context{}, 0
	for wanted := range like {
		for key, value := range c {
			if strings.EqualFold(key, wanted) {
				pairs[wanted] = value
				matches++
			}
		}
	}
	return pairs, matches == len(pairs)
}

// indexGrants fills in the terms that a grantee's older rows lack. A migration cannot compute them.
func (k *Key) indexGrants(ctx context.Context, tx store.Tx, grantee string) error {
	old, err := grants.Query(ctx, tx, grantsWithTerms, k.ID, grantee, "")
	for i := 0; err == nil && i < len(old); i++ {
		err = grants.Put(ctx, tx, old[i])
	}
	return err
}

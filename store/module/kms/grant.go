package kms

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"eucad/store"
)

// A Grant allows a principal some operations with a key.
type Grant struct {
	ID, KeyID      string
	AccountID      string // the key's
	IssuingAccount string
	Name           string `json:",omitempty"`
	Created        time.Time

	Grantee    Principal
	Retiring   Principal `json:",omitzero"`
	Operations []string  // sorted
	Constraint Constraint
}

// A Principal is a party to a grant.
type Principal struct {
	Name string // as the request gave it
	ID   string // the unique ID of a user or role, the ID of an account, or else Name
}

// A Constraint limits a grant to encryption contexts that contain its pairs.
type Constraint struct {
	Pairs Context `json:",omitempty"`
	Exact bool    `json:",omitempty"` // and no others
}

var grants = store.NewTable(
	store.Noun{Kind: "kms_grant", NotForHosts: notForHosts, Uses: []store.Use{{Kind: "'" + quotaGrants + "'", N: "1"}}},
	func(g *Grant) (id, account string) { return g.ID, g.AccountID },
	store.Column[Grant]{Name: "key_id", Value: func(g *Grant) any { return g.KeyID }},
	store.Column[Grant]{Name: "grantee", Value: func(g *Grant) any { return g.Grantee.ID }},
	store.Column[Grant]{Name: "retiring", Value: func(g *Grant) any { return g.Retiring.ID }},
	store.Column[Grant]{Name: "terms", Value: func(g *Grant) any { return g.terms() }},
)

var (
	grantsOfKey     = grants.Where("key_id = ?1 AND id > ?2") + " LIMIT ?3"
	grantsOfGrantee = grants.Where("key_id = ?1 AND grantee = ?2 AND id > ?3") + " LIMIT ?4"
	grantsRetirable = grants.Where("retiring = ?1 AND id > ?2") + " LIMIT ?3"
)

// NoLimit is the limit of a listing that returns all rows. PostgreSQL refuses a negative one.
const NoLimit = 1<<31 - 1

// FindGrant returns a grant, and whether it exists.
func FindGrant(ctx context.Context, r store.Reader, id string) (Grant, bool, error) {
	return grants.Find(ctx, r, id)
}

// Grants returns up to limit grants on k whose IDs sort after the given one.
// grantee, if set, is the ID of the Principal to select.
func (k *Key) Grants(ctx context.Context, r store.Reader, grantee, after string, limit int) ([]Grant, error) {
	if grantee == "" {
		return grants.Query(ctx, r, grantsOfKey, k.ID, after, limit)
	}
	return grants.Query(ctx, r, grantsOfGrantee, k.ID, grantee, after, limit)
}

// RetirableGrants is Grants for those on any key that have a retiring principal with this ID.
func RetirableGrants(ctx context.Context, r store.Reader, retiring, after string, limit int) ([]Grant, error) {
	return grants.Query(ctx, r, grantsRetirable, retiring, after, limit)
}

// AddGrant stores g and returns its ID. If an equal grant with the same name exists, it returns that one's.
func (k *Key) AddGrant(ctx context.Context, tx store.Tx, g Grant) (string, error) {
	if err := k.indexGrants(ctx, tx, g.Grantee.ID); err != nil {
		return "", err
	}
	if g.Name != "" {
		if earlier, ok, err := grants.First(ctx, tx, grantsWithTerms, k.ID, g.Grantee.ID, g.terms()); ok || err != nil {
			return earlier.ID, err
		}
	}
	if err := tx.Allow(ctx, k.AccountID, quotaGrants, 1); err != nil {
		return "", err
	}
	var id [32]byte
	rand.Read(id[:])
	g.ID, g.KeyID, g.AccountID, g.Created = hex.EncodeToString(id[:]), k.ID, k.AccountID, tx.Now()
	return g.ID, grants.Add(ctx, tx, g)
}

// Delete deletes g.
func (g *Grant) Delete(ctx context.Context, tx store.Tx) error { return grants.Delete(ctx, tx, *g) }

// Covers reports whether a grantee of g may create child: it must allow nothing that g does not.
func (g *Grant) Covers(child *Grant) bool {
	for _, operation := range child.Operations {
		if !slices.Contains(g.Operations, operation) {
			return false
		}
	}
	return g.Constraint.Allows(child.Constraint.Pairs) && (child.Constraint.Exact || !g.Constraint.Exact)
}

// Allows reports whether an encryption context satisfies c. As on AWS, the case of its keys does not matter here.
func (c Constraint) Allows(given Context) bool {
	return given.contains(c.Pairs) && (!c.Exact || len(given) == len(c.Pairs) && c.Pairs.contains(given))
}

func (c Context) contains(pairs Context) bool {
	for wanted, value := range pairs {
		found := false
		for key, v := range c {
			found = found || v == value && strings.EqualFold(key, wanted)
		}
		if !found {
			return false
		}
	}
	return true
}

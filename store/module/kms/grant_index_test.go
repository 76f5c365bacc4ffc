package kms

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	"eucad/store"
)

// oldGrants writes rows without terms, as a migrated store has them.
var oldGrants = store.NewTable(grants.Noun, func(g *Grant) (id, account string) { return g.ID, g.AccountID },
	store.Column[Grant]{Name: "key_id", Value: func(g *Grant) any { return g.KeyID }},
	store.Column[Grant]{Name: "grantee", Value: func(g *Grant) any { return g.Grantee.ID }},
	store.Column[Grant]{Name: "retiring", Value: func(g *Grant) any { return g.Retiring.ID }})

func TestIndexDecidesLikeAllGrants(t *testing.T) {
	db, err := store.Open(filepath.Join(t.TempDir(), "db"), store.WithModules(Module))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	ctx, r := t.Context(), rand.New(rand.NewPCG(1, 2))
	random := func(pairs int) Grant {
		g := Grant{Name: "name", Operations: []string{fmt.Sprint(r.IntN(2))},
			Constraint: Constraint{Pairs: Context{}, Exact: r.IntN(2) == 0}}
		for range 1 + r.IntN(pairs) {
			g.Constraint.Pairs[string("aAb"[r.IntN(3)])] = fmt.Sprint(r.IntN(6))
		}
		return g
	}
	err = db.Write(ctx, func(tx store.Tx) error {
		a, err := tx.AddAccount(ctx, "alice")
		k, all := &Key{ID: "key", AccountID: a.ID}, []Grant{}
		for n := 0; n < 60 && err == nil; n++ {
			g := random(2)
			if g.ID, g.KeyID, g.AccountID = fmt.Sprint(n), k.ID, a.ID; n%10 == 0 {
				err = oldGrants.Add(ctx, tx, g)
			} else {
				_, err = k.AddGrant(ctx, tx, g)
			}
			all = append(all, g)
			for range 10 {
				request := random(4)
				allows := func(g Grant) bool { return g.Covers(&request) }
				some, more := k.GrantsFor(ctx, tx, "", request.Constraint.Pairs)
				if err = errors.Join(err, more); slices.ContainsFunc(some, allows) != slices.ContainsFunc(all, allows) {
					t.Errorf("with %d grants, the index decides wrongly on %v", len(all), request.Constraint)
				}
			}
			id, more := k.AddGrant(ctx, tx, all[0])
			if err = errors.Join(err, more); id != all[0].ID {
				t.Errorf("repeating an old named grant returns %s, want %s", id, all[0].ID)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestStoredTermsDoNotChange(t *testing.T) {
	g := Grant{Name: "n", IssuingAccount: "1", Operations: []string{"Decrypt"},
		Constraint: Constraint{Pairs: Context{"b": "2", "a": "é"}}}
	const want = "baaceb7c8009a8eef0ed06b66211cd2f1b7601b331972a6122d1b369c36889ce2441982095f0abf1693e293676b063eb"
	if got := g.terms(); got != want {
		t.Errorf("terms = %s, want %s", got, want)
	}
}

package ec2

import (
	"slices"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
)

// Pages of a table, of rules and of tags have all that an account has, once and in order,
// whatever others have.
func TestNext(t *testing.T) {
	db, ctx := open(t), t.Context()
	var rows, rules []string
	write := func(fn func(store.Tx) error) {
		t.Helper()
		if err := db.Write(ctx, fn); err != nil {
			t.Fatal(err)
		}
	}
	write(func(tx store.Tx) error {
		for _, id := range []string{"sg-c", "sg-a", "sg-e", "sg-b", "sg-d"} {
			for _, account := range []string{"a", "b"} {
				g := cloud.Group{ID: id + account, AccountID: account, VpcID: "vpc-" + account, Name: id,
					Rules: []cloud.Rule{{ID: "sgr-2" + id + account}, {ID: "sgr-1" + id + account}}}
				if err := Groups.Put(ctx, tx, g); err != nil {
					return err
				}
				if account == "a" {
					rows, rules = append(rows, g.ID), append(rules, g.Rules[0].ID, g.Rules[1].ID)
				}
			}
		}
		return nil
	})
	slices.Sort(rows)
	slices.Sort(rules)
	groups := func(rx store.Rx, p *store.Part) ([]string, error) {
		all, err := Groups.Next(ctx, rx, "a", p)
		return idsOf(all, func(g cloud.Group) string { return g.ID }), err
	}
	places := func(rx store.Rx, p *store.Part) ([]string, error) {
		all, err := NextRules(ctx, rx, "a", p)
		return idsOf(all, func(r RuleAt) string {
			if !strings.HasSuffix(r.ID, r.Group) {
				t.Errorf("%s is in %s", r.ID, r.Group)
			}
			return r.ID
		}), err
	}
	check := func(next func(store.Rx, *store.Part) ([]string, error), p store.Part, want []string) {
		t.Helper()
		if err := db.Read(ctx, func(rx store.Rx) error {
			var got []string
			asked := p
			for more := true; more; more = p.More {
				some, err := next(rx, &p)
				if err != nil {
					return err
				}
				if got = append(got, some...); p.Most > 0 && len(some) > p.Most {
					t.Errorf("%+v: %d at once", asked, len(some))
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("%+v: %q, want %q", asked, got, want)
			}
			return nil
		}); err != nil {
			t.Fatal(err)
		}
	}
	for most := range 7 {
		check(groups, store.Part{Most: most}, rows)
		check(groups, store.Part{Most: most, From: rows[2]}, rows[2:])
		check(places, store.Part{Most: most}, rules)
	}
	check(groups, store.Part{IDs: []string{rows[3], "sg-ab", "sg-none", rows[1], rows[3]}}, []string{rows[1], rows[3]})
	check(places, store.Part{IDs: []string{rules[3], "sgr-1sg-ab", rules[1]}}, []string{rules[1], rules[3]})

	write(func(tx store.Tx) error { // a rule goes, one comes, and a group goes
		a, _, err := Groups.Find(ctx, tx, rows[0])
		if err != nil {
			return err
		}
		a.Rules[0].ID = "sgr-3" + a.ID
		b, _, err := Groups.Find(ctx, tx, rows[1])
		if err != nil {
			return err
		}
		if err := Groups.Delete(ctx, tx, b); err != nil {
			return err
		}
		return Groups.Put(ctx, tx, a)
	})
	rules = slices.DeleteFunc(rules, func(id string) bool {
		return id == "sgr-2"+rows[0] || strings.HasSuffix(id, rows[1])
	})
	check(places, store.Part{}, append(rules, "sgr-3"+rows[0]))
}

func idsOf[T any](all []T, id func(T) string) (out []string) {
	for _, v := range all {
		out = append(out, id(v))
	}
	return out
}

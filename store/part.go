package store

import (
	"cmp"
	"context"
	"math"
	"slices"
)

// A Part says which of an account's rows Next returns, and where it goes on.
type Part struct {
	IDs  []string // only these, as far as they are there; nil for all
	From string   // the least id
	Most int      // rows; 0 for as many as there are
	More bool     // there may be others after those that were returned
}

// Next returns the rows of account that p says, by id, and moves p on to those after
// them. What one call does not return costs it nothing.
func (t *Table[T]) Next(ctx context.Context, r Reader, account string, p *Part) (all []T, err error) {
	err = t.core.page(ctx, r, account, p, &all)
	return
}

func (t *table) page(ctx context.Context, r Reader, account string, p *Part, out any) error {
	l := listAt(out)
	if p.IDs != nil {
		for _, id := range slices.Compact(slices.Sorted(slices.Values(p.IDs))) {
			if _, err := t.addVisible(ctx, r, account, id, l); err != nil && !Damaged(err) {
				l.SetZero()
				return err
			}
		}
		return nil
	}
	if p.Most == 0 && p.From == "" {
		return t.query(ctx, r, out, t.of, account)
	}
	err := t.rows(ctx, r, out, t.next, account, p.From, cmp.Or(p.Most, math.MaxInt))
	if Damaged(err) && !r.reader().c.writes {
		err = t.sound(ctx, r, out, t.next, account, p.From, cmp.Or(p.Most, math.MaxInt))
	}
	p.Advance(l.Len(), func() string {
		id, _ := t.key(l.at(l.Len() - 1))
		return id
	})
	return err
}

// Advance notes that n rows were returned, up to last.
func (p *Part) Advance(n int, last func() string) {
	if p.More = p.Most > 0 && n == p.Most; p.More {
		p.From = last() + "\x01" // no id has a NUL, and PostgreSQL would sort one last
	}
}

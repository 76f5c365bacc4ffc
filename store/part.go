package store

import (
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
func (t *Table[T]) Next(ctx context.Context, r Reader, account string, p *Part) ([]T, error) {
	if p.IDs != nil {
		return t.those(ctx, r, account, p.IDs)
	}
	if p.Most == 0 && p.From == "" {
		return t.Query(ctx, r, t.of, account)
	}
	most := p.Most
	if most == 0 {
		most = math.MaxInt
	}
	all, err := t.rows(ctx, r, t.next, account, p.From, most)
	if Damaged(err) && !r.reader().c.writes {
		p.More = false
		return t.rest(ctx, r, account, p.From)
	}
	p.moved(len(all), func() string {
		id, _ := t.key(&all[len(all)-1])
		return id
	})
	return all, err
}

// moved notes that n rows were returned, up to last.
func (p *Part) moved(n int, last func() string) {
	if p.More = p.Most > 0 && n == p.Most; p.More {
		p.From = last() + "\x01" // no id has a NUL, and PostgreSQL would sort one last
	}
}

// rest returns the rows from an id on, as far as they can be read.
func (t *Table[T]) rest(ctx context.Context, r Reader, account, from string) ([]T, error) {
	all, err := t.sound(ctx, r, t.of, account)
	return slices.DeleteFunc(all, func(v T) bool {
		id, _ := t.key(&v)
		return id < from
	}), err
}

// those returns the rows ids that account sees.
func (t *Table[T]) those(ctx context.Context, r Reader, account string, ids []string) ([]T, error) {
	var out []T
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		v, ok, err := t.Find(ctx, r, id)
		if err != nil && !Damaged(err) {
			return nil, err
		}
		if ok && t.sees(account, &v) {
			out = append(out, v)
		}
	}
	return out, nil
}

package store

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// bringingBack runs restore with the rows of RestoreOptions.BringBack exempt from their policies. It fails if one of
// them cannot exist without another that stays deleted.
func (r *Restoration) bringingBack(ctx context.Context, restore func(context.Context) error) error {
	if len(r.BringBack) == 0 {
		return restore(ctx)
	}
	r.NoteList("Warning: these lose their newer revocations, account policies and protections, but keep newer secrets "+
		"and data", r.BringBack)
	r.BringBack = slices.Clone(r.BringBack)
	for n, name := range r.BringBack {
		r.BringBack[n] = r.rowID(name)
		if err := r.exempt(ctx, r.BringBack[n]); err != nil {
			return err
		}
	}
	before, err := r.violations(ctx)
	if err == nil {
		err = restore(ctx)
	}
	if err != nil {
		return err
	}
	after, err := r.violations(ctx)
	if after = slices.DeleteFunc(after, func(p string) bool { return slices.Contains(before, p) }); len(after) > 0 {
		return fmt.Errorf("--bring-back must also name the accounts, users or other parents of these: %s",
			strings.Join(after, "; "))
	}
	return err
}

// rowID returns the ID of the backup's changed row that has an ARN. Any other name is returned as it is.
func (r *Restoration) rowID(name string) string {
	for _, c := range r.comparisons {
		for id, d := range c.differences {
			if c.arnIn(d.backup) == name {
				return id
			}
		}
	}
	return name
}

// exempt marks the rows of an account, or those with an ID.
func (r *Restoration) exempt(ctx context.Context, name string) error {
	account, found, err := r.AccountAsTyped(ctx, name)
	if err != nil {
		return err
	}
	for _, c := range r.comparisons {
		_, known := c.asOf[name]
		for id, d := range c.differences {
			if id == name && d.backup == "" {
				known = false
			}
			d.broughtBack = d.broughtBack || id == name || account.ID != "" && d.account == account.ID
		}
		found = found || known
	}
	if !found {
		return fmt.Errorf("--bring-back: the backup has no account or resource %q; use an account's name, or "+
			"an ID that eucad restore --dry-run prints; a bucket needs a backup made with --all", name)
	}
	return nil
}

// violations returns the broken invariants, and the named rows that the store lacks.
func (r *Restoration) violations(ctx context.Context) ([]string, error) {
	problems, err := checkInvariants(ctx, r.Rx)
	for _, c := range r.comparisons {
		for _, id := range r.BringBack {
			if d := c.differences[id]; d == nil || d.backup == "" || c.table == nil || err != nil {
				continue
			}
			var bodies []string
			if bodies, err = r.texts(ctx, c.table.one, id); len(bodies) == 0 {
				problems = append(problems, id+" belongs to an account or resource that stays deleted")
			}
		}
	}
	return problems, err
}

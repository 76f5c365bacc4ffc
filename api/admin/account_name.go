package admin

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// names are those of accounts, by their ids.
type names map[string]string

// of returns the name of an account, or its id if it is gone.
func (n names) of(id string) string { return cmp.Or(n[id], id) }

// ownersOf returns the accounts that own some items.
func ownersOf[T any](
	ctx context.Context, rx store.Rx, items []T, account func(*T) string,
) (map[string]*cloud.Account, error) {
	ids := make([]string, len(items))
	for at := range items {
		ids[at] = account(&items[at])
	}
	slices.Sort(ids)
	return store.Accounts.Among(ctx, rx, slices.Compact(ids))
}

// namesOf returns the names of the accounts that own some items. A companion has its tenant's.
func namesOf[T any](ctx context.Context, rx store.Rx, items []T, account func(*T) string) (names, error) {
	found, err := ownersOf(ctx, rx, items, account)
	n := names{}
	for id, a := range found {
		n[id] = tenantName(a.Name)
	}
	return n, err
}

func ownerOf(i *cloud.Instance) string { return i.AccountID }

// reportNames returns the names that a report on one account needs, and those of some others, which are given by name
// or ID. A report on all ("") needs all.
func (s *Server) reportNames(ctx context.Context, account string, others ...string) (names, error) {
	var all []cloud.Account
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		if account == "" {
			all, err = store.Accounts.All(ctx, rx)
			return err
		}
		for _, wanted := range slices.Concat(others, []string{account}) {
			a, found, err := store.Accounts.Find(ctx, rx, wanted)
			if err == nil && !found {
				a, found, err = rx.AccountByName(ctx, wanted)
			}
			if err != nil {
				return err
			}
			if found {
				all = append(all, a)
			}
		}
		return nil
	})
	n := names{}
	for _, a := range all {
		n[a.ID] = tenantName(a.Name)
	}
	return n, err
}

// listAccountNames answers GET /account-names.
func (s *Server) listAccountNames(r *http.Request) (all []string, err error) {
	err = s.DB.Read(r.Context(), func(rx store.Rx) error {
		all, err = rx.AccountNames(r.Context())
		return err
	})
	return all, err
}

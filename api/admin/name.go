package admin

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"eucad/store"
)

// An owned is a resource with the ID of its account.
type owned struct{ account, id string }

// nameTags returns the Name tags that resources have from their owners, by the resources' IDs.
func nameTags(ctx context.Context, rx store.Rx, resources []owned) (map[string]string, error) {
	byAccount, found := map[string][]string{}, map[string]string{}
	for _, r := range resources {
		if r.account != "" && r.id != "" {
			byAccount[r.account] = append(byAccount[r.account], r.id)
		}
	}
	for account, ids := range byAccount {
		slices.Sort(ids)
		tags, err := rx.TagsOfEach(ctx, account, slices.Compact(ids))
		if err != nil {
			return nil, err
		}
		for _, t := range tags {
			if t.Key == "Name" {
				found[t.ResourceID] = t.Value
			}
		}
	}
	return found, nil
}

// Names has the names of accounts and the Name tags of resources, by their IDs.
type Names struct {
	Accounts  map[string]string `json:"accounts"`
	Resources map[string]string `json:"resources"`
}

// lookUpNames answers GET /names. Each parameter "of" is ACCOUNT-ID/RESOURCE-ID, where the resource may be empty.
func (s *Server) lookUpNames(r *http.Request) (out Names, err error) {
	var all []owned
	for _, text := range r.URL.Query()["of"] {
		account, id, _ := strings.Cut(text, "/")
		all = append(all, owned{account, id})
	}
	ctx := r.Context()
	err = s.DB.Read(ctx, func(rx store.Rx) (err error) {
		if out, err = namesOfOwned(ctx, rx, all); err != nil {
			return err
		}
		return out.addDurable(ctx, rx, all)
	})
	return out, err
}

// addDurable adds the names of databases' guests and volumes, which reports list under their tenants.
func (n *Names) addDurable(ctx context.Context, rx store.Rx, all []owned) error {
	var ids []string
	for _, o := range all {
		if o.id != "" && n.Resources[o.id] == "" {
			ids = append(ids, o.id)
		}
	}
	found, err := durableNames(ctx, rx, ids)
	maps.Copy(n.Resources, found)
	return err
}

func namesOfOwned(ctx context.Context, rx store.Rx, all []owned) (Names, error) {
	accounts, err1 := namesOf(ctx, rx, all, func(o *owned) string { return o.account })
	tags, err2 := nameTags(ctx, rx, all)
	return Names{accounts, tags}, errors.Join(err1, err2)
}

package admin

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

// Identities are the principals of an account.
type Identities struct {
	Account    string     `json:"account"`
	Name       string     `json:"name"`
	Limited    bool       `json:"has_policy"` // see AccountPolicy
	Identities []Identity `json:"identities"` // the root user, then the users and the roles by name
}

// An Identity is an account's root user, an IAM user or a role.
type Identity struct {
	Type       string    `json:"type"` // root, user or role
	Name       string    `json:"name"`
	ARN        string    `json:"arn"`
	Created    time.Time `json:"created"`
	Used       time.Time `json:"last_used,omitzero"` // to within minutes
	ActiveKeys int       `json:"active_keys"`
	Groups     []string  `json:"groups,omitempty"`
	Inline     []string  `json:"inline_policies,omitempty"`   // names
	Attached   []string  `json:"attached_policies,omitempty"` // ARNs
	Boundary   string    `json:"permissions_boundary,omitempty"`
}

func (s *Server) listIdentities(r *http.Request) (out Identities, err error) {
	ctx := r.Context()
	s.flushKeyUse(ctx)
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		a, err := find(ctx, rx, r.PathValue("name"))
		if err != nil {
			return err
		}
		out = Identities{Account: a.ID, Name: a.Name}
		if _, out.Limited, err = iam.AccountPolicies.Find(ctx, rx, a.ID); err != nil {
			return err
		}
		out.Identities, err = identitiesOf(ctx, rx, a)
		return err
	})
	return out, err
}

func identitiesOf(ctx context.Context, rx store.Rx, a cloud.Account) ([]Identity, error) {
	entities, err := iam.Entities.List(ctx, rx, a.ID)
	if err != nil {
		return nil, err
	}
	keys, err := store.AccessKeys.List(ctx, rx, a.ID)
	if err != nil {
		return nil, err
	}
	active, used := map[string]int{}, map[string]time.Time{} // by user ID; "" is the root user
	for _, k := range keys {
		if !k.Inactive {
			active[k.UserID]++
		}
		if k.Used.After(used[k.UserID]) {
			used[k.UserID] = k.Used
		}
	}
	names := map[string]string{}
	for _, e := range entities {
		names[e.ID] = e.Name
	}
	slices.SortFunc(entities, func(a, b iam.Entity) int {
		return cmp.Or(cmp.Compare(b.Type, a.Type), cmp.Compare(a.Name, b.Name))
	})
	all := []Identity{{Type: "root", Name: a.Name, ARN: cloud.RootARN(a.ID), Created: a.Created, Used: used[""],
		ActiveKeys: active[""]}}
	for _, e := range entities {
		if e.Type != iam.User && e.Type != iam.Role {
			continue
		}
		id := Identity{Type: string(e.Type), Name: e.Name, ARN: e.ARN(), Created: e.Created,
			Used: cmp.Or(used[e.ID], e.Used), ActiveKeys: active[e.ID], Inline: slices.Sorted(maps.Keys(e.Inline)),
			Attached: e.Attached, Boundary: e.Boundary}
		for _, group := range e.Groups {
			id.Groups = append(id.Groups, names[group])
		}
		all = append(all, id)
	}
	return all, nil
}

package admin

import (
	"cmp"
	"errors"
	"math"
	"net/http"
	"slices"
	"strconv"
	"time"

	"eucad/store"
	"eucad/store/module/ec2"
)

// A Change is something that happened to a row of the store.
type Change struct {
	At      time.Time `json:"at"`
	Account string    `json:"account,omitempty"` // its name
	Kind    string    `json:"kind"`
	ID      string    `json:"id"`
	Is      string    `json:"is"` // its state; or created, changed, deleted

	// Kind and ID are the store's. These are for people:
	Type string `json:"type"`
	Name string `json:"name"` // the ID, unless users know the resource by a name

	NameTag string `json:"name_tag,omitempty"` // that the resource has now
}

// Changes are a part of the store's feed.
type Changes struct {
	Changes []Change `json:"changes"`
	Rev     uint64   `json:"rev"` // to go on after
}

// Changed is what became of a row that has no state.
const Changed = "changed"

// listEvents answers GET /events with what came after the revision in the parameter after, as far back as is kept.
// With last=N it returns at most the last N events.
func (s *Server) listEvents(r *http.Request) (out Changes, err error) {
	ctx := r.Context()
	account, err := s.accountID(r)
	if err != nil {
		return out, err
	}
	after, _ := strconv.ParseUint(r.FormValue("after"), 10, 64)
	n, err := strconv.Atoi(r.FormValue("last"))
	if err != nil {
		n = math.MaxInt
	}
	if err := s.feed.read(ctx, s.DB); err != nil {
		return out, err
	}
	revs, next := s.feed.last(account, after, max(n, 0))
	out.Rev = next
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		all, err1 := linesAt(ctx, rx, revs)
		owner := func(c *store.Change) string { return c.AccountID }
		tenants, tenantsErr := tenantsOf(ctx, rx, all, owner)
		all = slices.DeleteFunc(all, func(c store.Change) bool { // of a companion, only its guests matter
			return tenants[c.AccountID] != "" && c.Kind != ec2.KindInstance
		})
		names, err2 := namesOf(ctx, rx, all, owner)
		named, err3 := resourceNames(ctx, rx, all)
		resources := make([]owned, len(all))
		for at, c := range all {
			resources[at] = owned{c.AccountID, c.ID}
		}
		tags, err4 := nameTags(ctx, rx, resources)
		for _, c := range all {
			out.Changes = append(out.Changes, Change{c.At, names.of(c.AccountID), string(c.Kind), c.ID,
				cmp.Or(c.Is, Changed), resourceType(c), cmp.Or(named[c.ID], nameInID(c), c.ID), tags[c.ID]})
		}
		return errors.Join(err1, tenantsErr, err2, err3, err4)
	})
	return out, err
}

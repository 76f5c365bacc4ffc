package admin

import (
	"cmp"
	"net/http"
	"strconv"
	"time"

	"eucad/store"
)

// A Change is something that happened to a row of the store.
type Change struct {
	At      time.Time `json:"at"`
	Account string    `json:"account,omitempty"` // its name
	Kind    string    `json:"kind"`
	ID      string    `json:"id"`
	Is      string    `json:"is"` // its state; or created, changed, deleted
}

// Changes are a part of the store's feed.
type Changes struct {
	Changes []Change `json:"changes"`
	Rev     uint64   `json:"rev"`  // to go on after
	More    bool     `json:"more"` // there are some already
}

// What became of a row that has no state, or none any more.
const (
	Changed = "changed"
	Deleted = store.Deleted
)

// listEvents answers GET /events with what came after the revision in the parameter after, as far back as is kept.
func (s *Server) listEvents(r *http.Request) (out Changes, err error) {
	const page = 10_000
	ctx := r.Context()
	account, err := s.accountID(r)
	if err != nil {
		return out, err
	}
	names, err := s.accountNames(ctx)
	if err != nil {
		return out, err
	}
	after, _ := strconv.ParseUint(r.FormValue("after"), 10, 64)
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		oldest, err := rx.OldestRev(ctx)
		if err != nil {
			return err
		}
		out.Rev = max(after, oldest)
		all, err := rx.Changes(ctx, out.Rev, page)
		for _, c := range all {
			// Keys change whenever they are used, and an older eucad has noted no times.
			dull := c.Kind == store.KindAccessKey && c.Is == "" || c.Kind == store.KindStray || c.At.Unix() == 0
			if out.Rev = c.Rev; !dull && (account == "" || account == c.AccountID) {
				out.Changes = append(out.Changes, Change{c.At, names.of(c.AccountID), string(c.Kind), c.ID, cmp.Or(c.Is, Changed)})
			}
		}
		out.More = len(all) == page
		return err
	})
	return out, err
}

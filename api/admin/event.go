package admin

import (
	"cmp"
	"net/http"
	"strconv"
	"time"

	"eucad/store"
	"eucad/store/module/console"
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

// Seen has the last change of each row, by kind and ID.
type Seen map[string]Change

// News records changes, and returns the new ones. A row that is written again in the same state, or at the same
// moment, is not new.
func (s Seen) News(changes []Change) (news []Change) {
	for _, e := range changes {
		key := e.Kind + " " + e.ID
		if was := s[key]; e.Is == Changed && !e.At.Equal(was.At) || e.Is != Changed && e.Is != was.Is {
			news, s[key] = append(news, e), e
		}
		if e.Is == Deleted {
			delete(s, key)
		}
	}
	return news
}

// listEvents answers GET /events with what came after the revision in the parameter after, as far back as is kept.
// With recent=N it goes back N revisions at most.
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
	if recent, err := strconv.ParseUint(r.FormValue("recent"), 10, 64); err == nil {
		now := s.DB.Rev()
		after = max(after, now-min(recent, now))
	}
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		oldest, err := rx.OldestRev(ctx)
		if err != nil {
			return err
		}
		out.Rev = max(after, oldest)
		all, err := rx.Changes(ctx, out.Rev, page)
		if err != nil {
			return err
		}
		named, err := resourceNames(ctx, rx, all)
		for _, c := range all {
			// Keys change whenever they are used, and an older eucad has noted no times.
			dull := c.Kind == store.KindAccessKey && c.Is == "" || c.Kind == ec2.KindStray || c.At.Unix() == 0 ||
				c.Kind == console.Sessions.Kind // logins are in the audit trail
			if out.Rev = c.Rev; !dull && (account == "" || account == c.AccountID) {
				out.Changes = append(out.Changes, Change{c.At, names.of(c.AccountID), string(c.Kind), c.ID,
					cmp.Or(c.Is, Changed), resourceType(c), cmp.Or(named[c.ID], nameInID(c), c.ID)})
			}
		}
		out.More = len(all) == page
		return err
	})
	return out, err
}

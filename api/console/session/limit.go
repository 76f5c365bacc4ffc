package session

import (
	"context"

	"eucad/api/console/ui"
	"eucad/store"
	"eucad/store/module/console"
)

const (
	maxPerUser    = 20
	maxPerAccount = 500
)

// A holder is whom a session counts against. Operators count apart from the root user whose account they use.
type holder struct {
	userID   string
	operator bool
	subject  string // people who share a role count apart
}

func holderOf(s *console.Session) holder { return holder{s.UserID, s.Operator, s.Person.Subject} }

// makeRoom ends a session if s would exceed a limit. Refusing s would lock out whoever has lost a cookie.
func makeRoom(ctx context.Context, tx store.Tx, s *console.Session) error {
	all, err := console.Sessions.List(ctx, tx, s.AccountID)
	if err != nil {
		return err
	}
	if evicted := evict(all, holderOf(s)); evicted != nil {
		return console.Sessions.Delete(ctx, tx, *evicted)
	}
	return nil
}

// evict returns which of an account's sessions gives way to a new one, or nil. It is the oldest of
// whoever has most, so that a user who logs in again and again displaces only their own.
func evict(all []console.Session, newcomer holder) *console.Session {
	count := map[holder]int{newcomer: 1}
	most := 1
	for i := range all {
		h := holderOf(&all[i])
		count[h]++
		most = max(most, count[h])
	}
	if most <= maxPerUser && len(all) < maxPerAccount {
		return nil
	}
	ui.SortFunc(all, func(a, b console.Session) int { return a.Created.Compare(b.Created) })
	for i := range all {
		if h := holderOf(&all[i]); count[h] == most && (h == newcomer || count[newcomer] < most || most == 1) {
			return &all[i]
		}
	}
	return nil
}

package events

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"eucad/api/messaging"
	"eucad/api/pattern"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud/audit"
	"eucad/store/module/events"
	"eucad/store/module/outbox"
)

// The detail types of audited calls.
const (
	apiCall = "AWS API Call via CloudTrail"
	signIn  = "AWS Console Sign In via CloudTrail"
)

// A callLevel says which audited calls a rule gets.
type callLevel struct{ changes, reads, data bool }

// recordFields are in the detail of an audited call, and of no other event of the cloud.
var recordFields = strings.Fields(`eventName eventSource eventType eventCategory userIdentity errorCode readOnly
	requestParameters responseElements sourceIPAddress userAgent additionalEventData`)

// callsOf returns the calls that a rule asks for. AWS sends none without a trail, so a rule for all of aws.ec2 must
// not get them merely because this cloud always has one.
func callsOf(r *rule) callLevel {
	p := r.pattern
	if p == nil {
		return callLevel{}
	}
	admits := func(detailType string) bool { return p.Admits(map[string]string{"detail-type": detailType}) }
	asks := r.ReadCalls || !admits("any other") ||
		slices.ContainsFunc(p.Strings("detail-type"), func(s string) bool { return s == apiCall || s == signIn }) ||
		slices.ContainsFunc(recordFields, func(name string) bool { return p.Mentions("detail", name) })
	if !asks || !admits(apiCall) && !admits(signIn) {
		return callLevel{}
	}
	return callLevel{true, r.ReadCalls, p.Mentions("detail", "eventName") || p.Mentions("detail", "eventCategory")}
}

// covers reports whether l has a call of a category and name.
func (l callLevel) covers(category, name string) bool {
	switch {
	case category == audit.Data:
		return l.data
	case isRead(name):
		return l.reads
	}
	return l.changes
}

// isRead reports whether AWS sends a call only to rules in the state enabledForReads.
func isRead(name string) bool {
	return (strings.HasPrefix(name, "Describe") || strings.HasPrefix(name, "Get") || strings.HasPrefix(name, "List") ||
		name == "LookupEvents") && name != "GetFederationToken" && name != "GetSessionToken"
}

// maxWaitingCalls bounds the memory for one account's calls, if the store is slow.
const maxWaitingCalls = 5000

// Calls turns audited calls into events. No call waits for that, and only those that match a rule are stored.
type Calls struct {
	db     *store.DB
	wanted atomic.Pointer[wantedCalls]
	wake   chan struct{}

	mu      sync.Mutex
	waiting map[string][]audit.Event // by account
}

// wantedCalls holds what accounts' rules ask for at a revision of the rules. An account is added after its first call,
// so that a change of one rule does not cost a read of all.
type wantedCalls struct {
	rev      uint64
	accounts sync.Map // of callLevel
}

// mayWant reports false if an account's rules are known not to ask for a call.
func (w *wantedCalls) mayWant(account string, e *audit.Event) bool {
	level, known := w.accounts.Load(account)
	return !known || level.(callLevel).covers(e.Category, e.Name)
}

// NewCalls returns Calls that send nothing until New gets them.
func NewCalls(db *store.DB) *Calls {
	return &Calls{db: db, wake: make(chan struct{}, 1), waiting: map[string][]audit.Event{}}
}

// Add queues a call for the accounts whose rules may want it.
func (c *Calls) Add(e audit.Event) {
	w := c.wanted.Load()
	known := w != nil && w.rev == c.db.RevOf(events.KindRule)
	caller, owner := e.Tenants()
	for _, account := range [...]string{caller, owner} {
		if account == "" || known && !w.mayWant(account, &e) {
			continue
		}
		c.mu.Lock()
		if len(c.waiting[account]) < maxWaitingCalls {
			c.waiting[account] = append(c.waiting[account], e)
		}
		c.mu.Unlock()
		select {
		case c.wake <- struct{}{}:
		default:
		}
	}
}

func (s *server) callLoop() service.Loop {
	return service.Loop{Name: "events of calls", Until: s.sendCalls, Wake: s.calls.wake}
}

func (s *server) sendCalls(ctx context.Context) (_ time.Time, err error) {
	s.calls.mu.Lock()
	waiting := s.calls.waiting
	s.calls.waiting = map[string][]audit.Event{}
	s.calls.mu.Unlock()
	matching := s.Budget.NewPass("events of calls")
	defer matching.End()
	for account, calls := range waiting {
		level, failure := s.findWanted(ctx, account)
		if failure != nil {
			s.calls.putBack(account, calls)
			err = errors.Join(err, failure)
		}
		if level == (callLevel{}) {
			continue
		}
		if len(calls) == maxWaitingCalls {
			slog.Warn("too many calls to send all as events", "account", account)
		}
		err = errors.Join(err, matching.Run(ctx, account, func(ctx context.Context) error {
			return s.emitCalls(ctx, account, calls)
		}))
	}
	return time.Time{}, err
}

// putBack queues calls again, before those that have come since.
func (c *Calls) putBack(account string, calls []audit.Event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	calls = append(calls, c.waiting[account]...)
	c.waiting[account] = calls[:min(len(calls), maxWaitingCalls)]
}

// findWanted returns the calls that an account's rules ask for, and notes them in Calls.wanted.
func (s *server) findWanted(ctx context.Context, account string) (l callLevel, _ error) {
	w := s.calls.wanted.Load()
	if rev := s.DB.RevOf(events.KindRule); w == nil || w.rev != rev {
		w = &wantedCalls{rev: rev}
		s.calls.wanted.Store(w)
	}
	rules, err := s.callRules(ctx, account)
	if err != nil {
		return l, err
	}
	for _, r := range rules {
		if r.calls.changes {
			l = callLevel{true, l.reads || r.calls.reads, l.data || r.calls.data}
		}
	}
	w.accounts.Store(account, l)
	return l, nil
}

// emitCalls puts the calls that match a rule of an account into the outbox.
func (s *server) emitCalls(ctx context.Context, account string, calls []audit.Event) error {
	rules, err := s.callRules(ctx, account)
	if err != nil {
		return err
	}
	var matched []outbox.Event
	meter := pattern.NewMeter(ctx)
	for _, call := range calls {
		e := outbox.Event{Account: account, Source: "aws." + strings.TrimSuffix(call.Source, ".amazonaws.com"),
			DetailType: apiCall, Time: call.Time, Detail: call.ForTenant(account, s.Site.Region)}
		if call.Type == "AwsConsoleSignIn" {
			e.DetailType = signIn
		}
		doc, _ := pattern.Decode(messaging.JSON(s.newEvent(call.ID, e, messaging.JSON(e.Detail))))
		if slices.ContainsFunc(rules, func(r *rule) bool {
			return r.calls.covers(call.Category, call.Name) && r.pattern.Match(doc, meter)
		}) {
			matched = append(matched, e)
		}
	}
	if meter.Err != nil || matched == nil {
		return meter.Err
	}
	return s.DB.Write(ctx, func(tx store.Tx) (err error) {
		for i := 0; err == nil && i < len(matched); i++ {
			err = outbox.Emit(ctx, tx, matched[i])
		}
		return err
	})
}

// takes reports whether a rule may get an event, if its pattern matches.
func (r *rule) takes(e *event, doc map[string]any) bool {
	if e.forwarded || !strings.HasPrefix(e.Source, "aws.") || e.DetailType != apiCall && e.DetailType != signIn {
		return true
	}
	detail, _ := doc["detail"].(map[string]any)
	category, _ := detail["eventCategory"].(string)
	name, _ := detail["eventName"].(string)
	return r.calls.covers(category, name)
}

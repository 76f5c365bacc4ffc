package delivery

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"eucad/api/service"
	pending "eucad/store/module/delivery"
	"eucad/store/module/outbox"
	"eucad/store/traffic"
)

const (
	batchEntries    = 256
	batchDeliveries = 1024    // a batch ends once its entries have made so many
	maxEntries      = 100_000 // of an account, in an outbox that cannot be emptied
	trimEvery       = 256     // batches
)

// noticeOutbox is the store's. Tenants' traffic causes the entries of the others, which therefore get no reserve.
const noticeOutbox = "outbox"

// A Router returns the deliveries for an entry's event, and a function to call once they are stored.
type Router func(context.Context, *outbox.Entry) (all []Delivery, stored func(), err error)

// RouteWith sets the Router.
func (q *Queue) RouteWith(r Router) { q.route = r }

// Drain returns a loop that moves the entries of an outbox to the queue. Its name is stored.
//
// The databases share no transaction. So a batch's deliveries commit with the IDs of its entries, and those entries
// are deleted before another batch is read. Unlike a position, this cursor skips nothing if either database is
// restored from a backup.
func (q *Queue) Drain(name string, source outbox.Source, wake <-chan struct{}) service.Loop {
	m := &mover{Queue: q, name: name, source: source, keep: maxEntries}
	return service.Loop{Name: name, Until: m.passAndRetry, Wake: wake}
}

type mover struct {
	*Queue
	name    string
	source  outbox.Source
	keep    int
	settled bool // the source has none of the cursor's entries

	waiting []string // accounts that have no space, until retry
	retry   time.Time
}

// passAndRetry is pass, and returns when the accounts without space get another try.
func (m *mover) passAndRetry(ctx context.Context) (time.Time, error) {
	if err := m.pass(ctx); err != nil || m.waiting == nil {
		return time.Time{}, err
	}
	return m.retry, nil
}

func (m *mover) waits(e outbox.Entry) bool { return slices.Contains(m.waiting, e.Account) }

// postpone leaves an account's entries in the outbox. The database has told the operator why.
func (m *mover) postpone(ctx context.Context, account string) error {
	if m.waiting == nil {
		m.retry = m.deps.DB.Now().Add(databaseDelay)
	}
	m.waiting = append(m.waiting, account)
	m.noteDelay(ctx, account, m.retry)
	return m.trim(ctx)
}

// pass empties the outbox. Accounts take turns, and the entries of one that has no space wait for a later pass.
func (m *mover) pass(ctx context.Context) error {
	if m.name == noticeOutbox {
		ctx = traffic.AsNotice(ctx)
	}
	if left := m.retry.Sub(m.deps.DB.Now()); left <= 0 || left > databaseDelay { // the clock may be set back
		m.waiting = nil
	}
	for n, after, moved := 1, "", false; ; n++ {
		entries, err := outbox.Next(ctx, m.source, after, batchEntries)
		switch {
		case err != nil || len(entries) == 0 && (after == "" || !moved):
			return err
		case len(entries) == 0:
			after, moved = "", false
		case !m.settled:
			err = m.settle(ctx)
		case m.waits(entries[0]):
			after = entries[0].Account
		default:
			after, err = m.move(ctx, slices.DeleteFunc(entries, m.waits))
			moved = true
			if short, ok := errors.AsType[*noSpace](err); ok && !slices.Contains(m.waiting, short.account) {
				err = m.postpone(ctx, short.account)
			}
		}
		if err != nil || n%trimEvery == 0 {
			if err = errors.Join(err, m.trim(ctx)); err != nil {
				return errors.Join(err, m.noteBacklog(ctx))
			}
		}
	}
}

// A noSpace is the error of a batch in which one account has used its share of the space.
type noSpace struct {
	error
	account string
}

func (m *mover) settle(ctx context.Context) (err error) {
	var moved []string
	if m.messages.Exists() {
		err = m.messages.Read(ctx, func(rx traffic.Rx) (err error) {
			moved, err = pending.Cursor(rx, m.name)
			return err
		})
	}
	if err == nil {
		err = m.source.DeleteFromOutbox(ctx, moved)
	}
	m.settled = err == nil
	return err
}

// move moves the first entries, and returns the account of the last.
func (m *mover) move(ctx context.Context, entries []outbox.Entry) (last string, err error) {
	var ids []string
	var all []Delivery
	var then []func()
	routing := m.deps.Budget.NewPass(m.name)
	defer routing.End()
	for _, e := range entries {
		switch msg := e.Message; {
		case msg != nil:
			all = append(all, FromMessage(*msg))
		case e.Event != nil:
			err := routing.Run(ctx, e.Account, func(ctx context.Context) error {
				routed, stored, err := m.route(ctx, &e)
				all, then = append(all, routed...), append(then, stored)
				return err
			})
			if err != nil {
				return "", err
			}
		default:
			slog.Error("unreadable outbox entry dropped", "account", e.Account)
		}
		if ids, last = append(ids, e.ID), e.Account; len(all) >= batchDeliveries {
			break
		}
	}
	m.settled = false
	if err := m.commit(ctx, ids, all); err != nil {
		return "", err
	}
	for _, f := range then {
		f()
	}
	err = m.source.DeleteFromOutbox(ctx, ids)
	m.settled = err == nil
	return last, err
}

// FromMessage returns the delivery of a message. One without a Target is work for its own service, which
// registers a Sender under its principal.
func FromMessage(m outbox.Message) Delivery {
	d := Delivery{Account: m.Account, Service: m.Service, SourceARN: m.SourceARN, RoleARN: m.RoleARN, Origin: m.Origin,
		Target: m.Target, Subject: m.Subject, Body: m.Body, Note: []byte(m.Note), TraceHeader: m.TraceHeader}
	if m.Target == "" { // it is no ARN, so that it gets the workers for slow targets
		d.Kind, d.Target = m.Service, m.Service+" "+m.SourceARN
	}
	if !m.Unordered {
		d.Order = m.SourceARN
	}
	return d
}

func (m *mover) commit(ctx context.Context, ids []string, all []Delivery) error {
	if len(all) == 0 {
		return nil
	}
	var dropped []Delivery
	err := m.messages.Write(ctx, func(tx traffic.Tx) error {
		for account, own := range byAccount(all) {
			// These have no caller who could retry, so a backlog of Publish and PutEvents must leave room for them.
			switch err := m.enqueue(tx, account, 2*maxPending, own); {
			case errors.Is(err, traffic.ErrShare), errors.Is(err, traffic.ErrReserve):
				return &noSpace{err, account}
			case errors.Is(err, ErrFull):
				dropped = append(dropped, own...)
			case err != nil:
				return err
			}
		}
		return pending.SetCursor(tx, m.name, ids)
	})
	if err != nil {
		return err
	}
	for _, d := range dropped {
		m.report(ctx, &d, Result{Err: ErrFull})
	}
	return nil
}

// trim keeps an outbox from filling its database.
func (m *mover) trim(ctx context.Context) error {
	excess, err := outbox.Excess(ctx, m.source, m.keep)
	if err != nil || len(excess) == 0 {
		return err
	}
	slog.Error("outbox full; dropping its oldest notifications", "outbox", m.name, "count", len(excess))
	for ids := range slices.Chunk(excess, batchEntries) {
		if err := m.source.DeleteFromOutbox(ctx, ids); err != nil {
			return err
		}
	}
	return nil
}

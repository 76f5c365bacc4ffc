package lambda

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"eucad/api/delivery"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/base/backoff"
	"eucad/store/base/budget"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/lambda"
	"eucad/store/traffic"
)

// An asynchronous call is a delivery of this kind, so it is stored before it is accepted, and outlives a takeover.
const eventKind = "lambda event"

// AWS's defaults and delays.
const (
	defaultRetries  = 2
	defaultEventAge = 6 * time.Hour
	retryDelay      = time.Minute // times the number of failures
	maxThrottleWait = 5 * time.Minute
)

// turnTime is how long an event waits for concurrency before it leaves its lane's worker to the account's other lanes.
const turnTime = 10 * time.Second

// An event is the Note of an asynchronous call.
type event struct {
	RequestID string
	Received  time.Time
	Failures  int64     `json:",omitempty"` // of the function itself
	NotBefore time.Time `json:",omitzero"`
}

// eventLanes spreads a function's events over several lanes, because a lane waits for its slowest call.
type eventLanes struct {
	mu   sync.Mutex
	next int
	busy map[string]int64 // running calls, by Target
}

const lanesPerFunction = 32

// choose returns a Target. It is no ARN, so that long calls do not take the workers of queues and topics.
func (l *eventLanes) choose(functionARN string) (target string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for range lanesPerFunction {
		l.next++
		if target = fmt.Sprintf("lambda:%d:%s", l.next%lanesPerFunction, functionARN); l.busy[target] == 0 {
			break
		}
	}
	return target
}

func (l *eventLanes) note(target string, by int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	adjust(l.busy, target, by)
}

func (s *server) newEvent(c call, e event) delivery.Delivery {
	note, _ := json.Marshal(e) // times of this era cannot fail
	return delivery.Delivery{Account: c.AccountID, Service: principal, SourceARN: c.invokedARN, Kind: eventKind,
		Target: s.lanes.choose(c.function.ARN), Body: string(c.payload), TraceHeader: c.trace, Note: note}
}

// enqueue stores deliveries, in place of the one that the caller is making, if it is making one.
func (s *server) enqueue(ctx context.Context, all ...delivery.Delivery) error {
	return s.Messages.Write(ctx, func(tx traffic.Tx) error {
		return cmp.Or(delivery.Complete(ctx, tx), s.Deliveries.Enqueue(tx, all...))
	})
}

// accept stores an asynchronous call.
func (s *server) accept(ctx context.Context, c call) error {
	if s.Pool == nil {
		return errSimulated
	}
	err := s.enqueue(ctx, s.newEvent(c, event{RequestID: c.requestID, Received: s.DB.Now()}))
	if errors.Is(err, delivery.ErrFull) {
		return s.throttle(c.snapshot, &cloud.Fault{Msg: "Rate Exceeded. The account has too many events that wait."})
	}
	if err == nil {
		s.record(c.snapshot, "AsyncEventsReceived", "Count", 1)
	}
	return err
}

// An attempt is an event with what the store says of its function now.
type attempt struct {
	call
	event
	config lambda.EventConfig
	age    time.Duration // without the cloud's outages and the account's suspensions
}

func (s *server) readAttempt(ctx context.Context, d *delivery.Delivery, e event) (*attempt, error) {
	a := &attempt{event: e, call: call{requestID: e.RequestID, trace: d.TraceHeader, payload: []byte(d.Body)}}
	r, err := s.parseName(ctx, d.SourceARN, "")
	if err != nil {
		return nil, err
	}
	return a, s.DB.Read(ctx, func(rx store.Rx) error {
		t, err := load(ctx, rx, r)
		if err != nil {
			return err
		}
		if a.snapshot, err = t.route(ctx, rx); err != nil {
			return err
		}
		if a.config, _, err = lambda.EventConfigs.Find(ctx, rx, r.qualifiedARN()); err != nil {
			return err
		}
		clock, err := deletion.ClockOf(ctx, rx, deletion.Scope{Account: d.Account})
		a.age, _ = clock.Waited(e.Received)
		return err
	})
}

// runEvent is the Sender of events. One that lacks concurrency waits for the end of a call, so that a backlog keeps its
// function busy.
func (s *server) runEvent(ctx context.Context, d *delivery.Delivery) error {
	turn, cancel := s.DB.Clock().WithTimeout(ctx, turnTime)
	defer cancel()
	for {
		err := s.tryEvent(ctx, d)
		full, ok := errors.AsType[inUse](err)
		if !ok {
			return err
		}
		budget.Idle(ctx)
		select {
		case <-full.freed:
		case <-turn.Done():
			return delivery.RetryAfter(time.Second, full.error)
		}
	}
}

// tryEvent makes one attempt. Only the function's own failures use up its retries.
func (s *server) tryEvent(ctx context.Context, d *delivery.Delivery) error {
	var e event
	if err := json.Unmarshal(d.Note, &e); err != nil {
		return delivery.Permanent(err)
	}
	if wait := e.NotBefore.Sub(s.DB.Now()); wait > 0 && wait <= defaultRetries*retryDelay {
		return delivery.RetryAfter(wait, errors.New("the retry is not due yet"))
	}
	a, err := s.readAttempt(ctx, d, e)
	if err != nil {
		return ifMissing(err, delivery.ErrObsolete)
	}
	maxAge := cmp.Or(time.Duration(query.Val(a.config.MaxAgeSeconds))*time.Second, defaultEventAge)
	switch reserved := a.function.Reserved; {
	case reserved != nil && *reserved == 0:
		return s.finish(ctx, a, "ZeroReservedConcurrency", nil)
	case a.age > maxAge && d.Attempts+int(e.Failures) > 0:
		return s.finish(ctx, a, "EventAgeExceeded", nil)
	}
	s.lanes.note(d.Target, 1)
	defer s.lanes.note(d.Target, -1)
	out, err := s.run(ctx, a.call)
	switch _, full := errors.AsType[inUse](err); {
	case full:
		return err
	case cloud.FaultCode(err) == recursiveInvocation:
		return s.finish(ctx, a, "RecursiveInvocationDetected", nil)
	case err != nil:
		// The jitter keeps events that arrived together from meeting again, when only one of them would run.
		return delivery.RetryAfter(time.Second+rand.N(backoff.After(d.Attempts, time.Second, maxThrottleWait)), err)
	}
	s.record(a.snapshot, "AsyncEventAge", "Milliseconds", milliseconds(s.DB.Now().Sub(e.Received)))
	if !out.Failed {
		return s.finish(ctx, a, succeeded, out)
	}
	if e.Failures >= *cmp.Or(a.config.Retries, new(int64(defaultRetries))) {
		return s.finish(ctx, a, "RetriesExhausted", out)
	}
	e.Failures++
	e.NotBefore = s.DB.Now().Add(time.Duration(e.Failures) * retryDelay)
	return unhurried(s.enqueue(ctx, s.newEvent(a.call, e)))
}

// unhurried keeps an event whose failure cannot be stored, and delays its next run as much as possible.
func unhurried(err error) error {
	if err == nil {
		return nil
	}
	return delivery.RetryAfter(maxThrottleWait, err)
}

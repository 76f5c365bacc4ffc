package lambda

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"eucad/api/delivery"
	"eucad/api/service"
	"eucad/store/base/clock"
	"eucad/store/module/lambda"
	"eucad/store/module/logs"
)

const (
	logDelay     = 200 * time.Millisecond // lets calls share a request to CloudWatch Logs
	logRetryTime = 5 * time.Minute        // for which lines are kept while that is throttled or unavailable
	logWait      = 5 * time.Second        // of a function for space in the buffer; then its lines are dropped
	maxLogBytes  = 8 << 20                // of an account, in the buffer
)

// A logBuffer holds functions' lines on their way to CloudWatch Logs, where each function's role writes them.
type logBuffer struct {
	service.Deps
	wake chan struct{}

	mu       sync.Mutex
	accounts map[string]*accountLogs
	last     int64 // the newest timestamp, because those of a stream must not fall
}

type accountLogs struct {
	versions map[logKey]*versionLogs
	bytes    int
	drained  chan struct{} // closed and replaced when bytes falls
	stuck    bool          // it has been full for logWait
}

type logKey struct{ arn, revision string }

type versionLogs struct {
	version *lambda.Version
	events  []logs.Event
}

func newLogBuffer(d service.Deps) *logBuffer {
	return &logBuffer{Deps: d, wake: make(chan struct{}, 1), accounts: map[string]*accountLogs{}}
}

// add slows a function that writes faster than its lines are stored.
func (b *logBuffer) add(v *lambda.Version, stream, text string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	a := b.awaitSpace(v.AccountID)
	if a == nil {
		return
	}
	key := logKey{v.ARN, v.Revision}
	if a.versions[key] == nil {
		a.versions[key] = &versionLogs{version: v}
	}
	now := b.DB.Now().UnixMilli()
	if now > b.last || now < b.last-time.Minute.Milliseconds() { // the clock may be set back
		b.last = now
	}
	e := logs.Event{Position: logs.Position{Time: b.last}, Stream: stream, Message: text}
	a.versions[key].events = append(a.versions[key].events, e)
	a.bytes += e.Size()
	select {
	case b.wake <- struct{}{}:
	default:
	}
}

// awaitSpace returns nil if the account's buffer stays full. It releases b.mu meanwhile.
func (b *logBuffer) awaitSpace(account string) *accountLogs {
	for {
		if b.accounts[account] == nil {
			b.accounts[account] = &accountLogs{versions: map[logKey]*versionLogs{}, drained: make(chan struct{})}
		}
		a := b.accounts[account]
		if a.bytes < maxLogBytes {
			return a
		}
		if a.stuck {
			return nil
		}
		drained, late, stuck := a.drained, b.DB.Clock().NewTimer(logWait), false
		b.mu.Unlock()
		select {
		case <-drained:
		case <-late.C():
			stuck = true
		}
		late.Stop()
		b.mu.Lock()
		a.stuck = stuck
	}
}

func (b *logBuffer) loop() service.Loop {
	return service.Loop{Name: "function logs", Until: b.flush, Wake: b.wake}
}

// flush also stores the last lines at a stop.
func (b *logBuffer) flush(ctx context.Context) (retry time.Time, _ error) {
	if len(b.pending()) == 0 {
		return retry, nil
	}
	clock.Sleep(ctx, b.DB.Clock(), logDelay)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), logWait)
	defer cancel()
	var accounts sync.WaitGroup
	for _, account := range b.pending() {
		accounts.Go(func() { b.flushAccount(ctx, account) })
	}
	accounts.Wait()
	if len(b.pending()) > 0 {
		retry = b.DB.Now().Add(time.Second)
	}
	return retry, nil
}

func (b *logBuffer) pending() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Collect(maps.Keys(b.accounts))
}

func (b *logBuffer) flushAccount(ctx context.Context, account string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	a := b.accounts[account]
	for key, l := range maps.Clone(a.versions) {
		events := l.events
		l.events = nil
		b.mu.Unlock()
		done := b.send(ctx, l.version, events)
		b.mu.Lock()
		l.events = append(events[done:], l.events...)
		if len(l.events) == 0 {
			delete(a.versions, key)
		}
		for _, e := range events[:done] {
			a.bytes -= e.Size()
		}
		if done > 0 {
			close(a.drained)
			a.drained, a.stuck = make(chan struct{}), false
		}
	}
	if len(a.versions) == 0 {
		delete(b.accounts, account)
	}
}

// send sorts events, and returns how many of them need no further attempt. As on AWS, a function whose role may not
// write logs has none.
func (b *logBuffer) send(ctx context.Context, v *lambda.Version, events []logs.Event) (done int) {
	oldest := time.UnixMilli(events[0].Time)
	slices.SortStableFunc(events, func(x, y logs.Event) int { return strings.Compare(x.Stream, y.Stream) })
	ctx, err := b.AsRole(ctx, sourceOf(v), v.Role, v.Origin)
	if err == nil {
		done, err = delivery.PutLogEvents(ctx, b.Client, v.LogGroup, events)
	}
	if err == nil || delivery.Temporary(err) && b.DB.Now().Sub(oldest) < logRetryTime {
		return done
	}
	level := slog.LevelDebug // the role may not write them, which is its owner's choice
	if delivery.Temporary(err) {
		level = slog.LevelWarn
	}
	slog.Log(context.Background(), level, "a function's log lines were dropped", "account", v.AccountID, "err", err)
	return len(events)
}

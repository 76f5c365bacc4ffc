package lambda

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"eucad/store/base/backoff"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

// As on AWS, a mapping starts with five calls at once, and adds up to 300 a minute.
const (
	firstScale = 5
	maxScale   = 1250
	scaleEvery = time.Minute / 300
)

const maxPollDelay = 30 * time.Second // after failures

// A poller serves one mapping. Only one goroutine receives, so an idle queue costs one request in 20 seconds.
type poller struct {
	*pollers
	mappingARN, account string

	running, scale int64         // the batches in progress, and how many there may be
	delay          time.Duration // after the last failure
	resume         time.Time
}

// poll hands batches to the function until receiving ends. Its calls then still finish.
func (p *poller) poll(ctx, receiving context.Context) {
	results := make(chan error)
	var last *eventSource
	for p.awaitTurn(receiving, last, results) {
		b, err := p.gather(receiving, last)
		last = cmp.Or(b.eventSource, last)
		switch {
		case len(b.messages) > 0:
			p.running++
			go func() {
				err := p.process(ctx, b)
				p.hold(p.account, -b.bytes)
				results <- err
			}()
		case err != nil && receiving.Err() == nil:
			p.settle(err)
		case p.running > 0:
			p.scale = min(p.scale, max(firstScale, p.running+1))
		default:
			p.scale, p.delay = firstScale, 0
			p.DB.Troubles().Clear(p.troubleName())
		}
	}
	for ; p.running > 0; p.running-- {
		<-results
	}
	p.DB.Troubles().Clear(p.troubleName())
}

// awaitTurn collects results until another batch may start, and reports whether ctx goes on. last may be nil.
func (p *poller) awaitTurn(ctx context.Context, last *eventSource, results <-chan error) bool {
	limit, timer := int64(1), p.DB.Clock().NewTimer(0)
	if last != nil {
		limit = max(1, last.concurrency())
	}
	defer timer.Stop()
	for ctx.Err() == nil {
		select {
		case err := <-results:
			p.running--
			p.settle(err)
			continue
		default:
		}
		timer.Stop()
		grows := false
		switch pause := -clock.Since(p.DB.Clock(), p.resume); {
		case p.delay > 0 && pause > 0:
			timer.Reset(pause)
		case p.running >= limit:
		case p.running > 0 && last != nil && p.Pool != nil && p.Pool.Backlogged(last.called.ARN, last.called.Revision):
			timer.Reset(scaleEvery) // a further batch would use up its visibility timeout in the wait for a guest
		case p.running >= p.scale:
			grows = true
			timer.Reset(max(scaleEvery, p.delay))
		case !p.hold(p.account, 0):
			timer.Reset(scaleEvery)
		default:
			return true
		}
		select {
		case err := <-results:
			p.running--
			p.settle(err)
			grows = grows && err == nil
		case <-timer.C():
		case <-ctx.Done():
		}
		if grows {
			p.scale = min(p.scale+1, limit)
		}
	}
	return false
}

// settle backs off after a failure. Those of calls that were made together count as one.
func (p *poller) settle(err error) {
	now := p.DB.Clock().Now()
	if err == nil {
		p.delay = 0
	} else if p.delay == 0 || !now.Before(p.resume) {
		p.delay, p.scale = backoff.Next(p.delay, time.Second, maxPollDelay), max(1, p.scale/2)
		p.resume = now.Add(p.delay)
	}
	if cloud.FaultCode(err) != "" || errors.Is(err, errBatchFailed) { // the operator cannot fix those
		slog.Debug("event source mapping backs off", "mapping", p.mappingARN, "err", err)
		err = nil
	}
	p.DB.Troubles().Note(p.troubleName(), err, "eucad retries it, and continues with the other mappings")
}

func (p *poller) troubleName() string { return "the polling for " + p.mappingARN }

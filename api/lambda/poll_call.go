package lambda

import (
	"context"
	"errors"

	"eucad/api/protocol"
	"eucad/store/base/arn"
	"eucad/store/base/budget"
)

var errBatchFailed = errors.New("the function has failed")

// process calls the function, and deletes the messages that it has handled. The others become visible again.
func (p *poller) process(ctx context.Context, b batch) error {
	ctx, work := p.Budget.Begin(ctx, p.account, budget.Background)
	defer work.End()
	fifo := arn.Parse(b.SourceARN).FIFO()
	messages, trace := p.continueChains(b, fifo)
	for len(messages) > 0 {
		src, err := p.readSource(ctx, b.eventSource)
		if err != nil {
			return err
		}
		payload, n := firstEvent(messages)
		out, err := p.run(ctx, call{snapshot: src.called, requestID: protocol.NewID(), trace: trace, payload: payload})
		if err != nil {
			return err
		}
		done, understood := messages[:n], true
		if src.ReportFailures {
			done, understood = withoutFailures(done, out.Payload)
		}
		if out.Failed || !understood {
			return errBatchFailed
		}
		if err := p.deleteMessages(ctx, src, done); err != nil || fifo && len(done) < n {
			return err
		}
		messages = messages[n:]
	}
	return nil
}

// continueChains returns the messages that continue no endless chain, and the trace header of the longest chain. The
// others stay in the queue, as on AWS, until its redrive policy or its retention takes them.
func (p *poller) continueChains(b batch, fifo bool) (allowed []message, trace string) {
	longest, blocked := -1, map[string]bool{}
	for _, m := range b.messages {
		if blocked[m.group] {
			continue
		}
		if m.trace != "" {
			if _, err := p.nextTrace(b.called, m.trace); err != nil {
				blocked[m.group] = fifo
				continue
			}
			if _, runs := p.extendTrace(b.called, m.trace); runs > longest {
				longest, trace = runs, m.trace
			}
		}
		allowed = append(allowed, m)
	}
	return allowed, trace
}

package worker

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"
)

// freezeAfter spares calls in quick succession the cost of freezing and thawing.
const freezeAfter = 25 * time.Millisecond

// A slot runs one call at a time.
type slot struct {
	sync.Mutex
	process *process
	idle    *time.Timer
	frozen  bool
}

func (s *slot) freeze() {
	if !s.TryLock() {
		return
	}
	defer s.Unlock()
	if s.process != nil {
		s.frozen = s.process.child.Freeze(true) == nil
	}
}

func (w *Worker) slot(n int) (*slot, *code) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.slots[n]
	if s == nil {
		s = new(slot)
		s.idle = time.AfterFunc(freezeAfter, s.freeze)
		w.slots[n] = s
	}
	return s, w.code
}

// A run is a call in progress.
type run struct {
	Call
	answer http.ResponseWriter
	result Result
}

func (w *Worker) serveCall(answer http.ResponseWriter, request *http.Request) (err error) {
	r := run{answer: answer}
	if r.Payload, err = readMessage(request.Body, &r.Call, nil); err != nil {
		return err
	}
	s, c := w.slot(r.Process.Slot)
	if c == nil {
		return errors.New("no function is loaded")
	}
	answer.Header()["Date"], answer.Header()["Content-Type"] = nil, nil
	s.Lock()
	logs, err := w.invoke(request.Context(), s, c, &r)
	s.Unlock()
	s.idle.Reset(freezeAfter)
	if err != nil {
		return err
	}
	answer.Write(appendMessage(logs, r.result, r.result.Payload))
	return nil
}

// invoke sets the run's result, and returns the log frames that it has not sent yet.
func (w *Worker) invoke(ctx context.Context, s *slot, c *code, r *run) (logs []byte, err error) {
	p := s.process
	if p != nil && (p.stream != r.Process.LogStream || p.hasExited() || s.frozen && p.child.Freeze(false) != nil) {
		w.discard(p)
		p = nil
	}
	s.process, s.frozen = nil, false
	warm, usable := p != nil, true
	if !warm {
		start := time.Now()
		p, err = w.newProcess(c, r.Process)
		if e, ok := errors.AsType[entrypointError](err); ok {
			r.fail("Runtime.InvalidEntrypoint", e.Error())
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		usable = r.await(ctx, p, maxInit) && !r.result.Failed
		r.result.Init = time.Since(start)
	}
	if usable {
		start := time.Now()
		p.calls <- &invocation{r.Call, start.Add(r.Timeout)}
		usable = r.await(ctx, p, r.Timeout)
		r.result.Duration = time.Since(start)
	}
	r.result.MaxMemoryMiB = p.child.MaxMemoryMiB()
	if usable {
		s.process = p
		return p.output.finish(), nil
	}
	w.discard(p)
	if warm && len(p.calls) > 0 && !r.result.TimedOut && ctx.Err() == nil { // it exited after its previous call
		r.result = Result{}
		return w.invoke(ctx, s, c, r)
	}
	return p.output.finish(), nil
}

// await sends the output of p until it reports an outcome or exits, and sets the result. It kills p after limit, or
// when ctx ends. It returns whether p can take another call.
func (r *run) await(ctx context.Context, p *process, limit time.Duration) (alive bool) {
	timeout := time.AfterFunc(limit, p.child.Kill) // also while the host does not read
	defer timeout.Stop()
	for {
		select {
		case <-p.output.due:
			r.answer.Write(p.output.take())
			http.NewResponseController(r.answer).Flush()
		case o := <-p.outcomes:
			if timeout.Stop() {
				r.result.Payload, r.result.Failed = o.payload, o.failed
				return true
			}
		case <-ctx.Done():
			r.fail("Runtime.ExitError", "The caller has disconnected")
			return false
		case <-p.exited:
			if len(p.outcomes) > 0 {
				continue
			}
			r.result.TimedOut = !timeout.Stop()
			r.explainExit(p.exit, limit)
			return false
		}
	}
}

func (r *run) explainExit(e Exit, limit time.Duration) {
	switch {
	case r.result.TimedOut:
		r.fail("Sandbox.Timedout", fmt.Sprintf("Task timed out after %.2f seconds", limit.Seconds()))
	case e.OutOfMemory:
		r.fail("Runtime.OutOfMemory", "Runtime exited with error: signal: killed")
	case e.Status.Signaled():
		r.fail("Runtime.ExitError", "Runtime exited with error: signal: "+e.Status.Signal().String())
	case e.Status.ExitStatus() != 0:
		r.fail("Runtime.ExitError", fmt.Sprint("Runtime exited with error: exit status ", e.Status.ExitStatus()))
	default:
		r.fail("Runtime.ExitError", "Runtime exited without providing a reason")
	}
}

func (r *run) fail(kind, message string) {
	r.result.Payload, r.result.Failed = failure(kind, "RequestId: "+r.RequestID+" Error: "+message).payload, true
	r.result.Crash = kind + ": " + message
}

package cloudformation

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"eucad/api/cloudformation/resource"
	lambda "eucad/api/lambda/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/cloud"
)

const (
	throttleTime = 5 * time.Minute // for which a throttled call is repeated
	retryPause   = 5 * time.Second

	maxLostCalls = 3 // whose guests have failed

	// cancelTime is how long a cancelled step still waits for its function, whose answer has the physical ID to delete.
	cancelTime = time.Minute

	maxLogTail = 1200 // bytes; the rest of maxReason is for the message

	// mayHaveRun ends Lambda's message for a call whose guest has failed. After any other Fault, nothing has run.
	mayHaveRun = "The call may have had effects."

	deliveryKey = "delivery"
	throttled   = "TooManyRequestsException"
)

// A delivery is the journal's record of a request to a function.
type delivery struct {
	Calls    int       // that may have reached the function
	Lost     int       `json:",omitzero"` // with their guests
	Retry    time.Time `json:",omitzero"` // no call begins earlier
	Returned bool      `json:",omitzero"` // without an error, though perhaps also without an answer
	Log      string    `json:",omitzero"` // of the call that has returned
}

// invokeProvider takes a request to a function one step further, and sets what has become of it. Its error counts
// only if there is no answer.
//
// AWS invokes asynchronously, and so waits for the whole timeout if a function crashes. This call is synchronous.
func (h *host) invokeProvider(ctx context.Context, s *resource.Step, kind string, d *delivery) (err error) {
	if saved := s.Journal[deliveryKey]; saved != nil {
		if err := json.Unmarshal(saved, d); err != nil {
			return err
		}
	}
	note := func() {
		s.Journal[deliveryKey], _ = json.Marshal(d) // plain data cannot fail
		h.row.Step.Wrote = d.Calls > 0              // an update that has not reached the function needs no rollback
	}
	defer note()
	found, _ := h.invocations.Load(s.Token)
	switch c, started := found.(*invocation); {
	case started && c.ended():
		h.invocations.Delete(s.Token)
		return h.takeResult(s, d, c)
	case started && h.cancelled:
		c.cancel()
		h.cancelled = s.Now.Sub(s.Since("cancelled")) >= cancelTime
		return nil
	case started, h.cancelled, d.Returned, s.Now.Before(d.Retry):
		return nil
	}
	if signals, err := h.Signals(ctx); err != nil || len(signals) > 0 { // it has answered before a restart
		return err
	}
	d.Calls++
	note()
	if err = s.Checkpoint(ctx); err == nil {
		err = h.startCall(ctx, s, kind)
	}
	if err != nil {
		d.Calls--
	}
	return err
}

func (h *host) startCall(ctx context.Context, s *resource.Step, kind string) error {
	function := s.New.String("ServiceToken")
	endpoint, err := h.endpointFor(ctx, function)
	if err != nil {
		return err
	}
	acting, err := h.actAs(h.invoker.life, h.stack, h.stack.Operation.Caller, new(string))
	if err != nil {
		return err
	}
	in := &lambda.InvokeInput{FunctionName: &function, LogType: new("Tail"),
		Payload: []byte(h.providerRequest(s, kind, endpoint))}
	c, err := h.invoker.start(acting, h.Client, in, service.Hooks{Redact: newRedactor(h.row.secrets()).text})
	if err == nil {
		h.invocations.Store(s.Token, c)
	}
	return err
}

// endpointFor returns where a function reaches CloudFormation. The CDK's handlers always use HTTPS on port 443, and so
// need AWS's host name. Where that is off, it would send the answer to Amazon.
func (s *server) endpointFor(ctx context.Context, function string) (string, error) {
	if on, err := s.invoker.hasAWSNames(ctx, function); !on {
		return s.Site.Endpoint, err
	}
	return "https://" + cloud.ServiceHosts("cloudformation", s.Site.Region)[0], nil
}

// endCall forgets the call of a step that has ended, so that a function that has not started yet never does.
func (r *run) endCall(stepToken string) {
	if c, ok := r.invocations.LoadAndDelete(stepToken); ok {
		c.(*invocation).cancel()
	}
}

// takeResult returns nil if the step is to go on waiting.
func (h *host) takeResult(s *resource.Step, d *delivery, c *invocation) error {
	f, refused := errors.AsType[*cloud.Fault](c.err)
	switch {
	case c.err == nil && c.out.FunctionError == nil:
		d.Returned, d.Log = true, h.logTail(c.out)
		return nil
	case c.err == nil:
		var failure resource.Values
		resource.Unmarshal(c.out.Payload, &failure) // a provided runtime may send anything
		return resource.Failf("The function failed without sending a response: %.500s%s",
			h.Redact(cmp.Or(failure.String("errorMessage"), string(c.out.Payload))), h.logTail(c.out))
	case refused && strings.HasSuffix(f.Msg, mayHaveRun):
		if d.Lost++; d.Lost == maxLostCalls {
			return f
		}
		s.Report("Repeating the request. %s", f.Msg)
		return nil
	}
	d.Calls, d.Retry = d.Calls-1, s.Now.Add(retryPause)
	switch {
	case errors.Is(c.err, context.Canceled):
		return nil
	case resource.NotFound(c.err): // which a deletion would take for its success
		return resource.Failf("%s", resource.Describe(c.err))
	case !refused || f.Code != throttled:
		return c.err
	case s.Now.Sub(s.Since("throttled")) >= throttleTime:
		return resource.Failf("The function was throttled for %.0f minutes. It needs free concurrency, and a guest for it "+
			"needs capacity on a host. %s", throttleTime.Minutes(), f.Msg)
	}
	s.Report("Waiting for the function, which is throttled: %s", f.Msg)
	return nil
}

// logTail returns the end of a call's log, as the end of a status reason. Other accounts' functions send none.
func (h *host) logTail(out *lambda.InvokeOutput) string {
	log, _ := base64.StdEncoding.DecodeString(query.Val(out.LogResult)) // Lambda has encoded it
	text := strings.TrimSpace(h.Redact(string(log)))                    // before a cut can split a secret
	if text == "" {
		return ""
	}
	return "\nThe function's log ends with:\n" + strings.ToValidUTF8(text[max(0, len(text)-maxLogTail):], "")
}

package lambda

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"math/rand/v2"
	"net/http"

	"eucad/api/authz"
	"eucad/api/lambda/wire"
	"eucad/api/messaging"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/lambda"
)

// AWS's limits, in bytes.
const (
	maxPayload       = 6 << 20
	maxEventPayload  = 1 << 20
	maxClientContext = 3583 // in base 64
)

const invalidContent = "InvalidRequestContentException"

// unhandled is the FunctionError of every call that fails.
const unhandled = "Unhandled"

// A snapshot is the version that one call runs. Updates do not change it, and its code stays for at least an hour.
type snapshot struct {
	lambda.Version
	function   lambda.Function
	invokedARN string // qualified as the caller has done
	unreserved int64  // the account's concurrency for functions without a reservation
}

// resolve returns what a call runs, if the caller may make it. It reads the function and the version, an alias if one
// is named, and the resource's policy if the caller's own do not suffice.
func (s *server) resolve(
	ctx context.Context, rx store.Rx, name, qualifier string, keys ...authz.Keys,
) (*snapshot, error) {
	r, err := s.parseName(ctx, name, qualifier)
	if err != nil {
		return nil, err
	}
	t, err := open(ctx, rx, "InvokeFunction", r, keys...)
	if err != nil {
		return nil, ifMissing(err, noFunction(r.qualifiedARN()))
	}
	return t.route(ctx, rx)
}

// route chooses among the versions of a weighted alias.
func (t *target) route(ctx context.Context, rx store.Rx) (*snapshot, error) {
	v := t.version
	if a := t.alias; a != nil && rand.Float64() < a.Weight {
		other, ok, err := lambda.Versions.Find(ctx, rx, a.VersionARN(a.Other))
		if !ok {
			return nil, cmp.Or(err, noFunction(a.VersionARN(a.Other)))
		}
		v = other
	}
	limit, reserved, err := lambda.Quota(ctx, rx, t.account, lambda.QuotaConcurrency)
	return &snapshot{Version: v, function: t.function, invokedARN: t.arn(), unreserved: limit - reserved}, err
}

func checkInvocation(in *wire.InvokeInput) error {
	kind, limit := cmp.Or(query.Val(in.InvocationType), "RequestResponse"), maxPayload
	if kind == "Event" {
		limit = maxEventPayload
	}
	switch {
	case len(in.Payload) > limit:
		return cloud.Faultf(entityTooLarge, "%d byte payload is too large for the %s invocation type (limit %d bytes)",
			len(in.Payload), kind, limit)
	case len(in.Payload) > 0 && !json.Valid(in.Payload):
		return cloud.Faultf(invalidContent, "Could not parse request body into json: Could not parse payload into json")
	case in.ClientContext == nil:
		return nil
	}
	text, err := base64.StdEncoding.DecodeString(*in.ClientContext)
	if err != nil || len(*in.ClientContext) > maxClientContext || !json.Valid(text) {
		return cloud.Faultf(invalidContent, "Client context must be a valid Base64-encoded JSON object of at most %d "+
			"bytes.", maxClientContext)
	}
	return nil
}

func (s *server) invoke(ctx context.Context, in *wire.InvokeInput) (*wire.InvokeOutput, error) {
	var called *snapshot
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		called, err = s.resolve(ctx, rx, *in.FunctionName, query.Val(in.Qualifier))
		return err
	})
	if err == nil {
		err = checkInvocation(in)
	}
	switch {
	case err != nil:
		return nil, err
	case query.Val(in.InvocationType) == "DryRun":
		return &wire.InvokeOutput{StatusCode: new(int64(http.StatusNoContent))}, nil
	}
	c := call{snapshot: called, requestID: query.FromContext(ctx).ID, payload: in.Payload,
		trace: messaging.TraceHeader(service.TraceHeader(ctx))}
	if len(c.payload) == 0 {
		c.payload = []byte("{}")
	}
	if query.Val(in.InvocationType) == "Event" {
		return &wire.InvokeOutput{StatusCode: new(int64(http.StatusAccepted))}, s.accept(ctx, c)
	}
	text, _ := base64.StdEncoding.DecodeString(query.Val(in.ClientContext)) // checkInvocation has tried that
	c.clientContext = string(text)
	result, err := s.run(ctx, c)
	if err != nil {
		return nil, err
	}
	out := &wire.InvokeOutput{StatusCode: new(int64(http.StatusOK)), ExecutedVersion: new(called.Qualifier()),
		Payload: result.Payload}
	if result.Failed {
		out.FunctionError = new(unhandled)
	}
	if query.Val(in.LogType) == "Tail" && called.AccountID == service.Account(ctx) { // as on AWS, only for its owner
		out.LogResult = new(base64.StdEncoding.EncodeToString(result.tail))
	}
	return out, nil
}

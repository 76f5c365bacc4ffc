package proxy

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"eucad/net/balancer"
	"eucad/store/base/httpevent"
)

// The copies of a request's body and of a function's result that exist at once, with their encodings.
const eventCopies, resultCopies = 5, 4

var (
	errLargeBody  = &refusal{413, "The request's body exceeds 1 MiB, which is the limit for a Lambda function."}
	errWebSocket  = &refusal{400, "A Lambda function cannot serve a WebSocket."}
	errNoFunction = &refusal{502, "The Lambda function failed, could not be called, or returned an invalid response."}
)

// forwardToFunction is for a request whose header has been rewritten.
func (x *exchange) forwardToFunction() error {
	if x.websocket {
		return errors.Join(errWebSocket, balancer.WebSocketRequested)
	}
	var charged int64
	defer func() { x.session.share.give(charged) }()
	charge := func(n int) error {
		if !x.session.share.take(int64(n)) {
			return errOverloaded
		}
		charged += int64(n)
		return nil
	}
	event, err := x.readEvent(charge)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(x.session.proxy.stopped)
	defer cancel()
	if err := x.watchdog.onAbort(cancel); err != nil {
		return err
	}
	x.forwarded = x.now()
	result := x.session.proxy.invoke(ctx, balancer.Call{Target: x.target.id, Trace: x.trace, Event: event})
	if err := cmp.Or(x.watchdog.onAbort(nil), charge(resultCopies*len(result.Payload))); err != nil {
		return err
	}
	r, err := responseOf(result, x.group.MultiValue)
	if err != nil {
		return errors.Join(errNoFunction, err)
	}
	x.response = r
	if x.bodiless() {
		x.response.body = textBody{strings.NewReader("")}
	}
	return x.relayResponse()
}

// readEvent reads the whole request. It charges the body as that arrives, so that announcing one costs nothing.
func (x *exchange) readEvent(charge func(bytes int) error) ([]byte, error) {
	tooLarge := errors.Join(errLargeBody, balancer.RequestTooLarge)
	if x.length > balancer.MaxFunctionBody {
		return nil, tooLarge
	}
	body := x.content
	if x.body != nil {
		x.client.startBody(x)
		u := &upload{x: x}
		x.watchdog.onAbort(func() { u.Close() })
		err := x.session.share.pump(u, 0, func(p []byte, _ bool) error {
			if body = append(body, p...); len(body) > balancer.MaxFunctionBody {
				return tooLarge
			}
			return charge(eventCopies * len(p))
		})
		if err != nil {
			return nil, err
		}
	}
	if x.length != unknownLength || x.chunked {
		x.header = append(x.header, lengthField.with(strconv.Itoa(len(body))))
	}
	event := x.event(x.group.TargetGroup, body)
	if len(event) > balancer.MaxEvent { // JSON takes six bytes for a control character
		return nil, tooLarge
	}
	return event, nil
}

// event returns AWS's JSON for a request. As there, the path and the query stay encoded.
func (r *request) event(g *balancer.TargetGroup, body []byte) []byte {
	headers, query := map[string][]string{}, map[string][]string{}
	for _, f := range r.header {
		name := strings.ToLower(f.name)
		headers[name] = append(headers[name], f.value)
	}
	for pair := range strings.SplitSeq(r.query, "&") {
		if name, value, _ := strings.Cut(pair, "="); pair != "" {
			query[name] = append(query[name], value)
		}
	}
	event := map[string]any{"httpMethod": r.method, "path": r.rawPath,
		"requestContext": map[string]any{"elb": map[string]string{"targetGroupArn": g.ID}}}
	event["body"], event["isBase64Encoded"] =
		httpevent.EncodeBody(body, r.header.get("Content-Type"), r.header.get("Content-Encoding"))
	if g.MultiValue {
		event["multiValueHeaders"], event["multiValueQueryStringParameters"] = headers, query
	} else {
		event["headers"], event["queryStringParameters"] = lastValues(headers), lastValues(query)
	}
	return httpevent.Marshal(event)
}

func lastValues(all map[string][]string) map[string]string {
	last := make(map[string]string, len(all))
	for name, values := range all {
		last[name] = values[len(values)-1]
	}
	return last
}

// responseOf returns the response that a function has described, or a balancer.Failure.
func responseOf(result balancer.Result, multiValue bool) (response, error) {
	if result.Failure != "" {
		return response{}, result.Failure
	}
	var described httpevent.Response
	if httpevent.Parse(result.Payload, &described) != nil {
		return response{}, balancer.InvalidResponse
	}
	described.Cookies = nil
	status, fields, body, err := described.Decode(multiValue)
	if err != nil || hasControl(string(described.StatusDescription)) {
		return response{}, balancer.InvalidResponse
	}
	reason := strings.TrimPrefix(string(described.StatusDescription), strconv.Itoa(status))
	r := response{status: status, reason: cmp.Or(trimSpace(reason), http.StatusText(status)), length: int64(len(body)),
		body: textBody{strings.NewReader(string(body))}, prompt: true}
	if fields["Content-Type"] == nil {
		fields.Set("Content-Type", "application/octet-stream")
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		for _, value := range fields[name] {
			r.header = append(r.header, newField(name, trimSpace(value)))
		}
	}
	return r, nil
}

// CheckFunction calls a target of g with the event of a health check. It returns the status, or a balancer.Failure.
func CheckFunction(ctx context.Context, invoke balancer.Invoker, g *balancer.TargetGroup, target string) (int, error) {
	check := request{method: http.MethodGet, header: header{newField("User-Agent", "ELB-HealthChecker/2.0")}}
	check.rawPath, check.query, _ = strings.Cut(g.Check.Path, "?")
	r, err := responseOf(invoke(ctx, balancer.Call{Target: target, Event: check.event(g, nil)}), g.MultiValue)
	return r.status, err
}

// functionFailure returns why the exchange's function gave no response, or "".
func (x *exchange) functionFailure() balancer.Failure {
	f, _ := errors.AsType[balancer.Failure](x.failure)
	return f
}

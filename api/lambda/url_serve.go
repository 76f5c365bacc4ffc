package lambda

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/api/messaging"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/sigv4"
	"eucad/net/guard"
	"eucad/store"
	"eucad/store/base/budget"
	"eucad/store/base/httpevent"
	"eucad/store/cloud"
	"eucad/store/module/lambda"
)

// A urlRequest is one request for a URL.
type urlRequest struct {
	*HTTP
	query.Request // it has an Account once its signature is verified

	r       *http.Request
	at      address
	arrived time.Time
	trace   string

	url      lambda.URL
	target   *target
	called   *snapshot        // nil if there is no such URL
	response *budget.Response // likewise
	read     bool             // its body, to the end
}

var (
	errLargeRequest = &cloud.Fault{Code: entityTooLarge,
		Msg: "Request must be smaller than " + strconv.Itoa(maxPayload) + " bytes for the InvokeFunction operation"}
	errBadBody = &cloud.Fault{Code: invalidContent, Msg: "The request ended before its body was complete."}
	errUnread  = &cloud.Fault{Code: cloud.Unavailable,
		Msg: "The function has run, but its clients have too many responses to read."}
	errFunction = &cloud.Fault{Msg: "Internal Server Error"}
)

// urlStatuses are those of the Faults whose messages anybody may read. All others are errFunction.
var urlStatuses = map[string]int{
	invalidContent:         http.StatusBadRequest,
	recursiveInvocation:    http.StatusBadRequest,
	cloud.AccessDeniedJSON: http.StatusForbidden,
	badSignature:           http.StatusForbidden,
	entityTooLarge:         http.StatusRequestEntityTooLarge,
	tooManyRequests:        http.StatusTooManyRequests,
	serviceException:       http.StatusInternalServerError,
	cloud.Unavailable:      http.StatusServiceUnavailable,
}

func (h *HTTP) serveURL(w http.ResponseWriter, r *http.Request, at address) {
	start := time.Now()
	source, _, _ := net.SplitHostPort(r.RemoteAddr)
	// The request's context also ends when a client only shuts down its sending side.
	x := &urlRequest{HTTP: h, r: r.WithContext(context.WithoutCancel(r.Context())), at: at, arrived: h.s.DB.Now(),
		Request: query.Request{ID: protocol.NewID(), Service: "lambda", Action: "InvokeFunctionUrl", Known: true,
			DataPlane: true, Rate: httpRate, RemoteAddr: cmp.Or(source, r.RemoteAddr)}}
	defer func() { x.response.End() }()
	answer, err := x.answer()
	if err != nil {
		answer = x.refusal(h.fault(err))
	}
	if x.called != nil {
		x.count(answer.status, time.Since(start))
	}
	if x.Account != "" { // the audit trail gets the denials of those who have signed
		h.s.Client.Done(r, &x.Request, time.Since(start))
	}
	x.send(x.response.Send(w), answer)
}

func (x *urlRequest) answer() (urlResponse, error) {
	ctx, err := x.s.Client.Identify(x.r, &x.Request) // as anybody
	if err == nil {
		err = x.s.DB.Read(ctx, func(rx store.Rx) error { return x.find(ctx, rx) })
	}
	if err != nil {
		return urlResponse{}, ifMissing(err, errForbidden)
	}
	owner := x.url.AccountID
	x.trace = cmp.Or(messaging.TraceHeader(x.r.Header.Get("X-Amzn-Trace-Id")), x.newTrace())
	if isPreflight(x.url.CORS, x.r) { // browsers do not sign it
		guard.Welcome(ctx)
		return jsonResponse(http.StatusOK, nil), nil
	}
	ctx, work := x.begin(ctx, owner)
	defer work.End()
	x.r, x.response = x.r.WithContext(ctx), x.s.Budget.NewResponse(ctx, httpBudget(owner))
	event, err := x.readEvent(ctx)
	if err != nil {
		return urlResponse{}, err
	}
	result, err := x.run(ctx, call{snapshot: x.called, requestID: x.ID, trace: x.trace, payload: event})
	if err != nil {
		return urlResponse{}, err
	}
	x.trace = result.trace
	return x.readResult(ctx, result)
}

func (x *urlRequest) newTrace() string {
	trace, _ := x.s.extendTrace(x.called, "")
	root, _, _ := strings.Cut(trace, ";")
	return root
}

// find reads the URL and its function, unless their account is suspended or held.
func (x *urlRequest) find(ctx context.Context, rx store.Rx) error {
	u, ok, err := lambda.FindURL(ctx, rx, x.at.id)
	if !ok {
		return cmp.Or(err, error(errForbidden))
	}
	if err := cmp.Or(service.CheckOwner(ctx, rx, u.AccountID), service.CheckNotHeld(ctx, rx, u.AccountID)); err != nil {
		return err
	}
	r, err := x.s.parseName(ctx, u.Target(), "")
	if err != nil {
		return err
	}
	t, err := load(ctx, rx, r)
	if err != nil {
		return err
	}
	x.url, x.target = u, t
	x.called, err = t.route(ctx, rx)
	return err
}

// readEvent authorizes the request. It reads the body only of one that is allowed, or that names an access key.
func (x *urlRequest) readEvent(ctx context.Context) (event []byte, err error) {
	signed := x.url.AuthType != "NONE"
	if signed {
		err = x.checkHead()
	} else {
		err = x.authorize(ctx)
	}
	if err != nil {
		return nil, err
	}
	body, err := readBody(ctx, x.r)
	x.read = err == nil
	if x.read && signed {
		err = x.checkSignature(body)
	}
	if err == nil {
		err = budget.Admit(ctx, len(body))
	}
	if err != nil {
		return nil, err
	}
	if event = x.event(body); len(event) > maxPayload {
		return nil, errLargeRequest
	}
	return event, budget.Hold(ctx, int64(len(event)-len(body)))
}

// authorize asks for both permissions that AWS requires.
func (x *urlRequest) authorize(ctx context.Context) error {
	keys := slices.Concat(condition("FunctionUrlAuthType", x.url.AuthType), condition("InvokedViaFunctionUrl", "true"))
	err := x.s.DB.Read(ctx, func(rx store.Rx) error {
		return cmp.Or(x.target.resource().authorize(ctx, rx, "InvokeFunctionUrl", keys),
			x.target.resource().authorize(ctx, rx, "InvokeFunction", keys))
	})
	if f, ok := errors.AsType[*cloud.Fault](err); ok {
		x.Refusal = query.Refusal(f)
	}
	if err == nil {
		guard.Welcome(ctx)
		err = x.admit(ctx, x.url.AccountID)
	}
	return err
}

// checkHead accepts only version 4 signatures for Lambda, unlike the API.
func (x *urlRequest) checkHead() error {
	scope := "AWS4-HMAC-SHA256 Credential=" + x.r.URL.Query().Get("X-Amz-Credential")
	if !protocol.Matches(`AWS4-HMAC-SHA256 +Credential=([^/,]*/){3}lambda/aws4_request.*`,
		cmp.Or(x.r.Header.Get("Authorization"), scope)) {
		return errForbidden
	}
	_, err := x.s.Client.Look(x.r)
	return signatureFault(err)
}

func (x *urlRequest) checkSignature(body []byte) error {
	who, err := x.s.Client.Verify(x.r, body)
	if err != nil {
		return signatureFault(err)
	}
	x.Account, x.AccessKeyID, x.Principal = who.AccountID, who.AccessKeyID, who.Principal
	ctx, err := x.s.Client.Identify(x.r, &x.Request)
	if cloud.FaultCode(err) != "" { // its principal has been deleted
		return errForbidden
	}
	if err == nil {
		err = x.s.Client.Admit(ctx, &x.Request)
	}
	if err != nil {
		return err
	}
	return x.authorize(query.WithRequest(ctx, &x.Request, false))
}

// badSignature is the code of a refusal that tells the signer what is wrong.
const badSignature = "InvalidSignatureException"

func signatureFault(err error) error {
	if e, ok := errors.AsType[*sigv4.Error](err); ok {
		return &cloud.Fault{Code: badSignature, Msg: e.Detail}
	}
	return err
}

// readBody counts a body as it arrives, so that announcing a large one keeps nobody else out.
func readBody(ctx context.Context, r *http.Request) ([]byte, error) {
	if r.ContentLength > maxPayload {
		return nil, errLargeRequest
	}
	var body []byte
	for r.ContentLength != 0 {
		if len(body) == cap(body) {
			more := min(max(len(body), 4<<10), maxPayload+1-len(body))
			if err := budget.Hold(ctx, int64(more)); err != nil {
				return nil, err
			}
			body = append(make([]byte, 0, len(body)+more), body...)
		}
		n, err := r.Body.Read(body[len(body):cap(body)])
		switch body = body[:len(body)+n]; {
		case len(body) > maxPayload:
			return nil, errLargeRequest
		case err == io.EOF:
			return body, nil
		case err != nil:
			return nil, errBadBody
		}
	}
	return nil, nil
}

// readResult counts the response against the budget until the client has read it.
func (x *urlRequest) readResult(ctx context.Context, result *outcome) (urlResponse, error) {
	size := len(result.Payload)
	if result.Failed || size > maxPayload {
		return urlResponse{}, errFunction
	}
	if !x.response.Hold(budget.Key{Action: x.Action}, int64(size), budget.Overdraft) || budget.Admit(ctx, size) != nil {
		return urlResponse{}, errUnread // no throttling error, which would say that nothing has been done
	}
	answer, err := parseResponse(result.Payload)
	if err != nil {
		return urlResponse{}, errFunction
	}
	return answer, nil
}

func (x *urlRequest) refusal(f *cloud.Fault) urlResponse {
	x.Code = f.Code
	answer := jsonResponse(http.StatusBadGateway, []byte(errFunction.Msg))
	if status, ok := urlStatuses[f.Code]; ok {
		answer = jsonResponse(status, httpevent.Marshal(map[string]string{"Message": f.Msg}))
	}
	if f.Code != "" {
		answer.header.Set("X-Amzn-Errortype", f.Code)
	}
	return answer
}

func (x *urlRequest) count(status int, took time.Duration) {
	inClass := func(class int) float64 {
		if status/100 == class {
			return 1
		}
		return 0
	}
	x.s.record(x.called, "UrlRequestCount", "Count", 1)
	x.s.record(x.called, "Url4xxCount", "Count", inClass(4))
	x.s.record(x.called, "Url5xxCount", "Count", inClass(5))
	x.s.record(x.called, "UrlRequestLatency", "Milliseconds", milliseconds(took))
}

func (x *urlRequest) send(w http.ResponseWriter, answer urlResponse) {
	h := w.Header()
	x.isolate(answer.header, x.at)
	maps.Copy(h, answer.header)
	addCORS(h, x.url.CORS, x.r)
	h.Set("X-Amzn-Requestid", x.ID)
	if x.trace != "" {
		h.Set("X-Amzn-Trace-Id", x.trace)
	}
	if x.r.ContentLength != 0 && !x.read {
		h.Set("Connection", "close") // or the server would read the body, for the next request
	}
	if answer.status != http.StatusNoContent {
		h.Set("Content-Length", strconv.Itoa(len(answer.body)))
	}
	w.WriteHeader(answer.status)
	w.Write(answer.body) // it fails if the client has gone, or the status allows no body
}

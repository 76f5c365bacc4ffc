package proxy

import (
	"cmp"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"eucad/net/balancer"
)

// A client is where an exchange sends its response: an HTTP/1 connection or an HTTP/2 stream.
type client interface {
	watched

	// startBody precedes reading the request's body, and stopBody interrupts it.
	startBody(x *exchange)
	stopBody()

	// write sends a part of x.response at once, and returns the size of what it sent. The head precedes the first part.
	write(x *exchange, p []byte, first, last bool) (int, error)
}

type response struct {
	status int
	reason string
	header header
	length int64 // also if the body is omitted, as for HEAD
	body   body
	prompt bool // the body has begun to arrive, so the head can wait for it
}

// An exchange is one request and its response.
type exchange struct {
	request
	record
	response response
	session  *session
	listener *listener
	client   client
	watchdog *watchdog
	start    time.Time

	action       *action
	group        *group
	affinity     affinity
	trace        string
	targetStatus int
	failure      error // why the load balancer has answered by itself
	counted      bool
	closing      bool        // the client's connection takes no further request
	awaiting     atomic.Bool // a read of the request's body is in progress
	consumed     atomic.Bool // that body has ended

	// A usual HTTP/1 exchange needs no other memory for these.
	requestFields, responseFields [usualFields]field
	responseBody                  http1Body
	sendErr                       error // of sendIfUnspoiled
}

func (s *session) newExchange(l *listener, c client) *exchange {
	return &exchange{session: s, listener: l, client: c, watchdog: new(watchdog), start: time.Now()}
}

// now is cheaper than time.Now, because it reads only the monotonic clock.
func (x *exchange) now() time.Time { return x.start.Add(time.Since(x.start)) }

// run answers the request, or refuses it with the error from reading it. It reports whether the response is complete.
func (x *exchange) run(err error) bool {
	x.watchdog.start(x.client, x.now(), x.listener.config.IdleTimeout)
	defer func() {
		x.closing = x.watchdog.stop() != nil || x.closing
		x.count()
		x.log()
	}()
	cost := exchangeCost + 2*x.received.Load() + fieldCost*int64(len(x.header))
	if x.session.share.take(cost) {
		defer x.session.share.give(cost)
	} else {
		err = errOverloaded
	}
	if v, ok := errors.AsType[*violation](err); ok {
		x.violation = v
	} else if err == nil && x.violation != nil && x.listener.config.HTTP.DesyncMitigation == "strictest" {
		err = x.violation
	}
	x.closing = x.closing || err != nil || x.ambiguous()
	if err == nil {
		err = x.route()
	}
	for err == errStale {
		l := x.session.listener()
		if err = errNoTarget; l != nil && l != x.listener {
			x.listener, x.group, x.affinity = l, nil, unbound
			err = x.route()
		}
	}
	if err != nil && x.responded.IsZero() {
		x.failure = err
		err = x.refuse(err)
	}
	return err == nil
}

func (x *exchange) route() error {
	c := x.listener.config
	if x.authority == "" {
		x.authority, x.host = c.DNSName, c.DNSName
	}
	if c.Kind == balancer.Application {
		x.trace = x.traceID()
		if x.method == "TRACE" {
			return errTrace
		}
		if list, _ := x.header.values(forwardedForField); strings.Count(list, ",") >= maxForwarded {
			return errManyForwarded
		}
	}
	x.action = cmp.Or(x.listener.rules.match(&x.request, x.session.remote.Addr()), x.listener.fallback)
	if r := x.action.Redirect; r != nil {
		return x.answer(r.Status, newField("Location", x.location(r)), "")
	}
	if f := x.action.Fixed; f != nil {
		contentType := cmp.Or(f.ContentType, "application/octet-stream")
		if strings.HasPrefix(contentType, "text/") {
			contentType += "; charset=utf-8"
		}
		return x.answer(f.Status, newField("Content-Type", contentType), f.Body)
	}
	return x.forward()
}

func (x *exchange) forward() error {
	if x.group = x.chooseGroup(); x.group == nil {
		return errNoTarget
	}
	g := x.group
	stream, http2 := x.client.(*http2Client)
	if g.http2() && !http2 || !g.http2() && x.grpc() || g.Version == "GRPC" && x.method != "POST" {
		return errWrongProtocol
	}
	cost := connectionCost(g.Protocol)
	if g.http2() {
		cost = http2Cost
	}
	if http2 && x.body != nil {
		cost += http2Cost
	}
	if !x.session.share.take(cost) {
		return errOverloaded
	}
	defer x.session.share.give(cost)
	t := x.chooseTarget()
	if t == nil {
		return errNoTarget
	}
	if !t.acquire() {
		return errStale
	}
	x.target = t
	defer x.target.outstanding.Add(-1)
	x.watchdog.setTarget(x.target)
	x.rewriteHeader()
	if g.IsLambda() {
		return x.forwardToFunction()
	}
	if g.http2() {
		return x.forwardHTTP2(stream)
	}
	return x.forwardHTTP1()
}

// An upload is the request's body on its way to the target.
type upload struct {
	x      *exchange
	closed atomic.Bool
}

func (u *upload) Read(p []byte) (int, error) {
	x := u.x
	x.awaiting.Store(true)
	n, err := x.body.Read(p)
	x.received.Add(int64(n))
	x.watchdog.moved.Store(true)
	if err == nil || err == io.EOF {
		x.awaiting.Store(false)
		x.consumed.Store(err == io.EOF)
	} else if !u.closed.Load() {
		x.watchdog.abort(errBadBody)
	}
	return n, err
}

// Close interrupts Read.
func (u *upload) Close() error {
	if !u.closed.Swap(true) && !u.x.consumed.Load() {
		u.x.client.stopBody()
	}
	return nil
}

// relayResponse sends the target's response to the client.
func (x *exchange) relayResponse() error {
	r := &x.response
	x.answered, x.targetStatus = x.now(), r.status
	r.header = r.header.endToEnd()
	x.setCookies()
	return x.respond()
}

type textBody struct{ *strings.Reader }

func (textBody) trailer() header { return nil }

// answer sends a response of the load balancer's own.
func (x *exchange) answer(status int, f field, text string) error {
	x.response = response{status: status, reason: http.StatusText(status), length: int64(len(text)), prompt: true}
	r := &x.response
	if r.header = (header{f}); !x.listener.NoServerHeader {
		r.header = append(r.header, newField("Server", "awselb/2.0"))
	}
	if x.bodiless() {
		text = ""
	}
	r.body = textBody{strings.NewReader(text)}
	return x.respond()
}

// bodiless reports whether the response has no body, whatever its header says.
func (x *exchange) bodiless() bool {
	status := x.response.status
	return x.method == "HEAD" || status < 200 || status == http.StatusNoContent || status == http.StatusNotModified
}

func (x *exchange) respond() error {
	r, l := &x.response, x.listener
	for _, set := range l.headers {
		r.header = append(slices.DeleteFunc(r.header, func(f field) bool { return equalFold(f.name, set.name) }), set)
	}
	if r.header.get("Date") == "" {
		r.header = append(r.header, field{name: "Date", value: time.Now().UTC().Format(http.TimeFormat)})
	}
	if r.status < 200 || r.status == http.StatusNoContent {
		r.length = unknownLength
	}
	maxAge := l.config.HTTP.ClientKeepAlive
	if x.session.proxy.draining.Err() != nil || maxAge > 0 && x.start.Sub(x.session.start) >= maxAge {
		x.closing = true
	}
	if !r.prompt {
		if err := x.write(nil, false); err != nil {
			return err
		}
	}
	return x.session.share.pump(r.body, r.length, x.write)
}

func (x *exchange) write(p []byte, last bool) error {
	first := x.responded.IsZero()
	if first {
		x.responded = x.now()
	}
	x.watchdog.moved.Store(true)
	n, err := x.client.write(x, p, first, last)
	x.sent += int64(n)
	x.sentBody += int64(min(n, len(p)))
	return err
}

// refuse tells the client why its request failed.
func (x *exchange) refuse(err error) error {
	if cause := x.watchdog.onAbort(nil); cause != nil {
		err = cause
		x.closing = x.closing || x.proto != "HTTP/2.0"
	}
	r, ok := errors.AsType[*refusal](err)
	switch network, _ := errors.AsType[net.Error](err); {
	case ok:
	case err == errClientGone:
		x.response.status = statusClientClosed
		return err
	case err == errIdle && x.awaiting.Load():
		r = errSlowClient
	case err == errIdle || network != nil && network.Timeout():
		r = errSlowTarget
	default:
		r = errBadTarget
	}
	page := r.page()
	if r == errOverloaded && x.proto == "HTTP/2.0" {
		page = "" // flow control could hold up a body, outside the budget
	}
	return x.answer(r.status, newField("Content-Type", "text/html"), page)
}

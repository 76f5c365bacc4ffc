package lead

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"
	"sync"
	"time"

	"eucad/net/guard"
	"eucad/net/stale"
	"eucad/roles/peer"
)

// maxBuffered is the largest body that is sent together with its header. Larger ones cost another round trip.
const maxBuffered = 64 << 10

var notForwarded = map[string]bool{
	originHeader: true, connectionHeader: true, stale.DeadlineHeader: true, "Connection": true,
}

// An outgoing call is a request that a standby forwards.
//
// net/http's client and proxy are of no use here. They change headers and paths that signatures cover, change the
// case of S3's metadata, and repeat a GET after a lost connection although it may have launched an instance.
type outgoing struct {
	origin
	w    http.ResponseWriter
	r    *http.Request
	head int    // length of the header in wire
	wire []byte // the header, and the body unless it is streamed
}

// newOutgoing returns nil if the body cannot be read, and has then answered.
func (m *member) newOutgoing(s service, w http.ResponseWriter, r *http.Request) *outgoing {
	out := &outgoing{origin: originOf(s, r), w: w, r: r}
	out.streamed = r.ContentLength < 0 || r.ContentLength > maxBuffered || r.ContentLength > 0 && expectsContinue(r)
	if s == adminService && m.listeners != nil {
		out.caBundle = m.listeners.CABundle
	}
	b := bytes.NewBuffer(make([]byte, 0, 1024))
	b.WriteString(r.Method + " " + r.RequestURI + " HTTP/1.1\r\nHost: " + r.Host + "\r\n" +
		originHeader + ": " + out.origin.String() + "\r\n")
	r.Header.WriteSubset(b, notForwarded)
	for _, value := range r.Header["Connection"] {
		b.WriteString(connectionHeader + ": " + value + "\r\n")
	}
	if r.ContentLength < 0 {
		b.WriteString("Transfer-Encoding: chunked\r\n")
	}
	b.WriteString("\r\n")
	if out.head = b.Len(); !out.streamed {
		if _, err := io.CopyN(b, r.Body, r.ContentLength); err != nil {
			w.Header().Set("Connection", "close")
			http.Error(w, "The request ended before its body was complete.", http.StatusBadRequest)
			return nil
		}
	}
	out.wire = b.Bytes()
	return out
}

func expectsContinue(r *http.Request) bool { return r.Header.Get("Expect") != "" }

// restore returns r with the body that newOutgoing has read, for a standby that has become the leader. out may be nil.
func (out *outgoing) restore(r *http.Request) *http.Request {
	if out == nil || out.head == len(out.wire) {
		return r
	}
	r = r.WithContext(r.Context())
	r.Body = io.NopCloser(bytes.NewReader(out.wire[out.head:]))
	return r
}

// forward sends a call to the leader, and relays the response. It returns false, and has written nothing, only if
// the leader has certainly not started the call.
func (r *remote) forward(out *outgoing) bool {
	for attempt := 0; ; attempt++ {
		l, err := r.take()
		if err != nil {
			return false
		}
		if refusal := r.attempt(out, l, stale.Window(attempt)); refusal != refusedLate {
			return refusal == ""
		}
	}
}

// attempt sends a call that must start within window, and releases the link. It answers the client unless the leader
// refuses the call.
func (r *remote) attempt(out *outgoing, l *link, window time.Duration) (refusal string) {
	ctx, x := out.r.Context(), exchange{outgoing: out, link: l}
	reuse := false
	defer func() { r.release(l, reuse) }()
	sent := stale.Now() // before the check, so that the leader notices if this process hangs after it
	if stale.Confirm(ctx) != nil {
		reuse = true
		out.fail(stale.Message)
		return ""
	}
	defer x.upload.Wait()

	stop := stale.AfterGone(ctx, l.abort)
	res, err := x.send(r.clock.Convert(sent.Add(window)))
	if !stop() {
		out.fail(interrupted)
		return ""
	}
	if err != nil {
		slog.Debug("a forwarded call failed", "leader", r.Holder, "err", err)
		l.abort()
		r.closeIdle() // they are probably broken too
		out.fail(interrupted)
		return ""
	}
	r.clock.Observe(stale.ParseTime(res.Header.Get(stale.ClockHeader)), sent)
	if refusal = res.Header.Get(refusedHeader); refusal != "" {
		reuse = !res.Close
		return refusal
	}
	keep := func() bool { return true }
	if out.service != apiService { // a client of the API may have shut down only its sending side
		keep = context.AfterFunc(ctx, func() { l.Close() })
	}
	defer keep()
	x.relay(res)
	x.upload.Wait()
	// The admin API answers while it reads, so it may close a link without announcing that.
	complete := !out.streamed || x.uploaded && out.service != adminService
	reuse = keep() && complete && !res.Close && res.StatusCode != http.StatusSwitchingProtocols
	return ""
}

// fail answers the client with a retryable error.
func (out *outgoing) fail(message string) {
	if out.streamed {
		out.w.Header().Set("Connection", "close")
	}
	refuse(out.service, out.w, out.r, message)
}

// An exchange is one attempt at a call.
type exchange struct {
	*outgoing
	link *link

	header http.Header // of the response, with its names as the leader spelled them

	upload   sync.WaitGroup
	uploaded bool
}

// send writes the request, and reads the header of the final response.
func (x *exchange) send(deadline stale.Time) (*http.Response, error) {
	end, field := x.head-len("\r\n"), stale.DeadlineHeader+": "+deadline.String()+"\r\n"
	if _, err := x.link.Write(slices.Concat(x.wire[:end], []byte(field), x.wire[end:])); err != nil {
		return nil, err
	}
	for started := false; ; {
		head, err := peekHeader(x.link.in)
		if err != nil {
			return nil, err
		}
		x.header = splitHeader(string(head))
		res, err := http.ReadResponse(x.link.in, x.r)
		if err != nil || res.StatusCode != http.StatusContinue {
			return res, err
		}
		if x.streamed && !started {
			started = true
			http.NewResponseController(x.w).EnableFullDuplex()
			x.upload.Go(x.sendBody)
		} else if x.r.ContentLength == 0 && expectsContinue(x.r) { // net/http sends it only when a body is read
			x.w.WriteHeader(http.StatusContinue)
		}
	}
}

// sendBody streams the request's body. If the client fails it closes the link, so that the leader sees that too.
func (x *exchange) sendBody() {
	var to io.Writer = x.link
	if x.r.ContentLength < 0 {
		to = httputil.NewChunkedWriter(to)
	}
	readErr, err := pump(to, confirmedBody{x.r}, nil)
	if readErr != nil {
		x.link.abort()
		return
	}
	if err == nil && x.r.ContentLength < 0 {
		_, err = io.WriteString(x.link, "0\r\n\r\n")
	}
	x.uploaded = err == nil
}

// relay passes the response on to the client.
func (x *exchange) relay(res *http.Response) {
	guard.Apply(x.r.Context(), res.Header.Get(verdictHeader))
	delete(x.header, verdictHeader)
	delete(x.header, stale.ClockHeader)
	delete(x.header, "Transfer-Encoding")
	h, rc := x.w.Header(), http.NewResponseController(x.w)
	h["Content-Type"] = nil // or the server would guess one
	for name, values := range x.header {
		h[name] = values
	}
	x.w.WriteHeader(res.StatusCode)
	if res.StatusCode == http.StatusSwitchingProtocols {
		if conn, buffered, err := rc.Hijack(); err == nil {
			peer.Splice(context.Background(), bufferedConn{conn, buffered.Reader}, bufferedConn{x.link, x.link.in})
		}
		return
	}
	var flush func()
	if res.ContentLength < 0 { // it may be a stream of progress reports
		flush = func() {
			if x.link.in.Buffered() == 0 {
				rc.Flush()
			}
		}
	}
	if err := errors.Join(pump(x.w, res.Body, flush)); err != nil {
		x.link.Close()
		panic(http.ErrAbortHandler) // the client must not take a truncated body for a whole one
	}
	if x.streamed && res.Close { // the leader reads no more of the body
		x.link.Close()
		rc.Flush()
	}
}

var buffers = sync.Pool{New: func() any { return new([64 << 10]byte) }}

// pump copies until EOF. It calls flush, if that is not nil, after each write.
func pump(to io.Writer, from io.Reader, flush func()) (readErr, writeErr error) {
	buffer := buffers.Get().(*[64 << 10]byte)
	defer buffers.Put(buffer)
	for {
		n, err := from.Read(buffer[:])
		if n > 0 {
			if _, err := to.Write(buffer[:n]); err != nil {
				return nil, err
			}
			if flush != nil && err == nil {
				flush()
			}
		}
		if err == io.EOF {
			return nil, nil
		}
		if err != nil {
			return err, nil
		}
	}
}

// peekHeader returns the next response's header, and leaves it in the reader.
func peekHeader(in *bufio.Reader) ([]byte, error) {
	for need := 1; ; need = in.Buffered() + 1 {
		if _, err := in.Peek(need); err != nil {
			return nil, err
		}
		b, _ := in.Peek(in.Buffered())
		if head, _, ok := bytes.Cut(b, []byte("\r\n\r\n")); ok {
			return head, nil
		}
	}
}

// splitHeader returns the fields of a header that net/http has written, with their names unchanged.
func splitHeader(head string) http.Header {
	h := http.Header{}
	_, fields, _ := strings.Cut(head, "\r\n")
	for line := range strings.SplitSeq(fields, "\r\n") {
		if name, value, ok := strings.Cut(line, ": "); ok {
			h[name] = append(h[name], value)
		}
	}
	return h
}

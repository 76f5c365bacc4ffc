package peer

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"eucad/net/stale"
	"eucad/store/sql/rowjson"
)

const (
	// callTime bounds a call whose context has no deadline.
	callTime = 30 * time.Second

	dialTime  = 5 * time.Second  // on a network of the site's own
	shakeTime = 10 * time.Second // TLS, with a host that is busy

	bulkBuffer = 128 << 10 // what a read or write of bulk bytes takes at once

	maxRefusal = 64 << 10 // of a refusal's body
)

// ClientOptions are what a Client works with.
type ClientOptions struct {
	Address     string   // host:port
	Peer        Identity // who must answer there; see Identity.Matches
	Credentials *Credentials
	Version     string // of eucad

	// Epoch is the plan epoch of a front end, which its requests state; 0 on other hosts.
	Epoch uint64

	// Find returns more addresses where a peer may be, such as gossip knows, for
	// when it is not at Address; nil knows none.
	Find func(Identity) []string

	// Moved is told where the peer is when it first answers there.
	Moved func(id Identity, address string)

	// Dial makes connections; nil is the network's.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// A Client calls one host. It keeps connections, so it should be kept too. All
// methods may run at once.
type Client struct {
	peer   Identity
	at     *whereabouts
	prefix string // of paths: where a relay passes them on
	calls  *transport
	bulk   *transport

	failover *Failover // when not nil, only prefix counts; see route
	chosen   chosen
}

// NewClient returns a Client. It connects when it is used.
func NewClient(o ClientOptions) *Client {
	c := newClient(o, o.Credentials.clientTLS(o.Peer))
	generation := generationOf(o.Credentials.Certificate()) // a renewal keeps it
	c.calls.generation, c.bulk.generation = generation, generation
	return c
}

func newClient(o ClientOptions, config *tls.Config) *Client {
	dial := o.Dial
	if dial == nil {
		// Keep-alives, so that bulk bytes from a host that vanished end.
		d := &net.Dialer{Timeout: dialTime, KeepAliveConfig: net.KeepAliveConfig{
			Enable: true, Idle: pingAfter, Interval: pingAfter, Count: 3,
		}}
		dial = d.DialContext
	}
	// Two transports: HTTP/2 carries any number of calls and watches on one
	// connection; a stream of bytes is almost twice as fast on HTTP/1.1.
	over := func(two bool) *transport {
		p := new(http.Protocols)
		p.SetHTTP1(!two)
		p.SetHTTP2(two)
		return &transport{version: o.Version, epoch: o.Epoch, next: &http.Transport{
			DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
				c, err := dial(ctx, network, addr)
				if err != nil {
					return nil, err
				}
				return &batchConn{Conn: c}, nil
			},
			TLSClientConfig:     config.Clone(),
			TLSHandshakeTimeout: shakeTime,
			Protocols:           p,
			HTTP2:               &http.HTTP2Config{SendPingTimeout: pingAfter, PingTimeout: pingTime},
			IdleConnTimeout:     idleTime,
			DisableCompression:  true, // the network is faster than gzip
			ReadBufferSize:      bulkBuffer,
			WriteBufferSize:     bulkBuffer,
		}}
	}
	at := &whereabouts{peer: o.Peer, told: o.Address, addr: o.Address, find: o.Find, moved: o.Moved}
	return &Client{peer: o.Peer, at: at, calls: over(true), bulk: over(false)}
}

// Under returns a Client for the paths below prefix, with the same
// connections: "/node/n1" of a head is node n1.
func (c *Client) Under(prefix string) *Client {
	u := *c
	u.prefix += prefix
	return &u
}

// Address returns where the peer is called now.
func (c *Client) Address() string { return c.route().at.now() }

// Peer returns who is called.
func (c *Client) Peer() Identity { return c.route().peer }

// Close closes connections that nobody uses.
func (c *Client) Close() {
	c = c.route()
	c.calls.next.CloseIdleConnections()
	c.bulk.next.CloseIdleConnections()
}

// Call sends in as JSON and replaces what out points to with the answer; nil is nothing. A
// refusal by the peer is an *Error. It takes at most 30 s, or what ctx says.
func (c *Client) Call(ctx context.Context, method, path string, in, out any) error {
	c = c.route()
	if _, has := ctx.Deadline(); !has {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, callTime)
		defer cancel()
	}
	ctx, stop := until(ctx, c.chosen.left) // a frozen host would hold the caller long after another has been found
	defer stop()
	var body []byte
	if in != nil {
		var err error
		if body, err = json.Marshal(in); err != nil {
			return c.explain(method, path, err)
		}
	}
	res, err := c.send(ctx, method, path, body)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	answer := bodyBuffers.Get().(*bytes.Buffer)
	defer recycle(answer)
	if err = readAll(answer, res, maxBody); err == nil && out != nil {
		err = rowjson.Unmarshal(answer.Bytes(), out)
	}
	if err != nil {
		return c.explain(method, path, err)
	}
	return nil
}

// Do sends req, whose URL is a path, over HTTP/1.1: for bytes that are not
// JSON, in either direction. The caller closes the answer's body; ctx of req
// bounds all of it. A refusal by the peer is an *Error.
func (c *Client) Do(req *http.Request) (*http.Response, error) {
	c = c.route()
	return c.do(c.bulk, req)
}

// Renew asks the peer, a front end or a head, for a new certificate.
func (c *Client) Renew(ctx context.Context, in RenewRequest) (out Issued, err error) {
	direct := *c.route()
	direct.prefix = "" // a head relays other paths only for a node whose certificate is valid
	return out, direct.Call(ctx, http.MethodPost, renewPath, in, &out)
}

func (c *Client) do(t *transport, req *http.Request) (*http.Response, error) {
	method, path := req.Method, req.URL.Path
	addr := c.at.now()
	req.URL.Scheme, req.URL.Host = "https", addr
	req.URL.Path = c.prefix + path
	if req.URL.RawPath != "" {
		req.URL.RawPath = c.prefix + req.URL.RawPath
	}
	res, err := t.RoundTrip(req)
	if err != nil {
		c.at.failed(addr, err)
		c.chosen.failed(err)
		return nil, fmt.Errorf("%s %s%s at %s: %w", method, c.prefix, path, addr, err)
	}
	c.at.answered(addr)
	if res.StatusCode >= 200 && res.StatusCode < 300 || res.StatusCode == http.StatusSwitchingProtocols {
		return res, nil
	}
	defer res.Body.Close()
	var b bytes.Buffer
	if err := readAll(&b, res, maxRefusal); err != nil {
		return nil, c.explain(method, path, err)
	}
	refusal := readError(res.StatusCode, b.Bytes())
	if refusal.Code == Unreachable {
		c.chosen.failed(refusal)
	}
	return nil, refusal
}

func (c *Client) explain(method, path string, err error) error {
	return fmt.Errorf("%s %s%s at %s: %w", method, c.prefix, path, c.at.now(), err)
}

func readAll(to *bytes.Buffer, res *http.Response, most int64) error {
	n, err := to.ReadFrom(io.LimitReader(res.Body, most+1))
	if err == nil && n > most {
		err = fmt.Errorf("the response is larger than %d bytes", most)
	}
	return err
}

// bodyBuffers hold answers while they are decoded. Every minute, each node answers with the metrics of all its guests.
var bodyBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

func recycle(b *bytes.Buffer) {
	const maxKept = 256 << 10
	if b.Cap() <= maxKept {
		clear(b.Bytes()) // some answers have keys
		b.Reset()
		bodyBuffers.Put(b)
	}
}

// A transport states our version and looks at the peer's.
type transport struct {
	version string
	epoch   uint64
	next    *http.Transport
	clock   stale.RemoteClock

	generation uint64
}

func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	req.Header.Set(versionHeader, t.version)
	setGeneration(req.Header, t.generation)
	if t.epoch != 0 {
		req.Header.Set(epochHeader, strconv.FormatUint(t.epoch, 10))
	}
	if deadline := req.Header.Get(stale.DeadlineHeader); deadline != "" {
		req.Header.Set(stale.DeadlineHeader, t.clock.Convert(stale.ParseTime(deadline)).String())
	}
	sent := stale.Now()
	res, err := t.next.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	t.clock.Observe(stale.ParseTime(res.Header.Get(stale.ClockHeader)), sent)
	res.Header.Del(stale.ClockHeader) // a relay states its own
	if err := checkVersion(t.version, res.Header.Get(versionHeader)); err != nil {
		res.Body.Close()
		return nil, err
	}
	return res, nil
}

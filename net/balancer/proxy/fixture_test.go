package proxy

import (
	"bufio"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"eucad/net/balancer"
	"eucad/scripts/tier"
)

const (
	testTimeout = 30 * time.Second
	plainGet    = "GET / HTTP/1.1\r\nHost: a.test\r\n\r\n"
	emptyOK     = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func expect[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s = %#v, want %#v", what, got, want)
	}
}

func expectMatch(t testing.TB, got, pattern string) {
	t.Helper()
	if !regexp.MustCompile(pattern).MatchString(got) {
		t.Errorf("got  %q\nwant %q", got, pattern)
	}
}

func listen(t testing.TB) *net.TCPListener {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { l.Close() })
	return l.(*net.TCPListener)
}

// newCertificate makes an ECDSA key if key is nil.
func newCertificate(name string, key crypto.Signer, valid time.Duration) balancer.Certificate {
	if key == nil {
		key = must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	}
	c := &x509.Certificate{DNSNames: []string{name}, NotBefore: time.Unix(0, 0), NotAfter: time.Now().Add(valid)}
	c.Subject.CommonName = name
	encode := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	return balancer.Certificate{
		Chain: encode("CERTIFICATE", must(x509.CreateCertificate(rand.Reader, c, c, key.Public(), key))),
		Key:   encode("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(key))),
	}
}

func forwardTo(id string) balancer.Action {
	return balancer.Action{Forward: &balancer.Forward{Groups: []balancer.WeightedGroup{{ID: id, Weight: 1}}}}
}

func fixed(text string) balancer.Action {
	return balancer.Action{Fixed: &balancer.FixedResponse{Status: 200, ContentType: "text/plain", Body: text}}
}

// groupOf numbers its targets from "0".
func groupOf(id string, targets ...netip.AddrPort) balancer.TargetGroup {
	g := balancer.TargetGroup{ID: id, Protocol: balancer.HTTP}
	for i, addr := range targets {
		g.Targets = append(g.Targets, balancer.Target{ID: strconv.Itoa(i), Addr: addr})
	}
	return g
}

func newNode(l net.Listener, protocol balancer.Protocol, targets ...netip.AddrPort) balancer.Node {
	policy, _ := balancer.FindSecurityPolicy(balancer.Application, "ELBSecurityPolicy-TLS13-1-2-2021-06")
	kind := balancer.Application
	if protocol == balancer.TCP || protocol == balancer.TLS {
		kind = balancer.Network
	}
	return balancer.Node{Config: balancer.Config{
		Kind: kind, Name: "lb", DNSName: "lb.test", CookieKey: make([]byte, 32),
		HTTP:         balancer.HTTPOptions{HTTP2: true},
		Certificates: map[string]balancer.Certificate{"cert": newCertificate("a.test", nil, time.Hour)},
		Groups:       []balancer.TargetGroup{groupOf("g", targets...)},
		Listeners: []balancer.Listener{{
			ID: "l", Protocol: protocol, Port: addrPort(l.Addr()).Port(), Default: forwardTo("g"),
			Certificates: []string{"cert"}, Security: policy,
		}},
	}}
}

// A fixture is a proxy with one listener. Tests change its Node, and call apply.
type fixture struct {
	balancer.Node
	t          *testing.T
	proxy      *Proxy
	socket     *net.TCPListener
	addr, port string
	client     *http.Client // uses HTTP/2 with HTTPS
	lines      chan string
	function   atomic.Pointer[balancer.Invoker]
}

func start(t *testing.T, protocol balancer.Protocol, targets ...netip.AddrPort) *fixture {
	f := &fixture{t: t, socket: listen(t), lines: make(chan string, 100)}
	f.Node, f.addr = newNode(f.socket, protocol, targets...), f.socket.Addr().String()
	_, f.port, _ = strings.Cut(f.addr, ":")
	f.AccessLogs = time.Minute
	f.client = &http.Client{Timeout: testTimeout, Transport: &http.Transport{
		TLSClientConfig: clientTLS(), ForceAttemptHTTP2: true, DisableCompression: true,
	}}
	f.serve(f.socket)
	return f
}

// serve starts a new proxy. At the end of the test it must have returned its whole budget.
func (f *fixture) serve(l net.Listener) {
	p := New(Options{Log: func(line []byte) {
		select {
		case f.lines <- string(line):
		default:
		}
	}, Invoke: func(ctx context.Context, c balancer.Call) balancer.Result { return (*f.function.Load())(ctx, c) }})
	f.proxy = p
	f.apply()
	go p.Serve(l)
	f.t.Cleanup(func() {
		p.Shutdown(f.t.Context())
		tier.WaitUntil(f.t, "the budget is returned", func() bool {
			return p.budget.work.used.Load() == 0 && p.budget.bulk.used.Load() == 0 && p.budget.idle.used.Load() == 0
		})
	})
}

func (f *fixture) apply() {
	f.t.Helper()
	if err := f.tryApply(); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) tryApply() error {
	var clone balancer.Node
	must(0, json.Unmarshal(must(json.Marshal(f.Node)), &clone))
	return f.proxy.Apply(clone)
}

// setHealth takes the states of the targets of group g.
func (f *fixture) setHealth(states ...balancer.State) {
	results := map[string]balancer.TargetHealth{}
	for i, state := range states {
		results[strconv.Itoa(i)] = balancer.TargetHealth{State: state}
	}
	f.proxy.SetHealth(balancer.Health{"g": results})
}

func (f *fixture) logged() string { return receive(f.t, f.lines) }

func receive[T any](t *testing.T, from <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-from:
	case <-time.After(testTimeout):
		t.Fatal("nothing arrived")
	}
	return v
}

func (f *fixture) url(path string) string {
	return strings.ToLower(string(f.Listeners[0].Protocol)) + "://" + f.addr + path
}

// open takes names and values of header fields.
func (f *fixture) open(method, path string, body io.Reader, fields ...string) *http.Response {
	f.t.Helper()
	req := must(http.NewRequest(method, f.url(path), body))
	for ; len(fields) > 0; fields = fields[2:] {
		req.Header.Add(fields[0], fields[1])
	}
	resp, err := f.client.Do(req)
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { resp.Body.Close() })
	return resp
}

func (f *fixture) get(path string, fields ...string) reply {
	f.t.Helper()
	return readReply(f.t, f.open("GET", path, nil, fields...))
}

// spread counts the responses to n requests by their text.
func (f *fixture) spread(n int, fields ...string) map[string]int {
	counts := map[string]int{}
	for range n {
		counts[f.get("/", fields...).text]++
	}
	return counts
}

type reply struct {
	*http.Response
	text string
}

func readReply(t *testing.T, r *http.Response) reply {
	t.Helper()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return reply{r, string(text)}
}

func clientTLS(alpn ...string) *tls.Config {
	return &tls.Config{InsecureSkipVerify: true, ServerName: "a.test", NextProtos: alpn}
}

// A wire is a client that sends exact bytes, and never retries.
type wire struct {
	net.Conn
	t  *testing.T
	in *bufio.Reader
}

func (f *fixture) dial(alpn ...string) *wire { return f.dialFrom("127.0.0.1", alpn...) }

func (f *fixture) dialFrom(source string, alpn ...string) *wire {
	f.t.Helper()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(source)}}
	c, err := dialer.Dial("tcp", f.addr)
	if err != nil {
		f.t.Fatal(err)
	}
	if encrypted(f.Listeners[0].Protocol) {
		c = tls.Client(c, clientTLS(alpn...))
	}
	f.t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(testTimeout))
	return &wire{c, f.t, bufio.NewReader(c)}
}

func (w *wire) send(text string) *wire {
	io.WriteString(w, text)
	return w
}

func (w *wire) closeWrite() *wire {
	w.Conn.(interface{ CloseWrite() error }).CloseWrite()
	return w
}

func (w *wire) reply() reply {
	w.t.Helper()
	r, err := http.ReadResponse(w.in, nil)
	if err != nil {
		w.t.Fatal(err)
	}
	return readReply(w.t, r)
}

// rest reads until a clean end.
func (w *wire) rest() string {
	w.t.Helper()
	text, err := io.ReadAll(w.in)
	expect(w.t, "error at the end", err, nil)
	return string(text)
}

func (w *wire) expectReset() {
	w.t.Helper()
	if _, err := io.Copy(io.Discard, w.in); err == nil || !strings.Contains(err.Error(), "reset") {
		w.t.Errorf("the connection ended with %v, want a reset", err)
	}
}

func (w *wire) expectEcho() {
	w.t.Helper()
	line, _ := w.send("ping\n").in.ReadString('\n')
	expect(w.t, "echo", line, "ping\n")
}

func tcpTarget(t testing.TB, serve func(c net.Conn, in *bufio.Reader)) netip.AddrPort {
	l := listen(t)
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go func() {
				defer c.Close()
				serve(c, bufio.NewReader(c))
			}()
		}
	}()
	return addrPort(l.Addr())
}

// nextHead returns "" at the end of the connection.
func nextHead(in *bufio.Reader) string {
	head, _ := readHead(in, 1<<20, nil)
	return head
}

// headTarget responds with the exact head of each request.
func headTarget(t testing.TB) netip.AddrPort {
	return tcpTarget(t, func(c net.Conn, in *bufio.Reader) {
		for head := nextHead(in); head != ""; head = nextHead(in) {
			io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: "+strconv.Itoa(len(head))+"\r\n\r\n"+head)
		}
	})
}

// httpTarget serves HTTP/1 and HTTP/2.
func httpTarget(t testing.TB, protocol balancer.Protocol, h http.HandlerFunc) netip.AddrPort {
	s := httptest.NewUnstartedServer(h)
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	if s.EnableHTTP2 = true; protocol == balancer.HTTPS {
		s.StartTLS()
	} else {
		s.Config.Protocols = new(http.Protocols)
		s.Config.Protocols.SetHTTP1(true)
		s.Config.Protocols.SetUnencryptedHTTP2(true)
		s.Start()
	}
	t.Cleanup(func() { s.Config.Close() })
	return addrPort(s.Listener.Addr())
}

// namedTargets respond with their names. For /login they set a cookie, and /hold never ends.
func namedTargets(t testing.TB, names ...string) (addrs []netip.AddrPort) {
	for _, name := range names {
		addrs = append(addrs, httpTarget(t, balancer.HTTP, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/login" {
				w.Header().Set("Set-Cookie", "session=1; Max-Age=77")
			}
			if io.WriteString(w, name); r.URL.Path == "/hold" {
				w.(http.Flusher).Flush()
				<-r.Context().Done()
			}
		}))
	}
	return addrs
}

// echo returns each part of the body at once, and then the trailer Sum.
func echo(w http.ResponseWriter, r *http.Request) {
	control := http.NewResponseController(w)
	control.EnableFullDuplex()
	buf := make([]byte, 32<<10)
	for n, err := 0, error(nil); err == nil; w.Write(buf[:n]) {
		control.Flush()
		n, err = r.Body.Read(buf)
	}
	w.Header().Set(http.TrailerPrefix+"Sum", r.Trailer.Get("Sum"))
}

// eachPath runs a test with each combination of protocols on both sides.
func eachPath(t *testing.T, h http.HandlerFunc, test func(t *testing.T, f *fixture)) {
	t.Parallel()
	for _, path := range []string{
		"HTTP HTTP1 HTTP HTTP1", "HTTPS HTTP1 HTTPS HTTP1", "HTTPS HTTP2 HTTP HTTP1",
		"HTTPS HTTP2 HTTP HTTP2", "HTTPS HTTP2 HTTPS HTTP2",
	} {
		t.Run(path, func(t *testing.T) {
			t.Parallel()
			parts := strings.Fields(path)
			f := start(t, balancer.Protocol(parts[0]), httpTarget(t, balancer.Protocol(parts[2]), h))
			f.HTTP.HTTP2 = parts[1] == "HTTP2"
			f.Groups[0].Protocol, f.Groups[0].Version = balancer.Protocol(parts[2]), parts[3]
			f.apply()
			test(t, f)
		})
	}
}

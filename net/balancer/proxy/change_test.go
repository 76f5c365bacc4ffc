package proxy

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"eucad/net/balancer"
	"eucad/scripts/tier"
)

func TestChangesLoseNoRequest(t *testing.T) {
	t.Parallel()
	targets := namedTargets(t, "a", "b", "c")
	f := start(t, balancer.HTTPS, targets...)
	var served atomic.Int64
	var clients, retired sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	for i := range 6 {
		transport := &http.Transport{TLSClientConfig: clientTLS(), ForceAttemptHTTP2: i%2 == 0}
		url := f.url("/")
		clients.Go(func() {
			defer transport.CloseIdleConnections()
			for ; ctx.Err() == nil; served.Add(1) {
				once := io.MultiReader(strings.NewReader("body")) // so that the client cannot retry
				resp, err := transport.RoundTrip(must(http.NewRequest("POST", url, once)))
				if err == nil {
					_, err = io.ReadAll(resp.Body)
					resp.Body.Close()
				}
				if err != nil || resp.StatusCode != 200 {
					t.Errorf("client %d: %v, %v", i, resp, err)
				}
			}
		})
	}
	for i := range 30 {
		id := fmt.Sprint("g", i/3)
		f.Groups[0], f.Listeners[0].Default = groupOf(id, targets...), forwardTo(id)
		f.Groups[0].Targets[i%3].Draining = true
		f.Certificates["cert"] = newCertificate("a.test", nil, time.Hour)
		f.apply()
		if old := f.proxy; i%10 == 5 { // as in an upgrade, a new proxy shares the socket
			file := must(f.socket.File())
			f.socket = must(net.FileListener(file)).(*net.TCPListener)
			file.Close()
			f.serve(f.socket)
			retired.Go(func() { expect(t, "Shutdown", old.Shutdown(t.Context()), nil) })
		}
		goal := served.Load() + 20
		tier.WaitUntil(t, "requests are served", func() bool { return served.Load() > goal })
	}
	retired.Wait()
	stop()
	clients.Wait()
}

func TestShutdownKeepsIdleConnections(t *testing.T) {
	t.Parallel()
	f := start(t, balancer.HTTP, namedTargets(t, "a")...)
	returning, silent := f.dial(), f.dial()
	returning.send(plainGet).reply()
	silent.send(plainGet).reply()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- f.proxy.Shutdown(ctx) }()
	<-f.proxy.draining.Done()
	expectMatch(t, returning.send(plainGet).rest(), "(?s)^HTTP/1.1 200 .*Connection: close.*a$")
	cancel()
	expect(t, "Shutdown", receive(t, done), context.Canceled)
	silent.expectReset()
}

func TestShutdownWaitsForAccessLog(t *testing.T) {
	eachPath(t, func(w http.ResponseWriter, r *http.Request) {
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	}, func(t *testing.T, f *fixture) {
		const requests = 20
		for range requests {
			f.open("GET", "/", nil)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		f.proxy.Shutdown(ctx)
		expect(t, "log lines", len(f.lines), requests)
	})
}

func TestInvalidConfigChangesNothing(t *testing.T) {
	t.Parallel()
	for want, spoil := range map[string]func(*balancer.Listener){
		"unknown target group": func(l *balancer.Listener) { l.Default = forwardTo("none") },
		"certificate none":     func(l *balancer.Listener) { l.Certificates[0] = "none" },
		"security policy":      func(l *balancer.Listener) { l.Security.Ciphers = []string{"RC4-MD5"} },
		"response header":      func(l *balancer.Listener) { l.ResponseHeaders = map[string]string{"A": "b\r\nC: d"} },
		"rule 7: invalid":      func(l *balancer.Listener) { l.Rules = []balancer.Rule{{Priority: 7}} },
	} {
		f := start(t, balancer.HTTPS, namedTargets(t, "a")...)
		spoil(&f.Listeners[0])
		f.Groups[0].Targets = nil
		expectMatch(t, fmt.Sprint(f.tryApply()), want)
		expect(t, "response", f.get("/").text, "a")
	}
}

func TestPool(t *testing.T) {
	t.Parallel()
	conns := make(chan net.Conn, 10)
	var posts atomic.Int64
	f := start(t, balancer.HTTP, tcpTarget(t, func(c net.Conn, in *bufio.Reader) {
		conns <- c
		for head, reused := nextHead(in), false; head != ""; head, reused = nextHead(in), true {
			if strings.HasPrefix(head, "POST /drop") {
				posts.Add(1)
				return
			}
			if reused && strings.HasPrefix(head, "GET /drop") {
				return
			}
			io.WriteString(c, emptyOK)
		}
	}))
	status := func(method, path string) int {
		defer f.logged()
		return f.open(method, path, nil).StatusCode
	}
	expect(t, "two requests", status("GET", "/")+status("GET", "/"), 400)
	expect(t, "their connections", len(conns), 1)

	first := receive(t, conns)
	first.Close()
	expect(t, "after a close", status("POST", "/"), 200)
	io.WriteString(receive(t, conns), "HTTP/1.1 418 Unasked\r\nContent-Length: 0\r\n\r\n")
	expect(t, "after a stray response", status("GET", "/"), 200)
	expect(t, "crossing a close", status("GET", "/drop"), 200)
	expect(t, "a POST that the target has read", status("POST", "/drop"), 502)
	expect(t, "its deliveries", posts.Load(), 1)

	status("GET", "/")
	f.IdleTimeout = time.Microsecond
	f.apply()
	f.proxy.sweep()
	expect(t, "pooled after the idle timeout", f.proxy.budget.idle.used.Load(), 0)
}

func TestDraining(t *testing.T) {
	eachPath(t, echo, func(t *testing.T, f *fixture) {
		body, out := io.Pipe()
		defer out.Close()
		in := bufio.NewReader(f.open("POST", "/", body).Body)
		f.Groups[0].Targets[0].Draining = true
		f.apply()
		expect(t, "new request", f.get("/").StatusCode, 503)
		io.WriteString(out, "still\n")
		expect(t, "echo", must(in.ReadString('\n')), "still\n")

		f.Groups[0].Targets = nil
		f.apply()
		_, err := in.ReadByte()
		expectMatch(t, fmt.Sprint(err), "reset|INTERNAL_ERROR")
	})
}

func TestWebSocket(t *testing.T) {
	t.Parallel()
	const upgrade = "Connection: upgrade\r\nUpgrade: websocket\r\n\r\n"
	target := tcpTarget(t, func(c net.Conn, in *bufio.Reader) {
		expectMatch(t, nextHead(in), upgrade+"$")
		io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\n"+upgrade+"hello ")
		io.Copy(c, in)
	})
	f := start(t, balancer.HTTPS, target)
	open := func() *wire {
		w := f.dial().send("GET / HTTP/1.1\r\nHost: a\r\n" + upgrade + "early\n")
		expectMatch(t, nextHead(w.in), "(?s)^HTTP/1.1 101 .*"+upgrade+"$")
		expect(t, "first data", must(w.in.ReadString('\n')), "hello early\n")
		return w
	}
	beforeRuleChange := open()
	f.Groups[0].ID, f.Listeners[0].Default = "other", forwardTo("other")
	f.apply()
	deregistered := open()
	f.Groups[0].Targets = nil
	f.apply()
	deregistered.expectReset()
	expectMatch(t, f.logged(), "^wss .* 101 101 74 ")
	beforeRuleChange.expectEcho()

	f.Listeners = nil
	f.apply()
	beforeRuleChange.expectReset()
}

func TestConnectionsAreReused(t *testing.T) {
	eachPath(t, func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, r.RemoteAddr)
	}, func(t *testing.T, f *fixture) {
		first := f.get("/").text
		f.logged()
		f.apply()
		expect(t, "the proxy's address at the target", f.get("/").text, first)
	})
}

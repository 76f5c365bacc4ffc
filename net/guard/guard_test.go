package guard

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// serve has g guard a server on loopback whose friends say so in their path.
func serve(t *testing.T, g *Guard) (address string) {
	t.Helper()
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	s := g.Server(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/friend" {
			Trust(r.Context())
		}
	}))
	var ended sync.WaitGroup
	ended.Go(func() { s.Serve(g.Listen(l, Source)) })
	t.Cleanup(func() {
		s.Close()
		ended.Wait()
	})
	return l.Addr().String()
}

// A guest is a connection from an address of loopback.
type guest struct {
	net.Conn
	in *bufio.Reader
}

func visit(t *testing.T, from, to string) guest {
	t.Helper()
	d := net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(from), 0))}
	c, err := d.DialContext(t.Context(), "tcp4", to)
	if errors.Is(err, syscall.ECONNRESET) { // turned away before it knew that it was there
		c, _ = net.Pipe()
		c.Close()
	} else if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return guest{c, bufio.NewReader(c)}
}

// ask tells whether the server answers.
func (c guest) ask(path string) bool {
	if _, err := io.WriteString(c, "GET "+path+" HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
		return false
	}
	r, err := http.ReadResponse(c.in, nil)
	return err == nil && r.StatusCode == http.StatusOK
}

// waits tells whether the server neither answers nor hangs up for a moment.
func (c guest) waits() bool {
	c.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	_, err := io.WriteString(c, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
	if err == nil {
		_, err = c.in.ReadByte()
	}
	return errors.Is(err, os.ErrDeadlineExceeded)
}

// TestEach checks that a source has its share of places and no more, until a
// friend comes from it.
func TestEach(t *testing.T) {
	t.Parallel()
	at := serve(t, &Guard{All: 10, Strangers: 4, Each: 2, Linger: time.Hour})
	first, second := visit(t, "127.0.0.2", at), visit(t, "127.0.0.2", at)
	if !first.ask("/") || !second.ask("/") {
		t.Error("two connections of one source are not served")
	}
	if !visit(t, "127.0.0.2", at).waits() {
		t.Error("a third one is served, or may come again at once")
	}
	if !visit(t, "127.0.0.3", at).ask("/") {
		t.Error("one of another source is not")
	}
	second.Close()
	waiting := 1
	for visit(t, "127.0.0.2", at).waits() {
		waiting++
	}
	if waiting != 4 {
		t.Errorf("%d that come again at once wait for their refusal, want as many as there are strangers", waiting)
	}
	if !first.ask("/friend") || !visit(t, "127.0.0.2", at).ask("/") || !visit(t, "127.0.0.2", at).ask("/") ||
		!visit(t, "127.0.0.2", at).ask("/") {
		t.Error("who comes from where a friend is, is not served")
	}
}

// TestRoom checks who makes room when all places are taken.
func TestRoom(t *testing.T) {
	t.Parallel()
	at := serve(t, &Guard{All: 3, Strangers: 2, Each: 2})
	friend := visit(t, "127.0.0.2", at)
	if !friend.ask("/friend") {
		t.Fatal("a friend is not served")
	}
	var strangers []guest
	for _, from := range []string{"127.0.0.3", "127.0.0.4", "127.0.0.5", "127.0.0.6"} {
		s := visit(t, from, at)
		if !s.ask("/") {
			t.Errorf("the stranger from %s is not served", from)
		}
		strangers = append(strangers, s)
	}
	for i, s := range strangers {
		if got, want := s.ask("/"), i >= 2; got != want {
			t.Errorf("stranger %d has a place: %v, want %v", i, got, want)
		}
	}
	if !friend.ask("/friend") {
		t.Error("the friend has no place any more")
	}
	for range 3 { // friends only, so that the one who was silent longest goes
		if !visit(t, "127.0.0.2", at).ask("/friend") {
			t.Error("a friend finds no place")
		}
	}
	if friend.ask("/friend") {
		t.Error("4 friends have 3 places")
	}
}

// pipes is a network without sockets, whose time is a bubble's.
type pipes chan net.Conn

func (p pipes) Accept() (net.Conn, error) {
	if c, ok := <-p; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}
func (p pipes) Close() error   { return nil }
func (p pipes) Addr() net.Addr { return &net.TCPAddr{} }

// TestSlow checks how long a server waits for who sends nothing more, or reads nothing.
func TestSlow(t *testing.T) {
	t.Parallel()
	const head = "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\n"
	for _, tt := range []struct {
		name string
		send func(c net.Conn)
		want time.Duration // until the handler knows
	}{
		{"no body", func(c net.Conn) { io.WriteString(c, head) }, bodyTime},
		{"a body that ceases", func(c net.Conn) { io.WriteString(c, head+strings.Repeat("x", 80_000)) }, bodyTime},
		{"a byte a second", func(c net.Conn) {
			io.WriteString(c, head)
			for range 60 {
				if _, err := io.WriteString(c, "x"); err != nil {
					return
				}
				time.Sleep(time.Second)
			}
		}, bodyTime},
		{"nobody reads", func(c net.Conn) { io.WriteString(c, "GET / HTTP/1.1\r\nHost: x\r\n\r\n") }, WriteTime},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				took := make(chan time.Duration, 1)
				s := New().Server(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					began := time.Now()
					_, err := io.Copy(io.Discard, r.Body)
					for err == nil {
						_, err = w.Write(make([]byte, 1<<10))
					}
					if !errors.Is(err, os.ErrDeadlineExceeded) {
						t.Errorf("the handler is told %v", err)
					}
					took <- time.Since(began)
				}))
				l := make(pipes)
				go s.Serve(l)
				ours, theirs := net.Pipe()
				l <- theirs
				tt.send(ours)
				if got := <-took; got.Truncate(time.Second) != tt.want {
					t.Errorf("it took %s, want %s", got, tt.want)
				}
				ours.Close()
				close(l)
				s.Close()
				time.Sleep(time.Second) // net/http lingers before it closes a connection with an unread body
			})
		})
	}
}

// Who comes after a crowd that gets no places is let in before all of the crowd is told.
func TestCrowdAtTheDoor(t *testing.T) {
	t.Parallel()
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	to := l.Addr().String()
	crowd := make([]guest, 50)
	for i := range crowd {
		crowd[i] = visit(t, "127.0.0.2", to)
	}
	visit(t, "127.0.0.3", to)
	door := (&Guard{All: 9, Strangers: 9, Each: 1}).Listen(l, Source)
	for _, want := range []string{"127.0.0.2", "127.0.0.3"} {
		c, err := door.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if got, _, _ := net.SplitHostPort(c.RemoteAddr().String()); got != want {
			t.Errorf("%s has a place, want %s", got, want)
		}
	}
	for i, g := range crowd[1:] {
		g.SetReadDeadline(time.Now().Add(10 * time.Second))
		if _, err := g.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("number %d of the crowd is told %v", i+1, err)
		}
	}
}

func TestKernelHoldsLittleForAStalledReader(t *testing.T) {
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	g, taken := New(), make(chan int, 1)
	s := g.Server(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		defer close(taken)
		c, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer c.Close()
		c.SetWriteDeadline(time.Now().Add(100 * time.Millisecond))
		n, _ := c.Write(make([]byte, 4<<20))
		taken <- n
	}))
	var ended sync.WaitGroup
	defer ended.Wait()
	defer s.Close()
	ended.Go(func() { s.Serve(g.Listen(l, Source)) })
	client := visit(t, "127.0.0.1", l.Addr().String())
	if _, err := io.WriteString(client, "GET / HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	if n := <-taken; n > 1<<20 {
		t.Errorf("the sockets have taken %d KiB", n>>10)
	}
}

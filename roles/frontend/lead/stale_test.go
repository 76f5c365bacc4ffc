package lead

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/sigv4/sigv4test"
	"eucad/net/stale"
	"eucad/store"
)

// beginCall sends a call that creates a security group, and does not wait for the response.
func (v *server) beginCall(group string) *net.TCPConn {
	s := v.site
	form := "Action=CreateSecurityGroup&GroupDescription=x&GroupName=" + group
	r, err := sigv4test.Post(v.url+"/", form, s.keyID, s.secret)
	s.must(err)
	c, err := net.Dial("tcp", v.cfg.Listen)
	s.must(err)
	s.t.Cleanup(func() { c.Close() })
	r.Close = true
	s.must(r.Write(c))
	return c.(*net.TCPConn)
}

func (s *site) await(what string, done func() bool) {
	s.t.Helper()
	for began := time.Now(); !done(); time.Sleep(5 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			s.t.Fatalf("waited in vain until %s", what)
		}
	}
}

// A hangingConn is the link of a standby that hangs after it has checked its client: it neither sends nor closes.
type hangingConn struct {
	net.Conn
	hang func()
}

func (c hangingConn) Write(b []byte) (int, error) { c.hang(); return c.Conn.Write(b) }
func (c hangingConn) Close() error                { return nil }

func TestWaitingCalls(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	servers := s.startServers(false, "a", "b")
	a, b := servers[0], servers[1]
	term, leader := a.router.current().term, b.router.current().leader
	forwarding := func(n int) func() bool {
		return func() bool {
			leader.mu.Lock()
			defer leader.mu.Unlock()
			return len(leader.busy) == n
		}
	}
	serving := func(n int) func() bool {
		return func() bool {
			a.router.mu.Lock()
			defer a.router.mu.Unlock()
			return a.router.calls.n == n
		}
	}
	succeed := func(conns ...*net.TCPConn) {
		t.Helper()
		for n, c := range conns {
			if got, err := io.ReadAll(c); !strings.HasPrefix(string(got), "HTTP/1.1 200") ||
				strings.Contains(string(got), stale.ClockHeader) {
				t.Errorf("waiting client %d got %q, %v", n, got, err)
			}
		}
	}

	// They wait for the store's writer.
	busy, free := make(chan struct{}), make(chan struct{})
	release := sync.OnceFunc(func() { close(free) })
	defer release()
	go term.frontEnd.DB().Write(t.Context(), func(store.Tx) error { close(busy); <-free; return nil })
	<-busy
	gone := []*net.TCPConn{a.beginCall("stale-direct"), b.beginCall("stale-forwarded")}
	waiting := []*net.TCPConn{a.beginCall("1"), b.beginCall("2"), a.beginCall("3"), b.beginCall("4")}
	s.await("the leader has all calls", serving(6))
	s.must(errors.Join(gone[0].Close(), gone[1].Close(), waiting[0].CloseWrite(), waiting[1].CloseWrite()))
	s.await("the standby has given up a call", forwarding(2))
	release()
	succeed(waiting...)
	s.await("all calls have ended", serving(0))

	// They wait for a leader.
	a.router.pause()
	gone = []*net.TCPConn{a.beginCall("stale-held"), b.beginCall("stale-held-by-standby")}
	waiting = []*net.TCPConn{a.beginCall("5"), b.beginCall("6")}
	time.Sleep(2 * retryEvery)
	s.must(errors.Join(gone[0].Close(), gone[1].Close()))
	time.Sleep(stale.Window(0))
	a.router.lead(term)
	succeed(waiting...)

	// The standby hangs between its check and its write.
	for _, group := range []string{"stale-after-check", "7"} {
		s.await("the links are idle", forwarding(0))
		l, err := leader.take()
		s.must(err)
		defer l.Conn.Close()
		hangs := make(chan struct{})
		l.Conn = hangingConn{l.Conn, sync.OnceFunc(func() { close(hangs); time.Sleep(stale.Window(0)) })}
		leader.release(l, true)
		c := b.beginCall(group)
		if <-hangs; group == "7" {
			succeed(c)
		}
		c.Close()
	}

	for _, rest := range strings.Split(s.expect(a.ec2("Action=DescribeSecurityGroups"), 200, "").body, ">stale-")[1:] {
		name, _, _ := strings.Cut(rest, "<")
		t.Errorf("the call %q ran after its client had gone", name)
	}
}

func TestUploadOfHangingStandby(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out, in := io.Pipe()
		time.AfterFunc(10*time.Second, func() { io.WriteString(in, "slow") })
		time.AfterFunc(time.Minute, func() { io.WriteString(in, " and stale"); in.Close() })
		if got, err := io.ReadAll(timelyBody{out}); string(got) != "slow" || err == nil {
			t.Errorf("read %q, %v", got, err)
		}
	})
}

func TestBackendOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		var cut atomic.Value
		cut.Store("")
		for _, name := range names {
			go c.host(name).watchBackend(t.Context(), func(ctx context.Context) error {
				switch {
				case !strings.Contains(cut.Load().(string), name):
					return nil
				case name == "a": // it notices sooner than the others
					return errors.New("connection refused")
				}
				<-ctx.Done()
				return ctx.Err()
			})
			time.Sleep(2 * time.Second)
		}
		first := c.awaitLeader("a").Term
		for _, step := range []struct {
			cut       string
			seconds   time.Duration
			leader    string
			handovers uint64
		}{{"abc", 35, "a", 0}, {"a", 12, "a", 0}, {"", 6, "a", 0}, {"ab", 30, "c", 1}} {
			cut.Store(step.cut)
			time.Sleep(step.seconds * time.Second)
			if got := c.awaitLeader("b"); got.Name != step.leader || got.Term != first+step.handovers {
				t.Fatalf("after %+v the leader is %+v", step, got)
			}
		}
		c.expect(c.admin("a", "GET", "/troubles", nil), 200, "cannot reach the external S3 backend")
	})
}

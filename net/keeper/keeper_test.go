package keeper

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"eucad/scripts/tier"
	"eucad/store/base/trouble"
)

func TestMain(m *testing.M) {
	Main(func() bool { return false })
	os.Exit(m.Run())
}

var anyPort = netip.MustParseAddrPort("127.0.0.1:0")

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newDir(t *testing.T) string {
	dir := must(os.MkdirTemp("", "keeper")) // short enough for a socket's path
	t.Cleanup(func() {
		if err := Remove(dir); err != nil || unix.Access(dir, unix.F_OK) == nil {
			t.Errorf("Remove left %s: %v", dir, err)
		}
	})
	return dir
}

func openStore(dir string) *Store { return must(Open(dir, new(trouble.List))) }

// keeperAfter waits for a keeper other than last.
func (s *Store) keeperAfter(t *testing.T, last *client) (c *client) {
	tier.WaitUntil(t, "a new keeper runs", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		c = s.keeper
		return c != nil && c != last
	})
	return c
}

func TestRequestsWait(t *testing.T) {
	for name, meanwhile := range map[string]func(*testing.T, *Store){
		"for a restart": func(*testing.T, *Store) {},
		"after a handover": func(t *testing.T, s *Store) {
			s.stop()
			s.running.Wait()
			old := must(unix.Dup(s.keeper.pidfd))
			defer unix.Close(old)
			if _, ok := s.replaceKeeper(); !ok {
				t.Fatal(s.troubles.All())
			}
			tier.WaitUntil(t, "the old keeper is gone", func() bool { return unix.PidfdSendSignal(old, 0, nil, 0) != nil })
		},
		"after the keeper died": func(t *testing.T, s *Store) {
			for range 2 { // the previous Store's, and its own
				s.mu.Lock()
				dead := s.keeper
				unix.PidfdSendSignal(dead.pidfd, unix.SIGKILL, nil, 0)
				s.mu.Unlock()
				s.keeperAfter(t, dead)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := newDir(t)
			s := openStore(dir)
			tcp, udp := must(s.Host().ListenTCP(anyPort)), must(s.Host().ListenUDP(anyPort))
			tcp.Close()
			udp.Close()
			s.Close()
			s = openStore(dir)
			meanwhile(t, s)
			s.Close()

			for _, at := range []net.Addr{tcp.Addr(), udp.LocalAddr()} {
				c := must(net.Dial(at.Network(), at.String()))
				defer c.Close()
				must(io.WriteString(c, "waiting"))
			}
			s = openStore(dir)
			defer s.Close()
			tcp, udp = must(s.Host().ListenTCP(anyPort)), must(s.Host().ListenUDP(anyPort))
			defer tcp.Close()
			for _, c := range []net.Conn{must(tcp.Accept()), udp.(net.Conn)} {
				c.SetDeadline(time.Now().Add(time.Minute))
				if b := make([]byte, 9); string(b[:must(c.Read(b))]) != "waiting" {
					t.Errorf("%s got %q", c.LocalAddr().Network(), b)
				}
				c.Close()
			}
		})
	}
}

// Scripts stop eucad and then overwrite its binary with cp.
func TestCloseReleasesTheBinary(t *testing.T) {
	s := openStore(newDir(t))
	must(s.Host().ListenTCP(anyPort)).Close()
	s.keeperAfter(t, nil)
	s.Close()
	c := must(net.DialUnix("unixpacket", nil, &net.UnixAddr{Name: s.path}))
	defer c.Close()
	control(c, func(fd int) error {
		pid := must(unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)).Pid
		if os.SameFile(must(os.Stat(fmt.Sprintf("/proc/%d/exe", pid))), must(os.Stat("/proc/self/exe"))) {
			t.Error("the keeper still runs from the binary")
		}
		return nil
	})
}

func TestSweep(t *testing.T) {
	dir := newDir(t)
	s := openStore(dir)
	defer s.Close()
	tcp, udp := must(s.Host().ListenTCP(anyPort)), must(s.Host().ListenUDP(anyPort))
	s.keeperAfter(t, nil)
	udp.Close()
	// The kept socket has this address under another name.
	must(s.Host().ListenUDP(udp.LocalAddr().(*net.UDPAddr).AddrPort())).Close()
	s.Host().Sweep()
	must(net.ListenPacket("udp", udp.LocalAddr().String())).Close()

	tcp.Close()
	s.Retain(s.Host())
	must(net.Dial("tcp", tcp.Addr().String())).Close()
	s.Retain()
	must(net.Listen("tcp", tcp.Addr().String())).Close()
	if left := must(os.ReadDir(dir)); len(left) > 0 || s.keeper != nil {
		t.Errorf("a keeper without sockets remains: %v", left)
	}
}

func TestAbandonedConnectionsAreSkipped(t *testing.T) {
	l := must((*Store)(nil).Host().ListenTCP(anyPort))
	defer l.Close()
	send := func(text string) *net.TCPConn {
		c := must(net.Dial("tcp", l.Addr().String())).(*net.TCPConn)
		t.Cleanup(func() { c.Close() })
		control(c, func(fd int) error { return unix.Send(fd, []byte(text), unix.MSG_MORE) })
		return c
	}
	impatient := send("gave up")
	impatient.SetNoDelay(true)       // sends it now
	send("half-closed").CloseWrite() // in one packet
	time.Sleep(2 * giveUpMS * time.Millisecond)
	impatient.Close()
	c := must(l.Accept())
	defer c.Close()
	if got := string(must(io.ReadAll(c))); got != "half-closed" {
		t.Errorf("accepted %q", got)
	}
}

func TestKeeperExits(t *testing.T) {
	for claimed, want := range map[bool]int{false: alonePolls, true: rivalPolls} {
		l := must(net.ListenUnix("unixpacket", &net.UnixAddr{Name: filepath.Join(t.TempDir(), "k")}))
		polls := 0
		if err := keep(l, 0, func() bool { polls++; return claimed }); err != nil || polls != want {
			t.Errorf("claimed %v: %v after %d polls, want %d", claimed, err, polls, want)
		}
		l.Close()
	}
}

func TestSocketsWorkWithoutAKeeper(t *testing.T) {
	s := openStore(filepath.Join(os.DevNull, "impossible"))
	defer s.Close()
	defer must(s.Host().ListenTCP(anyPort)).Close()
	tier.WaitUntil(t, "eucad doctor reports it", func() bool { return len(s.troubles.All()) == 1 })
}

func TestMessageFormatIsFixed(t *testing.T) {
	if got := string(message{op: opKeep, key: key{258, "dhcp"}}.encode()); got != "+\x00\x00\x00\x00\x00\x00\x01\x02dhcp" {
		t.Errorf("another release would not understand %q", got)
	}
}

func FuzzMessage(f *testing.F) {
	f.Add(message{op: opDrop, key: key{1, "dhcp"}}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, ok := decode(b); ok && !bytes.Equal(m.encode(), b) {
			t.Errorf("%q became %+v", b, m)
		}
	})
}

// expectWaiting checks that l has a connection that was made before it was opened.
func expectWaiting(t *testing.T, l net.Listener, client net.Conn) {
	t.Helper()
	defer l.Close()
	must(io.WriteString(client, "waiting"))
	defer client.Close()
	c := must(l.Accept())
	defer c.Close()
	if b := make([]byte, 9); string(b[:must(c.Read(b))]) != "waiting" {
		t.Errorf("%s got %q", l.Addr(), b)
	}
}

func TestAPIIsKeptOnRequest(t *testing.T) {
	dir := newDir(t)
	run := func(address string, keep ...bool) string {
		s := openStore(dir)
		defer s.Close()
		s.Retain()
		s.Host().Sweep()
		api := s.API()
		l := must(api.Listen(address))
		defer l.Close()
		for _, k := range keep {
			api.Keep(k)
		}
		return l.Addr().String()
	}
	expectRefusal := func(when, at string) {
		if c, err := net.Dial("tcp", at); err == nil {
			c.Close()
			t.Errorf("%s, the API still takes connections", when)
		}
	}
	at := run("127.0.0.1:0")
	expectRefusal("without a request", at)

	run(at, true)
	client := must(net.Dial("tcp", at))
	run(at) // it stops before it knows whether it is the only front end
	s := openStore(dir)
	expectWaiting(t, must(s.API().Listen(at)), client)
	s.Close()

	run(at, true, false)
	expectRefusal("with another front end", at)

	run(at, false, true)
	run("127.0.0.2:0", true)
	expectRefusal("after a change of the address", at)
}

func TestUnixSocketsAreKept(t *testing.T) {
	dir, path := newDir(t), filepath.Join(t.TempDir(), "s")
	create := func(path string) (*net.UnixListener, error) { return net.ListenUnix("unix", &net.UnixAddr{Name: path}) }
	s := openStore(dir)
	must(s.ListenUnix(path, create)).Close()
	s.Close()

	client := must(net.Dial("unix", path))
	s = openStore(dir)
	defer s.Close()
	s.Retain()
	expectWaiting(t, must(s.ListenUnix(path, create)), client)

	os.Remove(path)
	l := must(s.ListenUnix(path, create))
	expectWaiting(t, l, must(net.Dial("unix", path)))

	if s.RemoveUnix(path); len(s.UnixPaths()) > 0 || unix.Access(path, unix.F_OK) == nil {
		t.Errorf("after its removal, %s exists or is in %q", path, s.UnixPaths())
	}
}

func TestKeeperClosesTheAPIFirst(t *testing.T) {
	control := must(net.ListenUnix("unixpacket", &net.UnixAddr{Name: filepath.Join(t.TempDir(), "k")}))
	defer control.Close()
	c := must(net.DialUnix("unixpacket", nil, control.Addr().(*net.UnixAddr)))
	var addresses []string
	for _, namespace := range []uint64{apiNamespace, hostNamespace} {
		l := must(net.Listen("tcp", "127.0.0.1:0"))
		f := must(duplicate(l.(*net.TCPListener)))
		(&client{conn: c}).send(message{opKeep, key{namespace, "tcp"}, f})
		f.Close()
		addresses = append(addresses, l.Addr().String())
		l.Close()
	}
	c.CloseWrite()
	defer c.Close()
	polls := 0
	keep(control, 10*time.Millisecond, func() bool {
		if polls++; polls == apiPolls || polls == apiPolls+1 {
			for i, at := range addresses {
				c, err := net.Dial("tcp", at)
				if want := i == 1 || polls == apiPolls; (err == nil) != want {
					t.Errorf("socket %d at poll %d: %v", i, polls, err)
				}
				if err == nil {
					c.Close()
				}
			}
		}
		return polls > apiPolls
	})
}

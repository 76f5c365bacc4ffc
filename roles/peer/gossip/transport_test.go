package gossip

import (
	"errors"
	"net"
	"os"
	"runtime"
	"syscall"
	"testing"
	"time"

	"eucad/roles/peer"
)

// TestCrowd has a stranger open many connections, each with the head of a message of
// 20 MB, send one of them whole, and many packets. Few connections are kept, little of
// it is read, and a member comes in all the same.
func TestCrowd(t *testing.T) {
	open := func(id peer.Identity) *Gossip {
		t.Helper()
		g, err := New(Options{Identity: id, WAN: true, Bind: "127.0.0.1:0", Keys: [][]byte{testKey}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { g.Close() })
		return g
	}
	g := open(fe1)
	at := g.list.LocalNode().Address()
	from := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
	head := []byte{244, 3, 'w', 'a', 'n', 10, 20 << 20 >> 24, 20 << 20 >> 16 & 255, 0, 0}
	var crowd []net.Conn
	const most = 16
	for len(crowd) < most+1 {
		c, err := from.Dial("tcp", at)
		if len(crowd) == most && errors.Is(err, syscall.ECONNRESET) { // turned away before it knew that it was there
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		c.Write(head) // it may be closed by now
		crowd = append(crowd, c)
	}
	for _, c := range crowd[most:] {
		c.SetReadDeadline(time.Now().Add(wanConfig().TCPTimeout / 2))
		if _, err := c.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("one more than %d connections is kept: %v", most, err)
		}
	}
	if _, err := crowd[0].Write(make([]byte, 20<<20)); err == nil {
		t.Error("20 MB of a stranger are read")
	}

	packets, err := net.Dial("udp", at)
	if err != nil {
		t.Fatal(err)
	}
	defer packets.Close()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	const sent = 10_000
	for range sent {
		packets.Write(append(head[:5:5], make([]byte, 100)...))
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / sent; each > 8<<10 {
		t.Errorf("a packet of 105 bytes costs %d bytes of memory", each)
	}
	if _, err := open(head1).list.Join([]string{at}); err != nil {
		t.Errorf("a member: %v", err)
	}
}

package agent

import (
	"bytes"
	"errors"
	"net"
	"net/netip"
	"sort"
	"syscall"
	"time"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"

	"eucad/roles/testguest"
)

const (
	smallPacket   = 64
	pingHeaders   = 28 // of IPv4 and ICMP
	fullSizePings = 10
	pingEvery     = 200 * time.Millisecond
)

// pathMTU performs Ping.
func pathMTU(to netip.Addr, mtu int, timeout time.Duration) (int, error) {
	dialer := net.Dialer{Control: func(_, _ string, raw syscall.RawConn) (err error) {
		controlErr := raw.Control(func(fd uintptr) { // forbid fragments, and ignore what the kernel has learned
			err = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_MTU_DISCOVER, unix.IP_PMTUDISC_PROBE)
		})
		return errors.Join(controlErr, err)
	}}
	c, err := dialer.Dial("ip4:icmp", to.String())
	if err != nil {
		return 0, err
	}
	defer c.Close()
	payload := testguest.Pattern(to.String())
	answers := func(size int, wait time.Duration) bool { return ping(c, payload[:size-pingHeaders], wait) }
	if !answers(smallPacket, timeout/2) { // the first packet waits for routes and for WireGuard's handshake
		return 0, nil
	}
	// One oversized packet can pass by chance, in a batch that segmentation offload exempts from the MTU.
	for left := fullSizePings; answers(mtu, timeout/6); payload = payload[1:] {
		if left--; left == 0 {
			return mtu, nil
		}
	}
	lost := func(n int) bool { return !answers(smallPacket+n+1, timeout/40) } // the search has at most 14 steps
	return smallPacket + sort.Search(mtu-smallPacket-1, lost), nil
}

// ping reports whether the payload returns unchanged in time.
func ping(c net.Conn, payload []byte, wait time.Duration) bool {
	request, _ := (&icmp.Message{Type: ipv4.ICMPTypeEcho, Body: &icmp.Echo{ID: 1, Data: payload}}).Marshal(nil)
	reply := make([]byte, 1<<16)
	for end := time.Now().Add(wait); time.Now().Before(end); {
		c.Write(request) // a packet that cannot be sent counts as lost
		next := time.Now().Add(pingEvery)
		c.SetReadDeadline(next)
		for time.Now().Before(next) {
			n, _ := c.Read(reply)
			if n >= pingHeaders && ipv4.ICMPType(reply[ipv4.HeaderLen]) == ipv4.ICMPTypeEchoReply &&
				bytes.Equal(reply[pingHeaders:n], payload) {
				return true
			}
		}
	}
	return false
}

// Package control is the channel between the front end and the supervisor in a service guest: HTTP/2 without TLS, over
// a virtio-serial port. A tenant may be root in the guest, so the client limits everything that it reads.
package control

import (
	"io"
	"net"
	"net/http"
	"net/netip"
	"time"
)

// PortName is the name of the virtio-serial port.
const PortName = "org.eucad.control"

// The serial numbers of a guest's own disk.
const (
	ScratchSerial = "scratch"
	DataSerial    = "data" // of a durable guest
)

// Cmdline is the kernel's command line. Its last line saves an emulated guest a second of self-tests.
const Cmdline = "console=ttyS0 quiet panic=-1 transparent_hugepage=madvise ipv6.disable_ipv6=1 tsc=nowatchdog " +
	"cryptomgr.notests initcall_blacklist=crypto_kdf108_init no_timer_check"

// An Identity is what distinguishes a guest from the other clones of its template.
type Identity struct {
	Entropy  []byte // at least 32 random bytes
	Time     time.Time
	Hostname string
	MAC      string
	CA       string // PEM of the cloud's CA for AWS's host names

	Peer *PeerLink `json:",omitempty"` // of a durable guest
}

// A PeerLink is a second interface, which leads only to Network.
type PeerLink struct {
	MAC     string
	Address netip.Prefix
	Gateway netip.Addr
	Network netip.Prefix
}

const (
	readyPath     = "/ready"
	configurePath = "/configure"
)

func protocols() *http.Protocols {
	var p http.Protocols
	p.SetUnencryptedHTTP2(true)
	return &p
}

// A stream is a net.Conn without addresses and deadlines, which net/http needs only for timeouts that are not set.
type stream struct{ io.ReadWriteCloser }

var address = &net.UnixAddr{Net: "virtio-serial", Name: PortName}

func (stream) LocalAddr() net.Addr              { return address }
func (stream) RemoteAddr() net.Addr             { return address }
func (stream) SetDeadline(time.Time) error      { return nil }
func (stream) SetReadDeadline(time.Time) error  { return nil }
func (stream) SetWriteDeadline(time.Time) error { return nil }

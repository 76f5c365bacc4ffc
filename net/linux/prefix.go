package linux

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync/atomic"

	"github.com/mdlayher/ndp"
	"golang.org/x/sys/unix"

	"eucad/net/fabric"
)

// prefixHop is the next hop on a tap for its port's delegated prefixes. It stands for the port's
// MAC, so that the router need not look for each address of a prefix.
var prefixHop = netip.MustParseAddr("fe80::6ec:4")

// prefixKey returns the first address of the delegated prefix that a would be in; see fabric.Port.Keys.
func prefixKey(a netip.Addr) netip.Addr {
	return netip.PrefixFrom(a, fabric.PrefixBits).Masked().Addr()
}

// outsidePrefixes is outsideIPv6 for delegated prefixes.
func (r *router) outsidePrefixes() []netip.Prefix {
	if r.cfg.Exit.IsValid() || r.cfg.Closed || !r.dual {
		return nil
	}
	out := slices.Clone(r.cfg.PublicPrefixes)
	for _, p := range r.ports {
		out = append(out, p.Prefixes...)
	}
	return out
}

// A prefixProxy answers neighbor solicitations on the public interface for all addresses of
// delegated prefixes. The kernel's proxy does that only for single addresses.
type prefixProxy struct {
	socket *os.File
	index  uint32
	mac    net.HardwareAddr
	keys   atomic.Pointer[map[netip.Addr]bool] // see prefixKey
	gate   *gate                               // the kernel's does not see packet sockets
	done   chan struct{}
}

// proxyPrefixes answers for the delegated prefixes among want.
func (o *outside) proxyPrefixes(want map[netip.Addr]hop) error {
	keys := map[netip.Addr]bool{}
	for a, h := range want {
		if h.delegated && o.index != 0 {
			keys[a] = true
		}
	}
	if p := o.prefixProxy; p != nil && (len(keys) == 0 || p.index != o.index) {
		o.prefixProxy = nil
		if err := p.socket.Close(); err != nil {
			return err
		}
		<-p.done
	}
	if len(keys) == 0 {
		return nil
	}
	if o.prefixProxy != nil {
		o.prefixProxy.keys.Store(&keys)
		return nil
	}
	d, _, err := o.links.Device(o.opt.PublicInterface)
	p := &prefixProxy{index: o.index, mac: d.MAC, gate: o.gate, done: make(chan struct{})}
	if err == nil {
		err = o.host.Do(p.listen)
	}
	if err != nil {
		return fmt.Errorf("answer for IPv6 prefixes on %s: %w", o.opt.PublicInterface, err)
	}
	p.keys.Store(&keys)
	o.prefixProxy = p
	go p.run()
	return nil
}

// solicitations is the socket filter for ICMPv6 packets of type 135.
var solicitations = []unix.SockFilter{
	{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, K: 6},
	{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.IPPROTO_ICMPV6, Jf: 3},
	{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, K: 40},
	{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: 135, Jf: 1},
	{Code: unix.BPF_RET | unix.BPF_K, K: 256},
	{Code: unix.BPF_RET | unix.BPF_K},
}

func (p *prefixProxy) listen() error {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return err
	}
	protocol := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_IPV6))
	err = errors.Join(
		unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER,
			&unix.SockFprog{Len: uint16(len(solicitations)), Filter: &solicitations[0]}),
		// A solicitation goes to a multicast group that depends on the address.
		unix.SetsockoptPacketMreq(fd, unix.SOL_PACKET, unix.PACKET_ADD_MEMBERSHIP,
			&unix.PacketMreq{Ifindex: int32(p.index), Type: unix.PACKET_MR_ALLMULTI}),
		unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: protocol, Ifindex: int(p.index)}))
	if err != nil {
		return errors.Join(err, unix.Close(fd))
	}
	p.socket = os.NewFile(uintptr(fd), "ndp")
	return nil
}

// run answers until the socket is closed.
func (p *prefixProxy) run() {
	defer close(p.done)
	raw, err := p.socket.SyscallConn()
	buf := make([]byte, 256)
	for err == nil {
		err = raw.Read(func(fd uintptr) bool {
			n, from, err := unix.Recvfrom(int(fd), buf, 0)
			if err == nil {
				if answer := p.answer(buf[:n]); answer != nil && !p.gate.closed() {
					_ = unix.Sendto(int(fd), answer, 0, from) // the neighbor asks again
				}
			}
			return !errors.Is(err, unix.EAGAIN)
		})
	}
}

// answer returns the advertisement for a solicitation, both with their IPv6 header, or nil
// (RFC 4861, section 7.2.4).
func (p *prefixProxy) answer(packet []byte) []byte {
	const header = 40
	if len(packet) < header+24 || packet[7] != 255 { // with a lower hop limit it has passed a router
		return nil
	}
	asker, target := netip.AddrFrom16([16]byte(packet[8:])), netip.AddrFrom16([16]byte(packet[header+8:]))
	if asker.IsUnspecified() || !(*p.keys.Load())[prefixKey(target)] {
		return nil
	}
	body, err := ndp.MarshalMessageChecksum(&ndp.NeighborAdvertisement{Router: true, Solicited: true, Override: true,
		TargetAddress: target, Options: []ndp.Option{&ndp.LinkLayerAddress{Direction: ndp.Target, Addr: p.mac}}},
		target, asker)
	if err != nil {
		return nil
	}
	return slices.Concat([]byte{0x60, 0, 0, 0, 0, byte(len(body)), unix.IPPROTO_ICMPV6, 255},
		target.AsSlice(), asker.AsSlice(), body)
}

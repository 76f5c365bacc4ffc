package dhcp

import (
	"net"
	"slices"

	"github.com/mdlayher/arp"
	"github.com/mdlayher/ndp"
	"golang.org/x/sys/unix"
)

// Probes returns a frame for each IP version of the lease, in which the router asks the guest for its address.
// Their sender is not the unspecified address, which a guest that is checking its own would take for a conflict.
func (l Lease) Probes() (frames [][]byte) {
	if p, err := arp.NewPacket(arp.OperationRequest, l.RouterMAC, l.Router, make(net.HardwareAddr, len(l.MAC)),
		l.Addr.Addr()); err == nil {
		b, _ := p.MarshalBinary() // it never fails
		frames = append(frames, slices.Concat(l.MAC, l.RouterMAC, []byte{unix.ETH_P_ARP >> 8, unix.ETH_P_ARP & 0xff}, b))
	}
	if len(l.IPv6) > 0 {
		b, err := ndp.MarshalMessage(&ndp.NeighborSolicitation{TargetAddress: l.IPv6[0],
			Options: []ndp.Option{&ndp.LinkLayerAddress{Direction: ndp.Source, Addr: l.RouterMAC}}})
		if err == nil {
			frames = append(frames, l.frameIPv6(l.IPv6[0], unix.IPPROTO_ICMPV6, b, 2))
		}
	}
	return frames
}

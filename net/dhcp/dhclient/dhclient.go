// Package dhclient configures the network of a guest whose init is eucad. It does not renew the lease, because such a
// guest's address never changes.
package dhclient

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv4/nclient4"

	"eucad/net/link"
)

// Device is the guest's network interface.
const Device = "eth0"

// The wait doubles with each try. It starts short, because a link that has just come up may lose a packet.
const (
	firstWait = 125 * time.Millisecond
	tries     = 6
)

// A Lease is what DHCP has told the guest, apart from its address and routes.
type Lease struct {
	MTU       int // 0 if the server names none
	Resolvers []netip.Addr
	Domain    string
}

// Configure sets Device up, and gives it the address, MTU and routes of a lease.
func Configure(ctx context.Context) (l Lease, err error) {
	here, err := link.Here()
	if err != nil {
		return l, err
	}
	defer here.Close()
	links, err := here.Dial()
	if err != nil {
		return l, err
	}
	defer links.Close()
	d, ok, err := links.Device(Device)
	if err != nil || !ok {
		return l, errors.Join(errors.New("the guest has no network interface"), err)
	}
	if err := links.Up(d.Index, 0); err != nil {
		return l, err
	}
	ack, err := request(ctx)
	if err != nil {
		return l, fmt.Errorf("the guest got no DHCP lease: %w", err)
	}
	mtu, _ := dhcpv4.GetUint16(dhcpv4.OptionInterfaceMTU, ack.Options)
	l = Lease{MTU: int(mtu), Domain: ack.DomainName()}
	for _, ip := range ack.DNS() {
		l.Resolvers = append(l.Resolvers, address(ip))
	}
	errs := []error{links.Up(d.Index, l.MTU), links.AddAddress(d.Index, prefix(ack.YourIPAddr, ack.SubnetMask()))}
	for _, r := range routes(ack) {
		route := link.Route{Dest: prefix(r.Dest.IP, r.Dest.Mask), Device: d.Index}
		if !r.Router.IsUnspecified() {
			route.Via, route.OnLink = address(r.Router), true
		}
		errs = append(errs, links.PutRoute(route))
	}
	return l, errors.Join(errs...)
}

func request(ctx context.Context) (*dhcpv4.DHCPv4, error) {
	client, err := nclient4.New(Device, nclient4.WithTimeout(firstWait), nclient4.WithRetry(tries))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	lease, err := client.Request(ctx,
		dhcpv4.WithRequestedOptions(dhcpv4.OptionInterfaceMTU, dhcpv4.OptionClasslessStaticRoute))
	if err != nil {
		return nil, err
	}
	return lease.ACK, nil
}

// routes prefers classless routes to the router option, as RFC 3442 demands.
func routes(ack *dhcpv4.DHCPv4) []*dhcpv4.Route {
	if classless := ack.ClasslessStaticRoute(); len(classless) > 0 || len(ack.Router()) == 0 {
		return classless
	}
	return []*dhcpv4.Route{{Dest: &net.IPNet{IP: net.IPv4zero, Mask: net.CIDRMask(0, 32)}, Router: ack.Router()[0]}}
}

func address(ip net.IP) netip.Addr {
	a, _ := netip.AddrFromSlice(ip.To4())
	return a
}

func prefix(ip net.IP, mask net.IPMask) netip.Prefix {
	bits, _ := mask.Size()
	return netip.PrefixFrom(address(ip), bits)
}

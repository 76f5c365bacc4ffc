package linux

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"

	"github.com/google/nftables"

	"eucad/net/dns/hosted"
	"eucad/net/fabric"
	"eucad/net/keeper"
)

// Options say how a Fabric meets the host's network. The zero value works.
type Options struct {
	// PublicRange holds the public addresses. When PublicInterface is "" they
	// are host-only: the host reaches them, nobody else does.
	PublicRange netip.Prefix
	// device whose network PublicRange belongs to; ARP for ports' public addresses is answered there
	PublicInterface string

	// Transit is cut into small links between the host and each router;
	// default fabric.Transit. It must be the same on
	// all hosts: a gateway's packets come from its last link, which no host makes.
	Transit netip.Prefix

	// Routing says whether the host routes between its own networks.
	Routing Routing

	// SysctlFile keeps the earlier values of the host's sysctls for Remove.
	SysctlFile string

	// Unrecorded says whose global forwarding, if it is on, an earlier release has turned on without SysctlFile.
	Unrecorded Families

	// Tunnel joins routers with those of other hosts.
	Tunnel Tunnel

	// Sockets keeps the sockets of DHCP, DNS, metadata and VPC endpoints open for the next Fabric; it may be nil.
	Sockets *keeper.Store

	// Metadata serves 169.254.169.254:80 in each router. Requests carry the
	// router's id (RouterID) in their context, and the guest's address in RemoteAddr.
	Metadata http.Handler

	// ConnContext, when not nil, is the http.Server.ConnContext of metadata
	// connections: a handler may set the hop limit of what it answers.
	ConnContext func(ctx context.Context, c net.Conn) context.Context

	// S3 serves a guest's connection to a VPC endpoint, and returns when it is over. The local
	// address of c is fabric.S3, fabric.APIRelay or that of a fabric.Endpoint. Nil: endpoints do not answer.
	S3 func(ctx context.Context, c net.Conn, router string)

	// HostPorts are the TCP ports of the host's own that guests may reach, such
	// as the API's. All others are closed to them.
	HostPorts []uint16

	// Narrow closes the site's own networks to guests, but for Reach: private
	// ranges, and the networks that this host is in. Public addresses of instances
	// stay open. The cloud's hosts are closed to guests either way.
	Narrow bool
	Reach  []netip.Prefix

	// Hosted has the zones and load balancers that the resolvers of VPCs answer for; nil for none.
	Hosted *hosted.Catalog

	// Resolver answers what the VPC's own names do not; nil asks the host's resolvers.
	Resolver func(ctx context.Context, query []byte) ([]byte, error)

	// MTU of guests' interfaces. The default leaves room for the 50 bytes of
	// VXLAN over IPv4 (RFC 7348, section 5: an inner Ethernet header of 14, VXLAN's
	// 8, UDP's 8, IPv4's 20) in the MTU of the device that has Tunnel.Addr, which
	// for a mesh is less what WireGuard takes (see package mesh): 1450 on plain
	// Ethernet, 1370 on a mesh over it. Without a tunnel it is 1450.
	MTU int

	// Vifs says that the hypervisor makes the devices of ports, as Xen does: OpenPort makes no tap.
	Vifs bool

	// Taken, when not nil, is told whenever it changes which public addresses lead to
	// no guest, for others have them: who does. It must not call the Fabric.
	Taken func(map[netip.Addr]string)

	// SiteProblems, when not nil, is told which site networks do not work on this host, by name. AddressesChanged is
	// called when the host gains or loses an address. Neither may call the Fabric.
	SiteProblems     func(map[string]error)
	AddressesChanged func()

	// Log is told what nobody waits for; default slog.Default().
	Log *slog.Logger

	removing bool // Remove turns no forwarding on
}

// complete fills in what was left to us.
func (o *Options) complete() error {
	if !o.Transit.IsValid() {
		o.Transit = fabric.Transit
	}
	if !o.Transit.Addr().Is4() || o.Transit.Bits() > 30 {
		return fmt.Errorf("transit prefix %s: must be IPv4 and large enough for two-address links", o.Transit)
	}
	if err := o.checkPublic(o.PublicRange); err != nil {
		return err
	}
	for _, p := range o.Reach {
		if !p.IsValid() {
			return errors.New("invalid CIDR in the list of networks that guests may reach")
		}
	}
	if a := o.Tunnel.Addr; a.IsValid() && !a.Is4() {
		return fmt.Errorf("tunnel address %s: must be IPv4", a)
	}
	if o.Log == nil {
		o.Log = slog.Default()
	}
	return nil
}

func (o *Options) checkPublic(p netip.Prefix) error {
	if p.IsValid() && p.Overlaps(o.Transit) {
		return fmt.Errorf("public prefix %s overlaps the transit prefix %s", p, o.Transit)
	}
	return nil
}

// A Tunnel says how other hosts' routers are reached: by VXLAN, on UDP port
// 4789, which this host then accepts from the hosts of Remotes and Exits only.
type Tunnel struct {
	// Addr is this host's IPv4 address in the network between hosts, on a device
	// that is there: other hosts' Remote.Host and Exit. Zero: there is no tunnel.
	Addr netip.Addr

	// Mesh tells that Addr's device is the hosts' alone: VXLAN is accepted by no
	// other, and guests reach nothing by it.
	Mesh bool
}

type routerKey struct{}

// WithRouterID returns ctx carrying the router a metadata request came through.
func WithRouterID(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, routerKey{}, id)
}

// RouterID returns the router a metadata request came through, or "".
func RouterID(ctx context.Context) string {
	id, _ := ctx.Value(routerKey{}).(string)
	return id
}

// CanFilter reports whether this host's kernel has nftables, and lets us ask.
func CanFilter() bool {
	_, err := new(nftables.Conn).ListTables()
	return err == nil
}

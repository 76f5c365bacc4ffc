// Package fabric says what one host's network is to be: a Config has a router
// (a network namespace) per VPC, a routed tap per guest interface, packet
// filters, address translation, DHCP, DNS and the way to the metadata service.
// A Network makes it so: linux.Fabric on a real host, sim.Network without one.
//
// Routers of the same VPC on several hosts are joined by VXLAN, from each host
// to each other that has a port of it, or by way of heads that pass packets on.
// What leads to the ports of other hosts, and to and from public networks, is
// said router by router:
//
//	                     Remotes                        Exit       Transit  Gateway, Publics
//	node, regime edge    hosts; other zones' by head    –          –        –
//	node, regime head    hosts; other zones' by head    own head   –        –
//	head, regime edge    own zone's; others' by heads   –          yes      –
//	head, regime head    own zone's; others' by heads   –          yes      yes
//
// In the regime edge each host has the public network and answers there for
// its own ports; in the regime head only the gateway does, and answers for the
// ports of its nodes.
//
// It knows routers, ports and filters; it knows nothing of accounts or
// instances.
package fabric

import (
	"context"
	"errors"
	"net/netip"
	"time"
)

// A Network makes the network of one host. Implementations: linux.Fabric,
// sim.Network. Methods are idempotent and may be called at once.
type Network interface {
	// Apply makes the network match c: routers, ports, filters, names. It
	// does all it can and returns all that failed, joined; what failed of one
	// router alone is a RouterError. Cost follows what
	// changed since the last Apply. A port's filters are in place before its
	// tap can pass a packet. Apply keeps c, so the caller must not modify it afterwards.
	Apply(ctx context.Context, c Config) error

	// Renew lets a host whose Config is Gated answer ARP and NDP for public addresses for d from now on; with 0 it
	// stops at once. It replaces what earlier calls allowed, those of an earlier process too, and also counts for a
	// Config that is applied later.
	Renew(ctx context.Context, d time.Duration) error

	// OpenPort makes a fresh tap for p wait in the host's own namespace, so
	// that a machine can open it. It is called before the machine starts.
	OpenPort(ctx context.Context, p Port) error

	// Plug moves the tap of port id, which a machine now has open, into its
	// router and lets traffic through. Apply does the same for ports it finds open.
	Plug(ctx context.Context, id string) error

	// Connections returns what the router of a port knows of its connections, for
	// SetConnections on another host, where its machine goes on. The port waits there, and
	// Plug has its router know them before a packet passes.
	Connections(ctx context.Context, id string) ([]byte, error)
	SetConnections(ctx context.Context, id string, all []byte) error

	// Stats returns the traffic counters of the port as its guest sees them.
	Stats(ctx context.Context, id string) (Stats, error)

	// Flows returns what ports that are Counted sent, and were sent, since the last call,
	// and reports whether that is all: what came before the first call is not known, nor
	// what a router does not tell for an error.
	Flows(ctx context.Context) ([]Flow, bool, error)

	// Readings returns how much has passed taps, since before eucad was started. The last
	// ones of routers that are gone come first, once.
	Readings(ctx context.Context) ([]Reading, error)

	// Close stops answering DHCP, DNS and metadata, and leaves routers and
	// traffic as they are: restarting eucad must not disturb a guest.
	Close() error
}

// A RouterError is what failed of one router. The others are not affected.
type RouterError struct {
	Router string // its id
	Err    error
}

func (e *RouterError) Error() string { return "router " + e.Router + ": " + e.Err.Error() }
func (e *RouterError) Unwrap() error { return e.Err }

// Concerns returns what of an error of Apply's stands in the way of a router:
// nil when all of it is about others.
func Concerns(err error, router string) error {
	switch e := err.(type) {
	case *RouterError:
		if e.Router != router {
			return nil
		}
	case interface{ Unwrap() []error }:
		var errs []error
		for _, err := range e.Unwrap() {
			errs = append(errs, Concerns(err, router))
		}
		return errors.Join(errs...)
	}
	return err
}

// Stats are counters since the tap was made, from the guest's point of view.
type Stats struct {
	RxBytes, RxPackets, TxBytes, TxPackets uint64
}

// A Flow is what a port sent, or was sent, of one kind: packets of one protocol from one address
// and port to another one.
type Flow struct {
	Port     string         // id
	Out      bool           `json:",omitempty"` // it sent them
	Src, Dst netip.AddrPort // port 0 where the protocol has none
	Protocol byte           // IP protocol number
	TCPFlags byte           `json:",omitempty"` // of all the packets: FIN, SYN and RST, and ACK of those with SYN
	Passed   Tally          `json:",omitzero"`
	Dropped  Tally          `json:",omitzero"` // by a security group or network ACL
}

// A Reading is how many bytes of one of TrafficKinds have passed a tap. One that is less than the
// one before, or follows on a Last one, has begun at 0 again.
type Reading struct {
	Tap, Kind string
	Bytes     uint64
	Last      bool
}

// TrafficKinds are what is counted, as the guest sees it: with addresses that are not of its VPC or
// a peered one, and with those in other zones.
var TrafficKinds = []string{"public-in", "public-out", "zones-in", "zones-out"}

// A Tally counts packets.
type Tally struct{ Packets, Bytes uint64 }

// Transit is the default of linux.Options.Transit, of RFC 6598's shared space.
var Transit = netip.MustParsePrefix("100.127.0.0/16")

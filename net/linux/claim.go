package linux

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/mdlayher/arp"
	"github.com/mdlayher/packet"
	"golang.org/x/sys/unix"

	"eucad/net/link"
)

// An address is probed so often, and so long is waited each time for who has it.
// RFC 5227 (section 1.1) takes seconds, for links that come up just then; ours
// have been up, and a guest waits.
const (
	probes    = 3
	probeWait = 100 * time.Millisecond
)

// claimAgain is after what time it is looked again whether an address that
// somebody else has is free.
const claimAgain = 10 * time.Second

// Claims say which public addresses are ours to answer for. On a network that
// others are in, too, an address is ours when nobody answers for it.
type claims struct {
	sure  map[netip.Addr]bool     // nobody else has it
	taken map[netip.Addr]stranger // who has it
	ask   map[netip.Addr]bool     // to be probed
	wake  chan struct{}           // when there is something in ask
	told  map[netip.Addr]string   // what Options.Taken was told last
}

// A stranger has an address that a guest was to have.
type stranger struct {
	name string // a MAC, or what it is to this host
	kept bool   // no guest may ever have it: there is nothing to probe
}

func newClaims() claims {
	return claims{sure: map[netip.Addr]bool{}, taken: map[netip.Addr]stranger{}, ask: map[netip.Addr]bool{},
		wake: make(chan struct{}, 1)}
}

// claim takes out of want the addresses that are not ours, or not yet known to be.
func (o *outside) claim(want map[netip.Addr]hop) error {
	gone := func(a netip.Addr) bool { _, ok := want[a]; return !ok }
	maps.DeleteFunc(o.sure, func(a netip.Addr, _ bool) bool { return gone(a) })
	maps.DeleteFunc(o.taken, func(a netip.Addr, _ stranger) bool { return gone(a) })
	maps.DeleteFunc(o.ask, func(a netip.Addr, _ bool) bool { return gone(a) })
	if len(want) == len(o.sure) { // as before
		return nil
	}
	kept, err := o.kept()
	fresh := false
	for a := range want {
		who, isKept := kept[a]
		switch {
		case isKept:
			delete(o.sure, a)
			delete(o.ask, a)
			o.taken[a] = stranger{who, true}
		case o.sure[a] || o.opt.PublicInterface == "" || o.proxy[a] && o.taken[a].name == "":
			// In the last case an earlier process has claimed it.
			o.sure[a] = true
			continue
		case !o.ask[a] && (o.taken[a].name == "" || o.taken[a].kept): // else it is asked for again in a while
			o.ask[a], fresh = true, true
		}
		delete(want, a)
	}
	if fresh {
		o.hurry()
	}
	return err
}

// kept returns the addresses that no guest may ever have: the host's own, and
// those of the gateways that it goes by.
func (o *outside) kept() (map[netip.Addr]string, error) {
	out := map[netip.Addr]string{}
	gateways, err := o.links.Gateways()
	for _, a := range gateways {
		out[a] = "a gateway of this host"
	}
	own, aerr := o.links.Networks()
	for _, p := range own {
		out[p.Addr()] = "this host itself"
	}
	return out, errors.Join(err, aerr)
}

// claimPublic probes what Apply would announce, until ctx ends.
func (f *Fabric) claimPublic(ctx context.Context) {
	again := time.NewTicker(claimAgain)
	defer again.Stop()
	for {
		late := false
		select {
		case <-ctx.Done():
			return
		case <-f.outside.wake:
		case <-again.C:
			late = true
		}
		f.mu.Lock()
		for a, who := range f.outside.taken {
			if late && !who.kept {
				f.outside.ask[a] = true
			}
		}
		ask := slices.Collect(maps.Keys(f.outside.ask))
		idle := len(ask)+len(f.outside.taken) == 0
		f.mu.Unlock()
		if idle {
			continue
		}
		taken, err := f.outside.arp().probe(ctx, ask)
		if err != nil && ctx.Err() == nil { // as while the device is down; nobody has lost an address by that
			f.opt.Log.Warn("cannot probe public addresses for conflicts; they stay inactive", "err", err)
			continue
		}
		f.mu.Lock()
		if !f.closed && ctx.Err() == nil {
			f.outside.settle(ask, taken)
			if err := f.outside.apply(f.routers); err != nil {
				f.opt.Log.Error("cannot configure public addresses", "err", err)
			}
		}
		f.mu.Unlock()
	}
}

// watchPublic probes addresses of guests again when somebody else speaks in their name
// (RFC 5227, section 2.4), until ctx ends.
func (f *Fabric) watchPublic(ctx context.Context) {
	again := time.NewTicker(claimAgain)
	defer again.Stop()
	for ctx.Err() == nil {
		err := f.hear(ctx)
		f.opt.Log.Debug("cannot monitor public addresses for conflicts", "err", err)
		select {
		case <-ctx.Done():
		case <-again.C:
		}
	}
}

// hear is watchPublic for as long as the public interface can be listened to.
func (f *Fabric) hear(ctx context.Context) error {
	c, ifi, err := f.outside.arp().dial()
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	for {
		p, err := readARP(c)
		if err != nil {
			return err
		}
		f.mu.Lock()
		if f.outside.sure[p.SenderIP] && !slices.Equal(p.SenderHardwareAddr, ifi.HardwareAddr) {
			f.outside.ask[p.SenderIP] = true // a host of the cloud that has it now will not answer
			f.outside.hurry()
		}
		f.mu.Unlock()
	}
}

// hurry has claimPublic look at ask.
func (o *outside) hurry() {
	select {
	case o.wake <- struct{}{}:
	default:
	}
}

// settle notes what a probe has found.
func (o *outside) settle(asked []netip.Addr, taken map[netip.Addr]net.HardwareAddr) {
	for _, a := range asked {
		if !o.ask[a] { // it is not wanted any more
			continue
		}
		delete(o.ask, a)
		if mac := taken[a]; mac != nil {
			delete(o.sure, a)
			o.taken[a] = stranger{name: mac.String()}
		} else {
			delete(o.taken, a)
			o.sure[a] = true
		}
	}
}

// An arpDevice is a device on which addresses are probed and announced.
type arpDevice struct {
	ns   *link.NS
	name string
}

func (o *outside) arp() arpDevice { return arpDevice{o.host, o.opt.PublicInterface} }

// probe returns who in the device's network has which of the addresses (RFC 5227,
// section 2.1.1). The kernel answers no probe for what it is a proxy of, so another
// host of the cloud, which had an address until now, is not taken for a stranger.
func (d arpDevice) probe(ctx context.Context, addrs []netip.Addr) (map[netip.Addr]net.HardwareAddr, error) {
	taken := map[netip.Addr]net.HardwareAddr{}
	if len(addrs) == 0 {
		return taken, nil
	}
	c, ifi, err := d.dial()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	asked := map[netip.Addr]bool{}
	for _, a := range addrs {
		asked[a] = true
	}
	for range probes {
		for _, a := range addrs {
			if err := sendARP(c, ifi, netip.IPv4Unspecified(), a); err != nil {
				return nil, err
			}
		}
		if err := c.SetReadDeadline(time.Now().Add(probeWait)); err != nil {
			return nil, err
		}
		for {
			p, err := readARP(c)
			if errors.Is(err, os.ErrDeadlineExceeded) {
				break
			}
			if err != nil {
				return nil, err
			}
			if asked[p.SenderIP] && p.SenderIP != p.TargetIP &&
				!slices.Equal(p.SenderHardwareAddr, ifi.HardwareAddr) {
				taken[p.SenderIP] = p.SenderHardwareAddr
			}
		}
	}
	return taken, nil
}

// gratuitous tells all neighbours on the device that the addresses are
// here now (RFC 5227, section 3).
func (d arpDevice) gratuitous(addrs []netip.Addr) error {
	c, ifi, err := d.dial()
	if err != nil {
		return err
	}
	defer c.Close()
	for _, a := range addrs {
		if err := sendARP(c, ifi, a, a); err != nil {
			return err
		}
	}
	return nil
}

// dial opens the device for ARP packets.
func (d arpDevice) dial() (c *packet.Conn, ifi *net.Interface, err error) {
	err = d.ns.Do(func() error {
		if ifi, err = net.InterfaceByName(d.name); err == nil {
			c, err = packet.Listen(ifi, packet.Datagram, unix.ETH_P_ARP, nil)
		}
		return err
	})
	if err != nil {
		return nil, nil, fmt.Errorf("ARP on %s: %w", d.name, err)
	}
	return c, ifi, nil
}

// readARP returns the next packet that is one; the zero Packet is none.
func readARP(c *packet.Conn) (p arp.Packet, err error) {
	buf := make([]byte, 128)
	n, _, err := c.ReadFrom(buf)
	if err != nil || p.UnmarshalBinary(buf[:n]) != nil {
		return arp.Packet{}, err
	}
	return p, nil
}

// sendARP asks all neighbours, in the name of from, who has the address.
func sendARP(c *packet.Conn, ifi *net.Interface, from, who netip.Addr) error {
	p, err := arp.NewPacket(arp.OperationRequest, ifi.HardwareAddr, from, net.HardwareAddr{0, 0, 0, 0, 0, 0}, who)
	if err != nil {
		return err
	}
	b, err := p.MarshalBinary()
	if err != nil {
		return err
	}
	_, err = c.WriteTo(b, &packet.Addr{HardwareAddr: net.HardwareAddr{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}})
	return err
}

// tell tells who is to know of it which addresses are taken, when that changed.
func (o *outside) tell() {
	now := make(map[netip.Addr]string, len(o.taken))
	for a, who := range o.taken {
		now[a] = who.name
	}
	if o.opt.Taken != nil && !maps.Equal(now, o.told) {
		o.opt.Taken(maps.Clone(now))
	}
	o.told = now
}

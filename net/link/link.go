// Package link makes network namespaces, devices, addresses and routes through
// netlink, without running other programs. Making what is there and removing
// what is not are no errors.
package link

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"

	"github.com/jsimonetti/rtnetlink/v2"
	"github.com/jsimonetti/rtnetlink/v2/driver"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"eucad/store/base/crash"
)

// A Conn works on the devices of one namespace. Its methods may be called at once.
type Conn struct {
	rt *rtnetlink.Conn
	ns *NS
}

// Dial returns a Conn for the namespace, which must stay open.
func (n *NS) Dial() (*Conn, error) {
	rt, err := rtnetlink.Dial(&netlink.Config{NetNS: n.FD(), Strict: true}) // strict: the kernel filters what it lists
	if err != nil {
		return nil, fmt.Errorf("netlink: %w", err)
	}
	return &Conn{rt, n}, nil
}

// Close closes the connection.
func (c *Conn) Close() error { return c.rt.Close() }

// effect does what others see after the process is gone; see package crash.
func effect(what, on string, do func() error) error {
	crash.Before(what, on)
	err := do()
	crash.After(what, on)
	return err
}

// A Device is a network device.
type Device struct {
	Index   uint32
	Name    string
	Kind    string // "veth", "wireguard", …; "" for a physical one
	Type    uint16 // of its link layer, such as unix.ARPHRD_ETHER
	Master  uint32 // the bridge or bond whose port it is, or 0
	Up      bool   // as set by an administrator
	Carrier bool   // of a tap: somebody has it open
	MTU     int
	MAC     net.HardwareAddr
	Alias   string // what its maker noted
	Stats   rtnetlink.LinkStats64
}

// Devices returns the namespace's devices.
func (c *Conn) Devices() ([]Device, error) {
	all, err := c.rt.Link.List()
	if err != nil {
		return nil, fmt.Errorf("list devices: %w", err)
	}
	var out []Device
	for _, m := range all {
		out = append(out, device(m))
	}
	return out, nil
}

func device(m rtnetlink.LinkMessage) Device {
	d := Device{Index: m.Index, Type: m.Type, Up: m.Flags&unix.IFF_UP != 0}
	if a := m.Attributes; a != nil {
		d.Name, d.MTU, d.MAC = a.Name, int(a.MTU), a.Address
		d.Carrier = a.Carrier != nil && *a.Carrier == 1
		if a.Info != nil {
			d.Kind = a.Info.Kind
		}
		if a.Master != nil {
			d.Master = *a.Master
		}
		if a.Alias != nil {
			d.Alias = *a.Alias
		}
		if a.Stats64 != nil {
			d.Stats = *a.Stats64
		}
	}
	return d
}

// Device returns the device of that name, and whether there is one.
func (c *Conn) Device(name string) (Device, bool, error) {
	msgs, err := c.rt.Execute(&rtnetlink.LinkMessage{Attributes: &rtnetlink.LinkAttributes{Name: name}},
		unix.RTM_GETLINK, netlink.Request)
	if errors.Is(err, unix.ENODEV) {
		return Device{}, false, nil
	}
	if err != nil {
		return Device{}, false, fmt.Errorf("device %s: %w", name, err)
	}
	for _, m := range msgs {
		if lm, ok := m.(*rtnetlink.LinkMessage); ok {
			return device(*lm), true, nil
		}
	}
	return Device{}, false, nil
}

// Delete removes the device of that name.
func (c *Conn) Delete(name string) error {
	d, ok, err := c.Device(name)
	if err != nil || !ok {
		return err
	}
	if err := effect("delete", name, func() error {
		return c.rt.Link.Delete(d.Index)
	}); err != nil && !errors.Is(err, unix.ENODEV) {
		return fmt.Errorf("delete %s: %w", name, err)
	}
	return nil
}

// Up sets the device up and, unless mtu is 0, its MTU.
func (c *Conn) Up(index uint32, mtu int) error {
	up := &rtnetlink.LinkMessage{Index: index, Flags: unix.IFF_UP, Change: unix.IFF_UP,
		Attributes: &rtnetlink.LinkAttributes{MTU: uint32(mtu)}}
	err := effect("set up", "a device", func() error { return c.rt.Link.Set(up) })
	if err != nil {
		return fmt.Errorf("set device %d up: %w", index, err)
	}
	return nil
}

// Down sets the device down.
func (c *Conn) Down(index uint32) error {
	down := &rtnetlink.LinkMessage{Index: index, Change: unix.IFF_UP}
	err := effect("set down", "a device", func() error { return c.rt.Link.Set(down) })
	if err != nil && !errors.Is(err, unix.ENODEV) {
		return fmt.Errorf("set device %d down: %w", index, err)
	}
	return nil
}

// Rename renames a device that is down.
func (c *Conn) Rename(index uint32, name string) error {
	rename := &rtnetlink.LinkMessage{Index: index, Attributes: &rtnetlink.LinkAttributes{Name: name}}
	if err := effect("rename", "a device", func() error { return c.rt.Link.Set(rename) }); err != nil {
		return fmt.Errorf("rename device %d to %s: %w", index, name, err)
	}
	return nil
}

// Move moves the device of that name into another namespace.
func (c *Conn) Move(name string, to *NS) error {
	d, ok, err := c.Device(name)
	if err == nil && !ok {
		err = os.ErrNotExist
	}
	if err == nil {
		move := &rtnetlink.LinkMessage{Index: d.Index,
			Attributes: &rtnetlink.LinkAttributes{NetNS: rtnetlink.NetNSForFD(uint32(to.FD()))}}
		err = effect("move", name, func() error { return c.rt.Link.Set(move) })
	}
	if err != nil {
		return fmt.Errorf("move %s: %w", name, err)
	}
	return nil
}

// Veth makes a cable: name here, and peer in the namespace far.
func (c *Conn) Veth(name, peer string, far *NS, mtu int) error {
	cable := &rtnetlink.LinkMessage{Attributes: &rtnetlink.LinkAttributes{
		Name: name, MTU: uint32(mtu),
		Info: &rtnetlink.LinkInfo{Kind: "veth", Data: &driver.Veth{PeerInfo: &rtnetlink.LinkMessage{
			Attributes: &rtnetlink.LinkAttributes{Name: peer, MTU: uint32(mtu), NetNS: rtnetlink.NetNSForFD(uint32(far.FD()))},
		}}},
	}}
	err := effect("make", name, func() error { return c.rt.Link.New(cable) })
	if err != nil {
		return fmt.Errorf("create %s–%s: %w", name, peer, err)
	}
	return nil
}

// Join is Veth with a MAC for each end.
func (c *Conn) Join(name, peer string, far *NS, mtu int, mac, peerMAC net.HardwareAddr) error {
	cable := &rtnetlink.LinkMessage{Attributes: &rtnetlink.LinkAttributes{
		Name: name, MTU: uint32(mtu), Address: mac,
		Info: &rtnetlink.LinkInfo{Kind: "veth", Data: &driver.Veth{PeerInfo: &rtnetlink.LinkMessage{
			Attributes: &rtnetlink.LinkAttributes{Name: peer, MTU: uint32(mtu), Address: peerMAC,
				NetNS: rtnetlink.NetNSForFD(uint32(far.FD()))},
		}}},
	}}
	if err := effect("make", name, func() error { return c.rt.Link.New(cable) }); err != nil {
		return fmt.Errorf("create %s–%s: %w", name, peer, err)
	}
	return nil
}

// Wireguard makes a WireGuard device, and reports whether the kernel knows how.
func (c *Conn) Wireguard(name string) (bool, error) {
	wg := &rtnetlink.LinkMessage{Attributes: &rtnetlink.LinkAttributes{Name: name,
		Info: &rtnetlink.LinkInfo{Kind: "wireguard"}}}
	err := effect("make", name, func() error { return c.rt.Link.New(wg) })
	if errors.Is(err, unix.EOPNOTSUPP) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("create %s: %w", name, err)
	}
	return true, nil
}

// DeleteAddress takes an address from the device.
func (c *Conn) DeleteAddress(index uint32, p netip.Prefix) error {
	ip := net.IP(p.Addr().AsSlice())
	m := &rtnetlink.AddressMessage{Family: family(p.Addr()), PrefixLength: uint8(p.Bits()), Index: index,
		Attributes: &rtnetlink.AddressAttributes{Address: ip, Local: ip}}
	err := effect("delete", "an address", func() error { return c.rt.Address.Delete(m) })
	if err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) {
		return fmt.Errorf("delete address %s: %w", p, err)
	}
	return nil
}

// AddAddress gives the device an address.
func (c *Conn) AddAddress(index uint32, p netip.Prefix) error {
	ip := net.IP(p.Addr().AsSlice())
	m := &rtnetlink.AddressMessage{Family: family(p.Addr()), PrefixLength: uint8(p.Bits()), Index: index,
		Attributes: &rtnetlink.AddressAttributes{Address: ip, Local: ip}}
	if p.Addr().Is6() {
		m.Attributes.Flags = unix.IFA_F_NODAD // it is good at once
	}
	err := effect("add", "an address", func() error { return c.rt.Address.New(m) })
	if err != nil && !errors.Is(err, unix.EEXIST) {
		return fmt.Errorf("add address %s: %w", p, err)
	}
	return nil
}

// Addresses returns the IPv4 addresses of the device.
func (c *Conn) Addresses(index uint32) ([]netip.Prefix, error) {
	return c.addresses(func(device uint32, a netip.Addr) bool { return device == index && a.Is4() })
}

// AddressesIPv6 returns the IPv6 addresses of the device, but for those that mean
// something on its link only.
func (c *Conn) AddressesIPv6(index uint32) ([]netip.Prefix, error) {
	return c.addresses(func(device uint32, a netip.Addr) bool {
		return device == index && a.Is6() && !a.IsLinkLocalUnicast()
	})
}

// Networks returns the addresses of all devices, each with its network: IPv4, and IPv6
// but for those that mean something on one link only.
func (c *Conn) Networks() ([]netip.Prefix, error) {
	return c.addresses(func(_ uint32, a netip.Addr) bool { return !a.Is6() || !a.IsLinkLocalUnicast() })
}

func (c *Conn) addresses(which func(device uint32, a netip.Addr) bool) ([]netip.Prefix, error) {
	all, err := c.rt.Address.List()
	if err != nil {
		return nil, fmt.Errorf("list addresses: %w", err)
	}
	var out []netip.Prefix
	for _, m := range all {
		ip := m.Attributes.Local
		if ip == nil { // as IPv6 has it, but on links of two
			ip = m.Attributes.Address
		}
		if a, ok := netip.AddrFromSlice(ip); ok && which(m.Index, a.Unmap()) {
			out = append(out, netip.PrefixFrom(a.Unmap(), int(m.PrefixLength)))
		}
	}
	return out, nil
}

func family(ip netip.Addr) uint8 {
	if ip.Is4() {
		return unix.AF_INET
	}
	return unix.AF_INET6
}

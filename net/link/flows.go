package link

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// Numbers of linux/netfilter/nfnetlink_conntrack.h.
const (
	ctGet    = unix.NFNL_SUBSYS_CTNETLINK<<8 | 1
	ctDelete = unix.NFNL_SUBSYS_CTNETLINK<<8 | 2

	ctaTupleOrig  = 1
	ctaTupleReply = 2
	ctaID         = 12
	ctaTupleIP    = 1
	ctaIPv4Src    = 1
	ctaIPv6Dst    = 4 // between them IPv4's destination and IPv6's source
)

// ForgetFlows makes the namespace forget the tracked connections that any
// of the addresses takes part in, before or after translation. What comes next
// of such a connection is judged as if it were new. The first address of a /80 of IPv6
// stands for all of that prefix.
func (n *NS) ForgetFlows(addrs map[netip.Addr]bool) error {
	if len(addrs) == 0 {
		return nil
	}
	c, err := netlink.Dial(unix.NETLINK_NETFILTER, &netlink.Config{NetNS: n.FD()})
	if err != nil {
		return fmt.Errorf("netlink: %w", err)
	}
	defer c.Close()
	var errs []error
	for _, family := range []byte{unix.AF_INET, unix.AF_INET6} {
		if hasFamily(addrs, family) {
			errs = append(errs, forgetFlows(c, family, func(data []byte) ([]byte, bool) { return flow(data, addrs) }))
		}
	}
	return errors.Join(errs...)
}

// forgetFlows deletes the connections that match selects and names.
func forgetFlows(c *netlink.Conn, family byte, match func(data []byte) (name []byte, ok bool)) error {
	all, err := listFlows(c, family)
	if err != nil {
		return err
	}
	var errs []error
	for _, m := range all {
		name, touched := match(m.Data)
		if !touched {
			continue
		}
		err := effect("forget", "a connection", func() error {
			_, err := c.Execute(netlink.Message{
				Header: netlink.Header{Type: ctDelete, Flags: netlink.Request | netlink.Acknowledge},
				Data:   append([]byte{m.Data[0], 0, 0, 0}, name...), // in its own family
			})
			return err
		})
		if err != nil && !errors.Is(err, unix.ENOENT) { // it may have ended
			errs = append(errs, fmt.Errorf("delete a tracked connection: %w", err))
		}
	}
	return errors.Join(errs...)
}

func listFlows(c *netlink.Conn, family byte) ([]netlink.Message, error) {
	all, err := c.Execute(netlink.Message{
		Header: netlink.Header{Type: ctGet, Flags: netlink.Request | netlink.Dump},
		Data:   []byte{family, 0, 0, 0}, // struct nfgenmsg
	})
	if err != nil {
		return nil, fmt.Errorf("list tracked connections: %w", err)
	}
	return all, nil
}

func hasFamily(addrs map[netip.Addr]bool, of byte) bool {
	for a := range addrs {
		if family(a) == of {
			return true
		}
	}
	return false
}

// flow returns the attributes that name a connection, and whether one of the
// addresses takes part in it.
func flow(data []byte, addrs map[netip.Addr]bool) (name []byte, touched bool) {
	if len(data) < 4 {
		return nil, false
	}
	attrs, err := netlink.UnmarshalAttributes(data[4:])
	if err != nil {
		return nil, false
	}
	var keep []netlink.Attribute
	for _, a := range attrs {
		switch a.Type &^ netlink.Nested {
		case ctaTupleOrig:
			keep = append(keep, a)
			touched = touched || tupleHas(a.Data, addrs)
		case ctaTupleReply:
			touched = touched || tupleHas(a.Data, addrs)
		case ctaID:
			keep = append(keep, a)
		}
	}
	name, err = netlink.MarshalAttributes(keep)
	return name, touched && err == nil
}

func tupleHas(data []byte, addrs map[netip.Addr]bool) bool {
	parts, err := netlink.UnmarshalAttributes(data)
	if err != nil {
		return false
	}
	for _, p := range parts {
		if p.Type&^netlink.Nested != ctaTupleIP {
			continue
		}
		ips, err := netlink.UnmarshalAttributes(p.Data)
		if err != nil {
			return false
		}
		for _, ip := range ips {
			if ip.Type < ctaIPv4Src || ip.Type > ctaIPv6Dst {
				continue
			}
			a, ok := netip.AddrFromSlice(ip.Data)
			if ok && (addrs[a] || a.Is6() && addrs[netip.PrefixFrom(a, 80).Masked().Addr()]) {
				return true
			}
		}
	}
	return false
}

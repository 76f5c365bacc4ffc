package link

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/jsimonetti/rtnetlink/v2"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// A Watcher reports changes to the devices and addresses of a namespace.
type Watcher struct {
	conn *netlink.Conn
}

// An Event is a change to a device or to an address. The zero Event stands for events that
// were lost or could not be read.
type Event struct {
	Device  string     // that was added, changed or removed
	Address netip.Addr // that was added or removed

	Forwarding bool // a forwarding sysctl has changed
}

// Watch returns a Watcher for the namespace.
func (n *NS) Watch() (*Watcher, error) {
	conn, err := netlink.Dial(unix.NETLINK_ROUTE, &netlink.Config{NetNS: n.FD(),
		Groups: unix.RTMGRP_LINK | unix.RTMGRP_IPV4_IFADDR | unix.RTMGRP_IPV6_IFADDR |
			1<<(unix.RTNLGRP_IPV4_NETCONF-1) | 1<<(unix.RTNLGRP_IPV6_NETCONF-1)})
	if err != nil {
		return nil, fmt.Errorf("watch devices: %w", err)
	}
	return &Watcher{conn}, nil
}

// Close ends a waiting Next.
func (w *Watcher) Close() error { return w.conn.Close() }

// Next waits for events.
func (w *Watcher) Next() ([]Event, error) {
	messages, err := w.conn.Receive()
	if errors.Is(err, unix.ENOBUFS) {
		return []Event{{}}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("watch devices: %w", err)
	}
	var events []Event
	for _, m := range messages {
		if m.Header.Type != unix.RTM_NEWNETCONF && m.Header.Type != unix.RTM_DELNETCONF {
			events = append(events, decodeEvent(m))
		} else if changesForwarding(m) {
			events = append(events, Event{Forwarding: true})
		}
	}
	return events, nil
}

// changesForwarding reports whether a netconf message has only a device's index and its forwarding. That of a new
// device has all settings.
func changesForwarding(m netlink.Message) bool {
	const header, forwarding = 4, 2 // struct netconfmsg and NETCONFA_FORWARDING of linux/netconf.h
	attrs, err := netlink.UnmarshalAttributes(m.Data[min(header, len(m.Data)):])
	return err == nil && len(attrs) == 2 && attrs[1].Type == forwarding
}

func decodeEvent(m netlink.Message) (e Event) {
	switch m.Header.Type {
	case unix.RTM_NEWLINK, unix.RTM_DELLINK:
		var l rtnetlink.LinkMessage
		if l.UnmarshalBinary(m.Data) == nil {
			e.Device = device(l).Name
		}
	case unix.RTM_NEWADDR, unix.RTM_DELADDR:
		var a rtnetlink.AddressMessage
		if a.UnmarshalBinary(m.Data) == nil && a.Attributes != nil {
			addr, _ := netip.AddrFromSlice(a.Attributes.Address)
			e.Address = addr.Unmap()
		}
	}
	return e
}

package link

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// More numbers of linux/netfilter/nfnetlink_conntrack.h and nf_conntrack_common.h.
const (
	ctNew = unix.NFNL_SUBSYS_CTNETLINK << 8

	ctaStatus    = 3
	ctaProtoInfo = 4
	ctaNatSrc    = 6
	ctaTimeout   = 7
	ctaMark      = 8
	ctaNatDst    = 13

	ctaTupleProto = 2
	ctaProtoNum   = 1
	ctaSrcPort    = 2
	ctaDstPort    = 3

	ctaNatIP      = 1 // of IPv4; of IPv6 it is ctaNatIPv6
	ctaNatIPv6    = 4
	ctaNatProto   = 3
	ctaNatPortMin = 1

	seenReply, assured, confirmed = 1 << 1, 1 << 2, 1 << 3 // of a status
)

// Flows returns the tracked connections of TCP and UDP that any of the addresses takes
// part in, as PutFlows takes them in another namespace.
func (n *NS) Flows(addrs map[netip.Addr]bool) (out [][]byte, err error) {
	c, err := netlink.Dial(unix.NETLINK_NETFILTER, &netlink.Config{NetNS: n.FD()})
	if err != nil {
		return nil, fmt.Errorf("netlink: %w", err)
	}
	defer c.Close()
	for _, family := range []byte{unix.AF_INET, unix.AF_INET6} {
		if !hasFamily(addrs, family) {
			continue
		}
		all, err := listFlows(c, family)
		if err != nil {
			return nil, err
		}
		for _, m := range all {
			if _, touched := flow(m.Data, addrs); !touched {
				continue
			}
			b, err := anew(m.Data[4:])
			if err != nil {
				return nil, fmt.Errorf("read a tracked connection: %w", err)
			}
			if b != nil {
				out = append(out, append([]byte{family, 0, 0, 0}, b...))
			}
		}
	}
	return out, nil
}

// PutFlows has the namespace know connections as if it had seen them begin.
func (n *NS) PutFlows(all [][]byte) error {
	if len(all) == 0 {
		return nil
	}
	c, err := netlink.Dial(unix.NETLINK_NETFILTER, &netlink.Config{NetNS: n.FD()})
	if err != nil {
		return fmt.Errorf("netlink: %w", err)
	}
	defer c.Close()
	var errs []error
	for _, b := range all {
		err := effect("put", "a connection", func() error {
			_, err := c.Execute(netlink.Message{Data: b,
				Header: netlink.Header{Type: ctNew, Flags: netlink.Request | netlink.Acknowledge | netlink.Create | netlink.Excl}})
			return err
		})
		if err != nil && !errors.Is(err, unix.EEXIST) {
			errs = append(errs, fmt.Errorf("add a tracked connection: %w", err))
		}
	}
	return errors.Join(errs...)
}

// anew returns the attributes that make a connection which the kernel has described; nil for
// one of another protocol. What is translated it wants to translate itself.
func anew(data []byte) ([]byte, error) {
	attrs, err := netlink.UnmarshalAttributes(data)
	if err != nil {
		return nil, err
	}
	var first, reply tuple
	e := netlink.NewAttributeEncoder()
	for _, a := range attrs {
		switch a.Type &^ netlink.Nested {
		case ctaTupleOrig:
			first, err = readTuple(a.Data)
		case ctaTupleReply:
			reply, err = readTuple(a.Data)
		case ctaProtoInfo, ctaTimeout, ctaMark:
			e.Bytes(a.Type, a.Data)
		case ctaStatus:
			if len(a.Data) == 4 {
				s := binary.BigEndian.Uint32(a.Data)&(seenReply|assured) | confirmed
				e.Bytes(a.Type, binary.BigEndian.AppendUint32(nil, s))
			}
		}
		if err != nil {
			return nil, err
		}
	}
	if first.protocol != unix.IPPROTO_TCP && first.protocol != unix.IPPROTO_UDP {
		return nil, nil
	}
	first.put(e, ctaTupleOrig)
	tuple{first.protocol, first.dst, first.src}.put(e, ctaTupleReply)
	if reply.dst != first.src {
		putNat(e, ctaNatSrc, reply.dst)
	}
	if reply.src != first.dst {
		putNat(e, ctaNatDst, reply.src)
	}
	return e.Encode()
}

// A tuple is what packets of one direction have in common.
type tuple struct {
	protocol byte
	src, dst end
}

// An end of a connection, as the kernel writes it.
type end struct{ addr, port string }

func readTuple(data []byte) (t tuple, err error) {
	parts, err := netlink.UnmarshalAttributes(data)
	if err != nil {
		return t, err
	}
	for _, p := range parts {
		all, err := netlink.UnmarshalAttributes(p.Data)
		if err != nil {
			return t, err
		}
		ip := p.Type&^netlink.Nested == ctaTupleIP
		for _, a := range all {
			switch v := string(a.Data); {
			case ip && a.Type%2 == 1: // of IPv4 or IPv6
				t.src.addr = v
			case ip:
				t.dst.addr = v
			case a.Type == ctaProtoNum && len(v) == 1:
				t.protocol = v[0]
			case a.Type == ctaSrcPort:
				t.src.port = v
			case a.Type == ctaDstPort:
				t.dst.port = v
			}
		}
	}
	return t, nil
}

func (t tuple) put(e *netlink.AttributeEncoder, kind uint16) {
	src := uint16(ctaIPv4Src)
	if len(t.src.addr) == 16 {
		src += 2
	}
	e.Nested(kind, func(e *netlink.AttributeEncoder) error {
		e.Nested(ctaTupleIP, func(e *netlink.AttributeEncoder) error {
			e.Bytes(src, []byte(t.src.addr))
			e.Bytes(src+1, []byte(t.dst.addr))
			return nil
		})
		e.Nested(ctaTupleProto, func(e *netlink.AttributeEncoder) error {
			e.Uint8(ctaProtoNum, t.protocol)
			e.Bytes(ctaSrcPort, []byte(t.src.port))
			e.Bytes(ctaDstPort, []byte(t.dst.port))
			return nil
		})
		return nil
	})
}

// putNat says what an end of a connection is translated to.
func putNat(e *netlink.AttributeEncoder, kind uint16, to end) {
	ip := uint16(ctaNatIP)
	if len(to.addr) == 16 {
		ip = ctaNatIPv6
	}
	e.Nested(kind, func(e *netlink.AttributeEncoder) error {
		e.Bytes(ip, []byte(to.addr))
		e.Nested(ctaNatProto, func(e *netlink.AttributeEncoder) error {
			e.Bytes(ctaNatPortMin, []byte(to.port))
			return nil
		})
		return nil
	})
}

package testguest

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
)

// Port is the TCP port at which a guest serves Fetch. It is that of SSH, which sites' firewalls are likeliest to allow.
const Port = 22

// FetchSize takes many full-size packets.
const FetchSize = 64 << 10

// Fetch checks that addr leads to the guest whose response to Hello was bootID.
func Fetch(ctx context.Context, addr netip.Addr, bootID string) error {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", netip.AddrPortFrom(addr, Port).String())
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	got := make([]byte, FetchSize)
	n, _ := io.ReadFull(c, got)
	switch {
	case !bytes.HasPrefix(Pattern(bootID), got[:n]):
		return fmt.Errorf("another machine answers at %s", addr)
	case n < FetchSize:
		return fmt.Errorf("a connection to %s stalled after %d bytes, as with a wrong MTU", addr, n)
	}
	return nil
}

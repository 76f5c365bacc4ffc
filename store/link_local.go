package store

import (
	"context"
	"net/netip"

	"eucad/store/cloud"
)

// Link-local addresses are unique in a VPC, whatever the subnet. The table private_address
// therefore has them without one.

// freeLinkLocal returns an address of cloud.LinkLocalRange that no interface of the VPC has.
func (tx Tx) freeLinkLocal(ctx context.Context, vpc string) (netip.Addr, error) {
	size := uint64(1)<<(32-cloud.LinkLocalRange.Bits()) - cloud.ReservedHead - cloud.ReservedTail
	for range maxRandomTries {
		b, n := cloud.LinkLocalRange.Addr().As4(), cloud.ReservedHead+randN(size)
		b[2], b[3] = byte(n>>8), byte(n)
		ip := netip.AddrFrom4(b)
		if owner, err := tx.hasPrivate(ctx, vpc, "", ip); err != nil || owner == "" {
			return ip, err
		}
	}
	return netip.Addr{}, cloud.Faultf("NetworkInterfaceLimitExceeded",
		"The VPC %s has too many network interfaces in IPv6-only subnets.", vpc)
}

package ec2

import (
	"context"
	"net/netip"

	"eucad/store"
	"eucad/store/cloud"
)

// Link-local addresses are unique in a VPC, whatever the subnet. The table private_address
// therefore has them without one.

// freeLinkLocal returns an address of cloud.LinkLocalRange that no interface of the VPC has.
func freeLinkLocal(ctx context.Context, tx store.Tx, vpc string) (netip.Addr, error) {
	size := uint64(1)<<(32-cloud.LinkLocalRange.Bits()) - cloud.ReservedHead - cloud.ReservedTail
	for range maxRandomTries {
		b, n := cloud.LinkLocalRange.Addr().As4(), cloud.ReservedHead+randN(size)
		b[2], b[3] = byte(n>>8), byte(n)
		ip := netip.AddrFrom4(b)
		if owner, err := hasPrivate(ctx, tx.Rx, vpc, "", ip); err != nil || owner == "" {
			return ip, err
		}
	}
	return netip.Addr{}, cloud.Faultf("NetworkInterfaceLimitExceeded",
		"The VPC %s has too many network interfaces in IPv6-only subnets.", vpc)
}

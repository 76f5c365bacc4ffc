package ec2

import (
	"context"
	"net/netip"

	"eucad/store"
	"eucad/store/cloud"
)

// LoseAddress takes the public address ip from an instance, for a machine of the
// site has it, and reports whether it led there. In place of one that the instance
// got by itself it gets another, if there is one; an Elastic IP leads nowhere until
// its owner associates it again.
func LoseAddress(ctx context.Context, tx store.Tx, instance string, ip netip.Addr, ofCloud netip.Prefix) (bool, error) {
	a, ok, err := FindAddress(ctx, tx.Rx, ip)
	if err != nil || !ok || a.InstanceID != instance {
		return false, err
	}
	if !a.Auto {
		return true, Disassociate(ctx, tx, a, ofCloud)
	}
	n, ok, err := Interfaces.Find(ctx, tx, a.InterfaceID)
	if err != nil || !ok {
		return false, err
	}
	r, err := PublicRange(ctx, tx.Rx, n.Zone, ofCloud)
	if err != nil {
		return false, err
	}
	other, err := FreePublicIP(ctx, tx, r) // while the lost one is still in somebody's hands
	if err != nil && cloud.FaultCode(err) != cloud.NoAddressLeft {
		return false, err
	}
	if err := Addresses.Delete(ctx, tx, a); err != nil || !other.IsValid() {
		return true, err
	}
	return true, Addresses.Add(ctx, tx, cloud.NewAutoAddress(&n, r, other))
}

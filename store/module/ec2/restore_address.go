package ec2

import (
	"cmp"
	"context"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// keepAddressesMoved takes Elastic IPs off the interfaces that they have left, and then repeats their moves. Two steps
// are needed, because addresses may have been swapped.
func keepAddressesMoved(ctx context.Context, r *store.Restoration) error {
	var moved []cloud.Address
	err := store.EachRestored(ctx, r, Addresses, func(a, newest *cloud.Address) error {
		if a.Auto || newest != nil && newest.InterfaceID == a.InterfaceID && newest.PrivateIP == a.PrivateIP {
			return nil
		}
		// A balancer that returns cannot do without its address.
		if n, _, err := Interfaces.Find(ctx, r, a.InterfaceID); err != nil || n.Manager != "" {
			return err
		}
		if newest != nil {
			moved = append(moved, *newest)
		}
		a.Disassociate()
		return Addresses.Put(ctx, r.Tx, *a)
	})
	for _, a := range moved {
		if moveErr := repeatAssociation(ctx, r.Tx, a); !store.Damaged(moveErr) {
			err = cmp.Or(err, moveErr)
		}
	}
	return err
}

// repeatAssociation stores the newest version of an Elastic IP, if the backup has its private address.
func repeatAssociation(ctx context.Context, tx store.Tx, a cloud.Address) error {
	n, ok, err1 := Interfaces.Find(ctx, tx, a.InterfaceID)
	others, err2 := AddressesOfInterface(ctx, tx.Rx, a.InterfaceID)
	if err := cmp.Or(err1, err2); err != nil || !ok || n.Manager != "" || !slices.Contains(n.IPv4(), a.PrivateIP) {
		return err
	}
	if i := slices.IndexFunc(others, func(o cloud.Address) bool { return o.PrivateIP == a.PrivateIP }); i >= 0 {
		if !others[i].Auto { // the operator has brought it back
			return nil
		}
		if err := Addresses.Delete(ctx, tx, others[i]); err != nil {
			return err
		}
	}
	a.InstanceID = n.InstanceID
	return Addresses.Put(ctx, tx, a)
}

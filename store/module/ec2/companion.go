package ec2

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// EnsureCompanion returns the account that owns a tenant's service guests, and creates it with its VPC if necessary.
// It has no keys, and no limits of its own: the tenant's apply.
func EnsureCompanion(ctx context.Context, tx store.Tx, tenant *cloud.Account, zones []string) (cloud.Account, error) {
	a, ok, err := tx.Companion(ctx, tenant)
	if ok || err != nil {
		return a, err
	}
	if a, err = tx.AddAccount(ctx, cloud.CompanionName(tenant.Name)); err != nil {
		return a, err
	}
	a.Tenant, a.Limits.Unlimited = tenant.ID, true
	if err := store.Accounts.Put(ctx, tx, a); err != nil {
		return a, err
	}
	// A default VPC follows the cloud's zones. Its hosts masquerade guests, so those need no public address.
	n := cloud.NewDefaultNetwork(a.ID, zones)
	n.Group.Rules = cloud.AllowAllEgress(n.Vpc) // guests must not reach each other
	if err := AddNetwork(ctx, tx, &n); err != nil {
		return a, err
	}
	return a, tx.PutTag(ctx, a.ID, cloud.Tag{ResourceID: n.Vpc.ID, Key: cloud.AWSNamesTag, Value: cloud.AWSNamesGlobal})
}

// PeerNetwork has the addresses at which durable service guests reach each other. AWS keeps this block for the same
// purpose, so tenants' VPCs do not use it.
var PeerNetwork = netip.MustParsePrefix("198.19.0.0/16")

// EnsurePeerSubnet returns a companion's subnet of PeerNetwork in a zone, and creates it with its VPC if necessary.
// That VPC leads nowhere else, and no rule of the tenant applies in it.
func EnsurePeerSubnet(ctx context.Context, tx store.Tx, companion, zone string) (s cloud.Subnet, _ error) {
	vpcs, err := Vpcs.List(ctx, tx, companion)
	if err != nil {
		return s, err
	}
	at := slices.IndexFunc(vpcs, func(v cloud.Vpc) bool { return v.CIDR == PeerNetwork })
	if at < 0 {
		n := cloud.NewNetwork(companion, PeerNetwork)
		if err := AddNetwork(ctx, tx, &n); err != nil {
			return s, err
		}
		return EnsurePeerSubnet(ctx, tx, companion, zone)
	}
	have, err := SubnetsOfVpc(ctx, tx.Rx, vpcs[at].ID)
	if n := slices.IndexFunc(have, func(s cloud.Subnet) bool { return s.Zone == zone }); n >= 0 {
		return have[n], nil
	}
	if err != nil {
		return s, err
	}
	s = cloud.DefaultSubnets(vpcs[at], have, []string{zone})[0]
	s.Default, s.MapPublic = false, false
	err = AddSubnet(ctx, tx, vpcs[at], &s)
	return s, err
}

var liveInstances = Instances.Where("account_id = ? AND state <> 'terminated'")

// ServiceGuests returns those of a companion that are not terminated.
func ServiceGuests(ctx context.Context, r store.Reader, companion string) ([]cloud.Instance, error) {
	return Instances.Query(ctx, r, liveInstances, companion)
}

// EndServiceGuest terminates a service guest at once, if it still exists. Only operators see why.
func EndServiceGuest(ctx context.Context, tx store.Tx, id, why string) error {
	i, ok, err := Instances.Find(ctx, tx, id)
	if !ok || i.Service == nil {
		return err
	}
	const code = "Server.ScheduledStop"
	return EndInstanceNow(ctx, tx, &i, &cloud.StateReason{Code: code, Message: code + ": " + why})
}

// followTenant ends the disposable guests of a suspended account, because its functions could otherwise keep running.
func followTenant(ctx context.Context, tx store.Tx, account string, s store.Suspension) error {
	if s == store.Resumed {
		return nil
	}
	tenant, _, err := store.Accounts.Find(ctx, tx, account)
	companion, ok, findErr := tx.Companion(ctx, &tenant)
	if !ok {
		return cmp.Or(err, findErr)
	}
	guests, err := ServiceGuests(ctx, tx, companion.ID)
	for _, i := range slices.DeleteFunc(guests, func(i cloud.Instance) bool { return i.Ending() || !i.Disposable() }) {
		err = cmp.Or(err, EndServiceGuest(ctx, tx, i.ID, "its tenant is suspended"))
	}
	return err
}

// partnerNodes returns where the guests are, or are going, that back up a durable service guest. They share its
// reservation.
func partnerNodes(ctx context.Context, rx store.Rx, i *cloud.Instance) (nodes []cloud.Stray, _ error) {
	if i.Service == nil {
		return nil, nil
	}
	all, err := InstancesOfReservation(ctx, rx, i.AccountID, i.ReservationID)
	for _, other := range all {
		if other.ID != i.ID && other.Holds() {
			nodes = append(nodes, cloud.Stray{Node: other.Node}, cloud.Stray{Node: other.Next()})
		}
	}
	return nodes, err
}

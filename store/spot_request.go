package store

import (
	"context"

	"eucad/store/cloud"
)

// KindSpotRequest is the kind of SpotRequests.
const KindSpotRequest Kind = "spot_request"

// SpotRequests are the requests behind all Spot instances.
var SpotRequests = BuildTable(
	Noun{Kind: KindSpotRequest, Prefixes: []string{"sir"}, Describe: "DescribeSpotInstanceRequests",
		Uses:        []Use{{"'" + cloud.QuotaSpotVCPUs + "'", "row.cpus"}},
		NotForHosts: "plans list only the instance"},
	func(r *cloud.SpotRequest) (id, account string) { return r.ID, r.AccountID },
	Column[cloud.SpotRequest]{"cpus", func(r *cloud.SpotRequest) any {
		if r.State != cloud.SpotOpen {
			return 0
		}
		return r.CPUs
	}},
	Column[cloud.SpotRequest]{"due", func(r *cloud.SpotRequest) any {
		if at, ok := r.Due(); ok {
			return at.UnixMilli()
		}
		return nil
	}},
	Column[cloud.SpotRequest]{"bid_type", func(r *cloud.SpotRequest) any {
		if r.Waits() || r.InstanceState == cloud.Running {
			return r.Type
		}
		return nil
	}},
	Column[cloud.SpotRequest]{"max_price", func(r *cloud.SpotRequest) any { return millionths(r.MaxPrice) }},
	Column[cloud.SpotRequest]{"launch_group", launchGroupColumn},
).stated(func(r *cloud.SpotRequest) string { return r.State }).Table()

// instanceVCPUs is the quota that an instance counts against. Only Spot instances can be preempted or be leaving.
const instanceVCPUs = "CASE WHEN row.preemption IN ('spot', 'leaving') THEN '" + cloud.QuotaSpotVCPUs + "' ELSE '" +
	cloud.QuotaVCPUs + "' END"

// followSpotRequest updates the request of an instance that is being written. Both change in one transaction, so a
// crash can neither leave a request open beside its instance nor lose the end of the instance.
func (tx Tx) followSpotRequest(ctx context.Context, w Writing, i *cloud.Instance) error {
	if !i.IsSpot() || w != Replacing {
		return nil
	}
	r, ok, err := SpotRequests.Find(ctx, tx, i.Spot.RequestID)
	if err != nil || !ok || r.InstanceID != i.ID || !r.Follow(i, tx.Now()) {
		return err
	}
	return SpotRequests.Put(ctx, tx, r)
}

var spotRequestsDue = SpotRequests.Where("id IN (SELECT id FROM spot_request WHERE due <= ?)")

// SpotRequestsDue returns the requests of all accounts that need work now; see cloud.SpotRequest.Due.
func (rx Rx) SpotRequestsDue(ctx context.Context) ([]cloud.SpotRequest, error) {
	return SpotRequests.Query(ctx, rx, spotRequestsDue, rx.Now().UnixMilli())
}

// SpotTypesInUse returns the instance types of running Spot instances and waiting requests, in order.
func (rx Rx) SpotTypesInUse(ctx context.Context) ([]string, error) {
	return rx.texts(ctx, `SELECT DISTINCT bid_type FROM spot_request WHERE bid_type IS NOT NULL ORDER BY 1`)
}

// LoseSpot interrupts a Spot instance whose node is lost and fenced, and for which no other node has room. Its guest
// is gone, so there is no notice period. Waiting would keep its request from launching a replacement in another zone.
func (tx Tx) LoseSpot(ctx context.Context, i *cloud.Instance) error {
	if err := tx.Interrupt(ctx, i, cloud.CauseCapacity, "its node "+i.Node+" is lost, and no other has room"); err != nil {
		return err
	}
	if err := tx.Reclaim(ctx, i); err != nil {
		return err
	}
	if err := tx.MoveInstance(ctx, i, ""); err != nil {
		return err
	}
	return Instances.Put(ctx, tx, *i)
}

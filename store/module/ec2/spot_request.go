package ec2

import (
	"context"

	"eucad/store"
	"eucad/store/cloud"
)

// KindSpotRequest is the kind of SpotRequests.
const KindSpotRequest store.Kind = "spot_request"

// SpotRequests are the requests behind all Spot instances.
var SpotRequests = store.BuildTable(
	store.Noun{Kind: KindSpotRequest, Prefixes: []string{"sir"}, Describe: "DescribeSpotInstanceRequests",
		Uses:        []store.Use{{Kind: "'" + cloud.QuotaSpotVCPUs + "'", N: "row.cpus"}},
		NotForHosts: "plans list only the instance"},
	func(r *cloud.SpotRequest) (id, account string) { return r.ID, r.AccountID },
	column("cpus", func(r *cloud.SpotRequest) any {
		if r.State != cloud.SpotOpen {
			return 0
		}
		return r.CPUs
	}),
	column("due", func(r *cloud.SpotRequest) any {
		if at, ok := r.Due(); ok {
			return at.UnixMilli()
		}
		return nil
	}),
	column("bid_type", func(r *cloud.SpotRequest) any {
		if r.Waits() || r.InstanceState == cloud.Running {
			return r.Type
		}
		return nil
	}),
	column("max_price", func(r *cloud.SpotRequest) any { return millionths(r.MaxPrice) }),
	column("launch_group", launchGroupColumn),
).Stated(func(r *cloud.SpotRequest) string { return r.State }).Table()

// instanceVCPUs is the quota that an instance counts against. Only Spot instances can be preempted or be leaving.
const instanceVCPUs = "CASE WHEN row.preemption IN ('spot', 'leaving') THEN '" + cloud.QuotaSpotVCPUs + "' ELSE '" +
	cloud.QuotaVCPUs + "' END"

// followSpotRequest updates the request of an instance that is being written. Both change in one transaction, so a
// crash can neither leave a request open beside its instance nor lose the end of the instance.
func followSpotRequest(ctx context.Context, tx store.Tx, w store.Writing, i *cloud.Instance) error {
	if !i.IsSpot() || w != store.Replacing {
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
func SpotRequestsDue(ctx context.Context, rx store.Rx) ([]cloud.SpotRequest, error) {
	return SpotRequests.Query(ctx, rx, spotRequestsDue, rx.Now().UnixMilli())
}

// SpotTypesInUse returns the instance types of running Spot instances and waiting requests, in order.
func SpotTypesInUse(ctx context.Context, rx store.Rx) ([]string, error) {
	return rx.Column(ctx, `SELECT DISTINCT bid_type FROM spot_request WHERE bid_type IS NOT NULL ORDER BY 1`)
}

// LoseSpot interrupts a Spot instance whose node is lost and fenced, and for which no other node has room. Its guest
// is gone, so there is no notice period. Waiting would keep its request from launching a replacement in another zone.
func LoseSpot(ctx context.Context, tx store.Tx, i *cloud.Instance) error {
	if err := Interrupt(ctx, tx, i, cloud.CauseCapacity,
		"its node "+i.Node+" is lost, and no other has room"); err != nil {
		return err
	}
	if err := Reclaim(ctx, tx, i); err != nil {
		return err
	}
	if err := MoveInstance(ctx, tx, i, ""); err != nil {
		return err
	}
	return Instances.Put(ctx, tx, *i)
}

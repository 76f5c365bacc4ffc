package selfcheck

import (
	"context"
	"errors"
	"fmt"

	"eucad/api/serviceguest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// serviceGuest starts one from the base pack. Its supervisor accepts its identity only once it has a DHCP lease and has
// formatted its scratch disk.
func (r *run) serviceGuest(ctx context.Context, n *node) result {
	if n.Kind == cloud.Xen || n.Kind == cloud.XenPV {
		return skipped("Xen cannot run service guests")
	}
	// Start would first store the supervisor, which a cloud without functions does not need.
	err := r.db.Read(ctx, func(rx store.Rx) error { return r.Guests.CheckPack(ctx, rx, "") })
	if cloud.FaultCode(err) == serviceguest.NoPack {
		return skipped("the pack %s, which functions need, is not imported; see eucad pack import --help", cloud.BasePack)
	}
	timely, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	g, err := r.Guests.Start(timely, serviceguest.Spec{Tenant: r.account.ID, Service: "selftest", Node: n.Name,
		Size: serviceguest.Size{CPUs: 1, MemoryMiB: 512, ScratchGiB: 4}})
	if f, ok := errors.AsType[*cloud.Fault](err); ok && f.Code == serviceguest.NoCapacity {
		return skipped("no capacity for a service guest: %s", f.Detail)
	}
	if err != nil {
		return failed(err, "import a current base pack, and %s", seeLog)
	}
	g.End("its self-test has passed")
	if err := r.await(ctx, r.checkTime(), func(rx store.Rx) (bool, error) { // the migration needs its capacity
		i, _, err := ec2.Instances.Find(ctx, rx, g.ID)
		return i.State == cloud.Terminated, err
	}); err != nil {
		return failed(fmt.Errorf("the service guest %s was not removed: %w", g.ID, err), seeLog)
	}
	return passed("from the pack %s", cloud.BasePack)
}

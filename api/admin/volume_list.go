package admin

import (
	"cmp"
	"context"
	"net/http"
	"path/filepath"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A Volume is an EBS volume as operators see it.
type Volume struct {
	ID        string   `json:"id"`
	Name      string   `json:"name,omitempty"` // its Name tag
	Account   string   `json:"account"`        // its name
	AccountID string   `json:"account_id"`
	Zone      string   `json:"zone"`
	Pool      string   `json:"pool"` // see poolName
	Type      string   `json:"type"`
	SizeGiB   int64    `json:"size_gib"`
	State     string   `json:"state"`
	Impaired  bool     `json:"impaired,omitempty"`  // it cannot complete I/O
	Instances []string `json:"instances,omitempty"` // more than one only with Multi-Attach
}

// onlyPool stands for the pool of a zone that has only one. The store does not have its location.
const onlyPool = "default"

// poolName returns the location of a volume's pool, onlyPool, "node:NAME" for a node-local one, or "" if it is unknown.
func poolName(set ec2.PoolSet, v *cloud.Volume) string {
	switch {
	case v.Pool == cloud.PoolNode:
		return "node:" + v.Node
	case len(set.Pools) == 0:
		return onlyPool
	case !set.Several():
		return set.Pools[0].Location
	}
	pool, _ := set.Find(set.Home(v))
	return pool.Location
}

func attachedTo(v *cloud.Volume) (ids []string) {
	for _, a := range v.Attachments() {
		ids = append(ids, a.InstanceID)
	}
	return ids
}

// listVolumes answers GET /volumes with the parameters account and pool. Like DescribeVolumes, it leaves out instance
// store and the Recycle Bin.
func (s *Server) listVolumes(r *http.Request) (list []Volume, err error) {
	ctx, pool := r.Context(), r.FormValue("pool")
	account, err := s.accountID(r)
	if err != nil {
		return nil, err
	}
	sets := map[string]ec2.PoolSet{}
	var aliases cloud.ZoneAliases
	var statuses []ec2.VolumeStatus
	err = s.DB.Read(ctx, func(rx store.Rx) (err error) {
		for _, zone := range s.Clusters() {
			sets[zone], err = ec2.PoolsOf(ctx, rx, zone)
			if err != nil {
				return err
			}
		}
		if aliases, err = ec2.ZoneAliases(ctx, rx); err != nil {
			return err
		}
		var volumes []cloud.Volume
		if account == "" {
			volumes, err = ec2.Volumes.All(ctx, rx)
		} else {
			volumes, err = volumesOfTenant(ctx, rx, account)
		}
		if err == nil {
			statuses, err = ec2.VolumeStatuses(ctx, rx, volumes)
		}
		return err
	})
	if err == nil && pool != "" && pool != onlyPool {
		err = s.locatePool(ctx, sets, pool)
	}
	if err != nil {
		return nil, err
	}
	list = []Volume{}
	for _, v := range statuses {
		in := poolName(sets[aliases.Cluster(v.Zone)], &v.Volume)
		if !v.Hidden() && (pool == "" || filepath.Clean(in) == filepath.Clean(pool)) {
			list = append(list, Volume{ID: v.ID, AccountID: v.AccountID, Zone: v.Zone, Pool: in, Type: v.Type,
				SizeGiB: v.SizeGiB, State: string(v.State), Impaired: !v.ImpairedSince().IsZero(),
				Instances: attachedTo(&v.Volume)})
		}
	}
	return list, s.DB.Read(ctx, func(rx store.Rx) error { return nameVolumes(ctx, rx, list) })
}

// volumesOfTenant includes those of its databases.
func volumesOfTenant(ctx context.Context, rx store.Rx, tenant string) (all []cloud.Volume, _ error) {
	accounts, err := withCompanion(ctx, rx, tenant)
	for _, account := range accounts {
		volumes, listErr := ec2.Volumes.List(ctx, rx, account)
		all, err = append(all, volumes...), cmp.Or(err, listErr)
	}
	return all, err
}

// locatePool asks the zones with only one pool where that is, and fails unless some zone has a pool at this location.
func (s *Server) locatePool(ctx context.Context, sets map[string]ec2.PoolSet, location string) (err error) {
	found := false
	for zone, set := range sets {
		if len(set.Pools) == 0 {
			if set, _, err = s.poolsOf(ctx, zone); err != nil {
				return unlistedPools(zone, err)
			}
			sets[zone] = set
		}
		found = found || slices.ContainsFunc(set.Pools, func(p ec2.StoragePool) bool {
			return filepath.Clean(p.Location) == filepath.Clean(location)
		})
	}
	if !found {
		return cloud.Faultf(cloud.NoSuchEntity, "There is no volume pool %q; see eucad pool list.", cloud.Clip(location))
	}
	return nil
}

func nameVolumes(ctx context.Context, rx store.Rx, list []Volume) error {
	all := make([]owned, len(list))
	for at, v := range list {
		all[at] = owned{v.AccountID, v.ID}
	}
	found, err := namesOfOwned(ctx, rx, all)
	tenants, tenantsErr := tenantsOf(ctx, rx, all, func(o *owned) string { return o.account })
	for at, v := range list {
		list[at].AccountID = cmp.Or(tenants[v.AccountID], v.AccountID)
		list[at].Account, list[at].Name = names(found.Accounts).of(v.AccountID), found.Resources[v.ID]
	}
	return cmp.Or(err, tenantsErr)
}

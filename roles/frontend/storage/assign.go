package storage

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Assign answers a server that is about to take a volume; see volume.Assigner. zone is that of the server, or "" if it
// runs in this process.
func Assign(ctx context.Context, db *store.DB, zone string, a volume.Assignment) (epoch uint64, err error) {
	var elsewhere error
	err = db.Write(ctx, func(tx store.Tx) error {
		aliases, err := ec2.ZoneAliases(ctx, tx.Rx)
		if err != nil {
			return err
		}
		v, ok, err := ec2.Volumes.Find(ctx, tx, a.Volume)
		switch {
		case err != nil:
			return err
		case !ok && a.Orphan:
			epoch = a.Above + 1
			return nil
		case !ok || zone != "" && zone != aliases.Cluster(v.Zone):
			return fmt.Errorf("%.80s is not in the cloud's records: %w", a.Volume, block.ErrMoved)
		}
		k, _, err := ec2.Clusters.Find(ctx, tx, aliases.Cluster(v.Zone))
		if err != nil {
			return err
		}
		server := k.Pool().ServerOf(&v)
		if server == "" && zone == "" { // a cloud of one host records no servers
			server = a.Host
		}
		if server != a.Host || v.NextServer != "" {
			return fmt.Errorf("%s is served by %s, or is moving: %w", v.ID, server, block.ErrMoved)
		}
		set, err := ec2.PoolsOf(ctx, tx.Rx, v.Zone)
		if err != nil {
			return err
		}
		if home, _ := set.Find(set.Home(&v)); v.MayCreate() && !set.Reaches(server, home.ID) {
			elsewhere = fmt.Errorf("%s belongs in %s, which %s serves: %w", v.ID, home.Location, home.Hosts[0], block.ErrMoved)
			return setServer(ctx, tx, v, home.Hosts[0])
		}
		if epoch = v.ServerEpoch; v.Server == server && epoch > a.Above {
			return nil
		}
		epoch = max(epoch, a.Above) + 1
		v.Server, v.ServerEpoch = server, epoch
		return ec2.Volumes.Put(ctx, tx, v)
	})
	return epoch, cmp.Or(err, elsewhere)
}

// PinVolumes assigns a zone's existing volumes to its only server, before others can join it. They then move only by
// a handover, which keeps their pending snapshots and cached bases.
func PinVolumes(ctx context.Context, tx store.Tx, zone, host string) error {
	all, err := ec2.VolumesServedIn(ctx, tx.Rx, zone)
	for _, v := range all {
		if err == nil && v.Server != host {
			err = setServer(ctx, tx, v, host)
		}
	}
	return err
}

// setServer gives a volume another server, and has the nodes of its instances told.
func setServer(ctx context.Context, tx store.Tx, v cloud.Volume, host string) error {
	v.Server, v.ServerEpoch, v.NextServer = host, v.ServerEpoch+1, ""
	if err := ec2.Volumes.Put(ctx, tx, v); err != nil {
		return err
	}
	for _, a := range v.Attachments() {
		i, ok, err := ec2.Instances.Find(ctx, tx, a.InstanceID)
		if err == nil && ok {
			err = ec2.Instances.Put(ctx, tx, i)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// groups returns the sets of volumes that must share a server: those of an instance, because they are snapshotted and
// live-migrated at one instant, and so those of all instances that share a multi-attach volume.
func groups(all []cloud.Volume) (out [][]cloud.Volume) {
	ofInstance := map[string][]int{}
	for n := range all {
		for _, a := range all[n].Attachments() {
			ofInstance[a.InstanceID] = append(ofInstance[a.InstanceID], n)
		}
	}
	seen := make([]bool, len(all))
	for first := range all {
		var group []cloud.Volume
		for next := []int{first}; len(next) > 0; next = next[1:] {
			n := next[0]
			if seen[n] {
				continue
			}
			seen[n], group = true, append(group, all[n])
			for _, a := range all[n].Attachments() {
				next = append(next, ofInstance[a.InstanceID]...)
			}
		}
		if group != nil {
			out = append(out, group)
		}
	}
	return out
}

// servers is the state of a pool's servers. One that is neither up nor down keeps its volumes, but gets no more.
type servers struct {
	pool              cloud.VolumePool
	set               ec2.PoolSet
	up, down, drained map[string]bool
	load              map[string]int // volumes
}

// choose returns the best server for a group of volumes, or "" if there is none.
func (s servers) choose(group []cloud.Volume) string {
	var current, nodes []string
	for _, v := range group {
		if host := s.pool.ServerOf(&v); s.pool.Has(host) && !s.down[host] {
			current = append(current, host)
		}
		for _, a := range v.Attachments() {
			nodes = append(nodes, a.Holder)
		}
	}
	idle := slices.DeleteFunc(slices.Clone(s.pool.Servers), func(host string) bool { return !s.up[host] })
	slices.SortStableFunc(idle, func(a, b string) int { return s.load[a] - s.load[b] })
	candidates := s.withPools(slices.Concat(current, idle), group)
	for _, prefer := range []func(host string) bool{
		func(host string) bool { return slices.Contains(nodes, host) },
		func(host string) bool { return !s.drained[host] },
		func(string) bool { return true },
	} {
		if n := slices.IndexFunc(candidates, prefer); n >= 0 {
			return candidates[n]
		}
	}
	return ""
}

// withPools returns the hosts that have the pools of a group, and if any can, also those of its moves.
func (s servers) withPools(hosts []string, group []cloud.Volume) []string {
	var homes, moves []string
	for _, v := range group {
		homes, moves = append(homes, s.set.Home(&v)), append(moves, poolsOfMove(&v)...)
	}
	hosts, _ = split(hosts, func(host string) bool { return s.set.Reaches(host, homes...) })
	if movers, _ := split(hosts, func(host string) bool { return s.set.Reaches(host, moves...) }); len(movers) > 0 {
		return movers
	}
	return hosts
}

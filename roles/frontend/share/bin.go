package share

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"eucad/roles/frontend/recycle"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// BinUsage is the recycle.UsageFunc. The bin decides by the same holdings as the Guard.
func (g *Guard) BinUsage(ctx context.Context, name, pool string) (u recycle.Usage, err error) {
	if name == "" {
		return g.stateUsage(ctx)
	}
	z := &zone{name: name, pool: ec2.StoragePool{ID: pool}}
	_, s, usage, err := g.measure(ctx, z)
	if err != nil || usage == nil {
		return u, err
	}
	p, err := g.countPool(ctx, z, s, usage)
	if err != nil {
		return u, err
	}
	entries := map[string]int64{}
	for _, v := range p.volumes {
		if v.Recycled.InSafetyNet() {
			entries[v.ID] = usage.Bytes[v.ID]
		}
	}
	if p.local {
		err = g.addBinnedSnapshots(ctx, entries)
	}
	return s.binUsage(entries, p.held, p.limits, usage.Deficit), err
}

func (g *Guard) stateUsage(ctx context.Context) (u recycle.Usage, err error) {
	if len(g.localPools()) > 0 { // they decide, for volumes and snapshots together
		return u, nil
	}
	s, _ := g.stateSpace()
	held, err := g.stateHoldings(ctx, s)
	if err != nil {
		return u, err
	}
	entries := map[string]int64{}
	if err := g.addBinnedSnapshots(ctx, entries); err != nil {
		return u, err
	}
	err = g.db.Read(ctx, func(rx store.Rx) error {
		limits, err := allLimits(ctx, rx)
		u = s.binUsage(entries, held, limits, block.Deficit(g.opt.Dir))
		return err
	})
	return u, err
}

// localPools returns the volume pools that are short of space in the state directory's file system.
func (g *Guard) localPools() (pools []place) {
	for key := range g.local.Range {
		if p := key.(place); p.node == "" {
			pools = append(pools, p)
		}
	}
	return pools
}

// binUsage counts all other data, such as the databases and other programs' files, as one more account. So a small
// account is not taken for the one that uses the space.
func (s space) binUsage(entries, held holdings, limits map[string]cloud.Limits, deficit int64) recycle.Usage {
	u := recycle.Usage{Entries: entries, Held: holdings{"": s.used}, Waiting: map[string]bool{}, Deficit: deficit}
	for account, l := range limits {
		u.Held[account], u.Waiting[account] = held[account], s.overShare(l, held[account])
		u.Held[""] -= held[account]
	}
	for _, bytes := range entries {
		u.Held[""] -= bytes
	}
	return u
}

// binnedSizes are the last sizes of the safety net's snapshots. They cost as much as a count, and are reused likewise.
type binnedSizes struct {
	sync.Mutex
	ids     []string
	bytes   []int64
	expires time.Time // monotonic
}

// addBinnedSnapshots adds what evicting each snapshot frees; see recycle.Usage.
func (g *Guard) addBinnedSnapshots(ctx context.Context, entries map[string]int64) error {
	if g.opt.Objects.Held() { // a running backup keeps deleted blocks
		return nil
	}
	var kept, binned []string
	err := g.db.Read(ctx, func(rx store.Rx) error {
		snapshots, err1 := ec2.Snapshots.All(ctx, rx)
		volumes, err2 := ec2.Volumes.All(ctx, rx)
		kept, binned = splitContents(snapshots, volumes)
		return cmp.Or(err1, err2)
	})
	if err != nil || len(binned) == 0 {
		return err
	}
	sizes := &g.binned
	sizes.Lock()
	defer sizes.Unlock()
	if begun := g.db.Clock().Now(); !begun.Before(sizes.expires) || !slices.Equal(binned, sizes.ids) {
		added, err := g.opt.Objects.Disks().AddedBytes(ctx, slices.Concat(kept, binned))
		if err != nil {
			return err
		}
		sizes.ids, sizes.bytes = binned, added[len(kept):]
		sizes.expires = begun.Add(reuseFactor * g.db.Clock().Now().Sub(begun))
	}
	for i, id := range binned {
		entries[id] = sizes.bytes[i]
	}
	return nil
}

// splitContents returns the snapshots whose blocks an eviction would free, newest entry first, and the content that
// stays. A volume keeps the data of its snapshot, and an imported image has a file that others may share.
func splitContents(snapshots []cloud.Snapshot, volumes []cloud.Volume) (kept, binned []string) {
	stays := map[string]bool{}
	for _, v := range volumes {
		stays[v.Content()] = true
	}
	snapshots = slices.DeleteFunc(snapshots, func(s cloud.Snapshot) bool {
		if !s.Recycled.InSafetyNet() || s.Recycled.Unconfirmed || s.Hash != "" {
			stays[s.Content()] = true
		}
		return stays[s.Content()]
	})
	slices.SortFunc(snapshots, func(a, b cloud.Snapshot) int {
		return cmp.Or(b.Recycled.Entered.Compare(a.Recycled.Entered), cmp.Compare(b.ID, a.ID))
	})
	for _, s := range snapshots {
		binned = append(binned, s.ID)
	}
	return slices.Collect(maps.Keys(stays)), binned
}

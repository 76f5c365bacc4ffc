package recycle

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/ec2"
)

// Usage says what takes the space of a file system or a pool in Ceph, in bytes.
type Usage struct {
	// Entries are what evicting each frees. Those that it lacks are not evicted. A volume pool has the snapshots too if
	// they share its file system, and the storage of snapshots then has none. A snapshot counts the blocks that no newer
	// one has, and frees them only once the older ones are gone.
	Entries map[string]int64

	Held    map[string]int64 // by account, without the safety net
	Waiting map[string]bool  // accounts that are over their share, and cannot write in the second half of the reserve
	Deficit int64            // see block.Deficit
}

// A UsageFunc measures a zone's pool, or with "" the storage of snapshots.
type UsageFunc func(ctx context.Context, zone, pool string) (Usage, error)

// A Shortage is storage with less than its Reserve free.
type Shortage struct {
	Zone, Pool  string
	Used, Total int64
}

// stallBytes is the free space at which all writes are about to wait.
const stallBytes = 1 << 20

// victims returns the entries that are to be evicted now.
func (s Shortage) victims(ctx context.Context, db *store.DB, measure UsageFunc) ([]ec2.BinEntry, error) {
	var entries []ec2.BinEntry
	err := db.Read(ctx, func(rx store.Rx) (err error) {
		entries, err = evictable(ctx, rx, s.Zone, s.Pool)
		return err
	})
	if err != nil || len(entries) == 0 {
		return nil, err
	}
	usage, err := Usage{}, errors.ErrUnsupported
	if measure != nil {
		usage, err = measure(ctx, s.Zone, s.Pool)
	}
	if errors.Is(err, errors.ErrUnsupported) {
		usage, err = s.nominalUsage(entries), nil
	}
	if err != nil {
		return nil, err
	}
	entries = slices.DeleteFunc(entries, func(e ec2.BinEntry) bool {
		_, measured := usage.Entries[e.ID]
		return !measured
	})
	return usage.choose(entries, s.Total-s.Used-usage.Deficit, Reserve(s.Total)), nil
}

// nominalUsage is for a server that cannot measure its volumes, as those of older releases.
func (s Shortage) nominalUsage(entries []ec2.BinEntry) Usage {
	usage := Usage{Entries: map[string]int64{}}
	for _, e := range entries {
		if isSnapshot(e) == (s.Zone == "") {
			usage.Entries[e.ID] = e.SizeGiB << 30
		}
	}
	return usage
}

func isSnapshot(e ec2.BinEntry) bool { return store.Kind(cloud.ResourceType(e.ID)) == ec2.KindSnapshot }

// choose returns the entries that bring the free space back to the highest level that they can reach. The lower the
// level, the more accounts may lose entries. Beyond the largest one, an account's own writes wait before it loses any,
// or everybody's are about to.
func (u Usage) choose(entries []ec2.BinEntry, free, reserve int64) []ec2.BinEntry {
	nobody := func(string) bool { return false }
	waiting := func(account string) bool { return u.Waiting[account] }
	anybody := func(string) bool { return true }
	for _, level := range []struct {
		free int64
		pays func(account string) bool // beside the largest
	}{{reserve, nobody}, {reserve / 2, waiting}, {reserve / 4, anybody}, {stallBytes, anybody}} {
		if free >= level.free {
			continue
		}
		if victims := u.pick(entries, level.free-free, level.pays); victims != nil {
			return victims
		}
	}
	return nil
}

// pick returns entries that free so many bytes, or nil. It takes each from the account that then holds the most, the
// oldest first.
func (u Usage) pick(entries []ec2.BinEntry, need int64, pays func(account string) bool) (victims []ec2.BinEntry) {
	held, left := map[string]int64{}, map[string][]ec2.BinEntry{}
	maps.Copy(held, u.Held)
	for _, e := range entries {
		held[e.AccountID] += u.Entries[e.ID]
		left[e.AccountID] = append(left[e.AccountID], e)
	}
	accounts := slices.Collect(maps.Keys(held))
	for need > 0 {
		slices.SortFunc(accounts, func(a, b string) int { return cmp.Or(cmp.Compare(held[b], held[a]), cmp.Compare(a, b)) })
		next := slices.IndexFunc(accounts, func(a string) bool {
			return len(left[a]) > 0 && (held[a] == held[accounts[0]] || pays(a))
		})
		if next < 0 {
			return nil
		}
		account := accounts[next]
		e := left[account][0]
		left[account] = left[account][1:]
		held[account] -= u.Entries[e.ID]
		need -= u.Entries[e.ID]
		victims = append(victims, e)
	}
	return u.spare(victims, -need)
}

// spare leaves out the victims that are not needed, since all of them free so many bytes too much.
func (u Usage) spare(victims []ec2.BinEntry, excess int64) (needed []ec2.BinEntry) {
	newerSnapshot := map[string]bool{} // by account; it may share blocks with the older ones
	for _, e := range slices.Backward(victims) {
		if bytes := u.Entries[e.ID]; bytes <= excess && !(isSnapshot(e) && newerSnapshot[e.AccountID]) {
			excess -= bytes
			continue
		}
		newerSnapshot[e.AccountID] = newerSnapshot[e.AccountID] || isSnapshot(e)
		needed = append(needed, e)
	}
	slices.Reverse(needed)
	return needed
}

// evictable returns a pool's volumes and all snapshots that the safety net keeps, oldest first. It leaves out entries
// whose eviction would free nothing now.
func evictable(ctx context.Context, rx store.Rx, zone, pool string) ([]ec2.BinEntry, error) {
	gate, err1 := deletion.Load(ctx, rx)
	paused, err2 := deletion.Paused(ctx, rx)
	outages, err3 := ec2.ReadOutages(ctx, rx)
	pending, err4 := ec2.SnapshotsAtWork(ctx, rx)
	aliases, err5 := ec2.ZoneAliases(ctx, rx)
	if err := cmp.Or(err1, err2, err3, err4, err5); err != nil || gate.Rehearsal { // its storage may be the original's
		return nil, err
	}
	var kinds []store.Kind
	if zone != "" {
		kinds = append(kinds, ec2.KindVolume)
	}
	if !paused && len(outages) == 0 { // no blocks are collected meanwhile
		kinds = append(kinds, ec2.KindSnapshot)
	}
	all, err := ec2.BinEntries(ctx, rx, kinds...)
	return slices.DeleteFunc(all, func(e ec2.BinEntry) bool {
		inUse := func(s cloud.Snapshot) bool { return s.VolumeID == e.ID || s.CopyOf == e.ID }
		here := isSnapshot(e) || aliases.Cluster(e.Zone) == zone && (pool == "" || pool == e.PoolID)
		return !here || !e.Evictable() || !e.Missing.IsZero() || slices.ContainsFunc(pending, inUse)
	}), err
}

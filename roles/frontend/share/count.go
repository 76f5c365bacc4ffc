package share

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Counting reads the index of all snapshot blocks. So a count is reused for a multiple of the time that it took, unless
// an account changes, or the used space changes by a part of what is left for others.
const (
	reuseFactor = 100
	driftShare  = 4
)

// A count is what accounts hold of the state directory, without volumes.
type count struct {
	held     holdings
	used     int64
	accounts uint64    // the revision of their table
	expires  time.Time // monotonic
}

// stateHoldings returns what accounts hold of the state directory's file system.
func (g *Guard) stateHoldings(ctx context.Context, s space) (holdings, error) {
	g.counting.Lock()
	defer g.counting.Unlock()
	c, begun, accounts := &g.count, g.db.Clock().Now(), g.db.RevOf(store.Accounts.Kind)
	drift := max(s.used-c.used, c.used-s.used)
	if !begun.Before(c.expires) || accounts != c.accounts || drift > s.forOthers()/driftShare {
		held, err := g.countState(ctx)
		if err != nil {
			return nil, err
		}
		*c = count{held, s.used, accounts, begun.Add(max(passEvery, reuseFactor*g.db.Clock().Now().Sub(begun)))}
	}
	held := maps.Clone(c.held)
	for _, volumes := range g.local.Range {
		for account, bytes := range volumes.(holdings) {
			held[account] += bytes
		}
	}
	return held, nil
}

func (g *Guard) countState(ctx context.Context) (holdings, error) {
	var limits map[string]cloud.Limits
	var contents map[string][]string
	err := g.db.Read(ctx, func(rx store.Rx) (err error) {
		snapshots, err1 := ec2.Snapshots.All(ctx, rx)
		images, err2 := ec2.Images.All(ctx, rx)
		volumes, err3 := ec2.Volumes.All(ctx, rx)
		contents = contentsByAccount(snapshots, images, volumes)
		limits, err = allLimits(ctx, rx)
		return cmp.Or(err, err1, err2, err3)
	})
	if err != nil {
		return nil, err
	}
	objects, err := g.opt.Objects.Bytes(ctx)
	if err != nil {
		return nil, err
	}
	held := holdings{}
	for account := range limits {
		stored, err := g.opt.Objects.Disks().StoredBytes(ctx, contents[account])
		if err != nil {
			return nil, err
		}
		held[account] = stored + objects[account]
		for _, hash := range contents[account] {
			if path, ok := g.opt.ImagePath(hash); ok {
				held[account] += block.AllocatedBytes(path)
			}
		}
	}
	return held, nil
}

// contentsByAccount returns the snapshot IDs and image hashes whose data each account keeps, without duplicates.
func contentsByAccount(snapshots []cloud.Snapshot, images []cloud.Image, volumes []cloud.Volume) map[string][]string {
	all, deleted := map[string][]string{}, map[string]string{}
	for _, v := range volumes { // a volume keeps the data of a deleted snapshot
		if isKept(&v) && v.Content() != "" {
			claim(deleted, v.Content(), v.AccountID)
		}
	}
	add := func(account, content string) {
		all[account] = append(all[account], content)
		delete(deleted, content)
	}
	for _, s := range snapshots {
		if !s.Recycled.InSafetyNet() && !ec2.IsBackupSnapshot(&s) {
			add(s.AccountID, s.Content())
		}
	}
	for _, m := range images {
		if !m.Recycled.InSafetyNet() && m.Hash != "" {
			add(m.AccountID, m.Hash)
		}
	}
	for content, account := range deleted {
		add(account, content)
	}
	for account, contents := range all {
		slices.Sort(contents)
		all[account] = slices.Compact(contents)
	}
	return all
}

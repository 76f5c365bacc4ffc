package share

import (
	"context"

	"eucad/store/block"
	"eucad/store/module/ec2"
)

// Holders says who has the space of a pool or of the state directory.
type Holders struct {
	Largest      string // the ID of the account that holds the most; "" if none holds anything
	LargestBytes int64

	Reclaimable int64 // bytes that the Recycle Bin deletes by itself when space is short
	SharesState bool  // the pool is in the state directory's file system, all of which is counted

	Location string // of the pool
}

// HoldersOfPool measures every volume of a pool.
func (g *Guard) HoldersOfPool(ctx context.Context, name, pool string) (h Holders, err error) {
	z := &zone{name: name, pool: ec2.StoragePool{ID: pool}}
	server, err := g.serverOf(ctx, z)
	if err != nil {
		return h, err
	}
	var s space
	if s.used, s.total, err = server.PoolSpace(ctx, pool); err != nil {
		return h, err
	}
	usage, err := server.Usage(ctx, pool)
	if err != nil {
		return h, err
	}
	p, err := g.countPool(ctx, z, s, &usage)
	h = largestOf(p.held)
	h.SharesState, h.Location = p.local, usage.Location
	for _, v := range p.volumes {
		if v.Recycled.InSafetyNet() {
			h.Reclaimable += usage.Bytes[v.ID]
		}
	}
	return h, err
}

// HoldersOfObjects counts the objects, snapshots and images, and the volumes in the same file system.
func (g *Guard) HoldersOfObjects(ctx context.Context) (Holders, error) {
	var s space
	if g.opt.Dir != "" {
		var err error
		if s.used, s.total, err = block.DirSpace(g.opt.Dir); err != nil {
			return Holders{}, err
		}
	}
	held, err := g.stateHoldings(ctx, s)
	return largestOf(held), err
}

func largestOf(held holdings) (h Holders) {
	for account, bytes := range held {
		if bytes > h.LargestBytes {
			h.Largest, h.LargestBytes = account, bytes
		}
	}
	return h
}

// Package recycle empties the Recycle Bin. It purges the entries whose time is up, and evicts entries of the safety net
// from storage that is running out of space (evict.go). Those of the account that uses the space go first, and none
// goes that does not help (choose.go).
//
// Each purge is decided again in the transaction that does it, so an owner's restore can never lose a race. A purged
// row is an ordinary deleted one, whose data package storage removes.
package recycle

import (
	"context"
	"errors"
	"slices"
	"time"

	"eucad/roles/loop"
	"eucad/store"
	"eucad/store/module/ec2"
)

const (
	passEvery   = 5 * time.Second
	expireEvery = time.Minute

	// batch limits the entries of one transaction, for which other writers wait.
	batch = 100
)

// Storage measures the places that hold the bin's data, in bytes. An error means that nothing is evicted there.
type Storage struct {
	Zones     func() []string
	Volumes   func(ctx context.Context, zone, pool string) (used, total int64, err error) // see ec2.PoolSet.IDs
	Snapshots func() (used, total int64, err error)
	Usage     UsageFunc
}

// A Collector empties the Recycle Bin.
type Collector struct {
	db      *store.DB
	storage Storage
	loop    *loop.Loop

	nextExpiry time.Time         // monotonic
	places     map[string]*place // by zone and pool
}

// New returns a Collector that does nothing before Run.
func New(db *store.DB, s Storage) *Collector {
	c := &Collector{db: db, storage: s, places: map[string]*place{}}
	c.loop = loop.New(db.Clock(), db.Troubles(), "emptying the Recycle Bin", passEvery, c.pass)
	return c
}

// Run works until ctx ends.
func (c *Collector) Run(ctx context.Context) error { return c.loop.Run(ctx) }

func (c *Collector) pass(ctx context.Context) error {
	var empty bool
	err := c.db.Read(ctx, func(rx store.Rx) (err error) {
		empty, err = ec2.BinIsEmpty(ctx, rx)
		return err
	})
	now := c.db.Clock().Now()
	due := !now.Before(c.nextExpiry)
	if err == nil && (!empty || due) { // an empty bin needs only the warning
		err = c.evict(ctx)
	}
	if due {
		c.nextExpiry = now.Add(expireEvery)
		err = errors.Join(err, c.expire(ctx), c.report(ctx))
	}
	return err
}

func (c *Collector) expire(ctx context.Context) error {
	var due []string
	err := c.db.Read(ctx, func(rx store.Rx) (err error) {
		due, err = ec2.BinEntriesDue(ctx, rx)
		return err
	})
	for ids := range slices.Chunk(due, batch) {
		err = errors.Join(err, c.db.Write(ctx, func(tx store.Tx) error {
			for _, id := range ids {
				if err := ec2.ExpireBinEntry(ctx, tx, id); err != nil {
					return err
				}
			}
			return nil
		}))
	}
	return err
}

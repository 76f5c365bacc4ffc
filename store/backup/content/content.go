// Package content compares the records of the store with the stored content: volumes, snapshot
// blocks, image files and objects. It changes nothing, and works while the cloud runs.
package content

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"eucad/store"
	"eucad/store/backup/datakey"
	"eucad/store/block"
	"eucad/store/module/ec2"
	"eucad/store/object"
)

// Kinds of content.
const (
	Volume   = "volume"
	Snapshot = "snapshot"
	Image    = "image"
	Object   = "object"
	Bucket   = "bucket"
)

// A Checker checks the content of one cloud. Its methods may be called concurrently.
type Checker struct {
	Read     func(context.Context, func(store.Rx) error) error // reads the store
	Objects  *object.Store                                     // nil if the object index is missing
	ImageDir string
	Pools    Pools

	mu      sync.Mutex
	damaged suspects // of the last check
}

// Pools reach the volumes of each zone. An error that is errors.ErrUnsupported says that a pool
// cannot be examined from here, though nothing is wrong.
type Pools interface {
	List(ctx context.Context, zone string) ([]block.Info, error)

	// Verify reads a part of a volume, and returns where to continue, 0 at the end.
	Verify(ctx context.Context, zone, id string, offset int64) (next int64, err error)
}

// suspects are content that was damaged. Every later check reads it again, so that a quick check
// does not hide what a deep one has found.
type suspects struct {
	blobs map[int64]error
	names map[string]error // image files by hash, and volumes by ID
}

// A Report is the result of a check.
type Report struct {
	Confirmed    map[string]int // how many of each kind have their content
	Missing      []Problem
	Unreferenced []Item
	Unchecked    []Unchecked

	Undecryptable []datakey.Failure
	InactiveKeys  []string // see datakey.InactiveKeys

	StrayBlobs int // files of the object store that its index does not name
	StrayBytes int64
}

// A Problem is a resource whose content is missing or damaged.
type Problem struct{ Kind, ID, Why string }

// An Item is content that no record names.
type Item struct {
	Kind       string
	ID         string // of an Image: the hash of its file
	Zone       string // of a Volume
	Base       string // of a Volume: the snapshot or image file that it was created from
	Owner      string // of a Bucket: the unknown account
	SizeBytes  int64
	Incomplete bool  // a Snapshot that was still being written
	Damage     error // of an Image

	// Collectable says that an Image is removed automatically. One that a restored store found on
	// the disk is not.
	Collectable bool
}

// Unchecked is content about which nothing can be said.
type Unchecked struct {
	What string
	Err  error
}

// Failed reports whether the content should have been reachable.
func (u Unchecked) Failed() bool {
	return !errors.Is(u.Err, errors.ErrUnsupported) && !errors.Is(u.Err, object.ErrExternal)
}

// Unreferenced lists the content that no record names and that is never collected. It reads
// neither blobs nor image files.
func (c *Checker) Unreferenced(ctx context.Context) ([]Item, []Unchecked, error) {
	before, inv, err := c.begin(ctx)
	if err != nil {
		return nil, nil, err
	}
	after, err := c.readRecords(ctx)
	if err != nil {
		return nil, nil, err
	}
	items := inv.unreferenced(before, after)
	err = c.markCollectable(ctx, items)
	return slices.DeleteFunc(items, func(it Item) bool { return it.Collectable }), inv.unchecked, err
}

func (c *Checker) markCollectable(ctx context.Context, items []Item) error {
	return c.Read(ctx, func(rx store.Rx) error {
		for n, it := range items {
			if it.Kind != Image {
				continue
			}
			kept, err := ec2.HashUsed(ctx, rx, it.ID)
			if err != nil {
				return err
			}
			items[n].Collectable = !kept
		}
		return nil
	})
}

// begin reads the records, and then lists the content, which exists before a record relies on it.
func (c *Checker) begin(ctx context.Context) (*records, *inventory, error) {
	r, err := c.readRecords(ctx)
	if err != nil {
		return nil, nil, err
	}
	inv, err := c.list(ctx, r.zones)
	return r, inv, err
}

// Check confirms that each resource has its content. With deep it also reads all content.
func (c *Checker) Check(ctx context.Context, deep bool) (Report, error) {
	before, inv, err := c.begin(ctx)
	if err != nil {
		return Report{}, err
	}
	if err := c.skipNeverStored(ctx, before, inv); err != nil {
		return Report{}, err
	}
	c.mu.Lock()
	was := c.damaged
	c.mu.Unlock()
	inv.checkBlobs(ctx, c.Objects, func(id int64) bool { return deep || was.blobs[id] != nil })
	reread := func(name string) bool { return deep || was.names[name] != nil }
	inv.verifyImages(ctx, reread)
	inv.verifyVolumes(ctx, c.Pools, before, reread)
	if err := ctx.Err(); err != nil {
		return Report{}, err
	}
	after, err := c.readRecords(ctx)
	if err != nil {
		return Report{}, err
	}
	c.mu.Lock()
	if c.damaged.names = inv.damaged; inv.blobsChecked {
		c.damaged.blobs = inv.objects.Blobs
	}
	c.mu.Unlock()
	r := inv.report(before, after)
	if err := c.checkKeys(ctx, &r, inv, before); err != nil {
		r.Unchecked = append(r.Unchecked, Unchecked{"the keys of encrypted data", err})
	}
	if err := c.checkFiles(ctx, &r); err != nil {
		r.Unchecked = append(r.Unchecked, Unchecked{"the code of functions", err})
	}
	return r, c.markCollectable(ctx, r.Unreferenced)
}

// report judges the resources that needed content both before and after it was examined. Others
// were being created or deleted.
func (inv *inventory) report(before, after *records) Report {
	r := Report{Confirmed: map[string]int{}, Unreferenced: inv.unreferenced(before, after), Unchecked: inv.unchecked,
		StrayBlobs: inv.objects.StrayBlobs, StrayBytes: inv.objects.StrayBytes}
	local := 0
	for _, id := range slices.Sorted(maps.Keys(before.needs)) {
		n := before.needs[id]
		if _, still := after.needs[id]; !still {
			continue
		}
		switch err := inv.satisfies(id, n); {
		case err == nil:
			r.Confirmed[n.kind]++
		case err != errUnchecked:
			r.Missing = append(r.Missing, Problem{n.kind, id, err.Error()})
		case n.onNode:
			local++
		}
	}
	if local > 0 {
		r.Unchecked = append(r.Unchecked, Unchecked{fmt.Sprintf("the volumes on nodes' local disks (%d)", local),
			Skip("only volumes on volume servers can be checked")})
	}
	o := &inv.objects
	r.Confirmed[Object] = o.Objects - o.DamagedObjects
	for _, name := range slices.Sorted(maps.Keys(o.Named)) {
		r.Missing = append(r.Missing, Problem{Object, name, o.Named[name].Error()})
	}
	if o.DamagedObjects > len(o.Named) {
		r.Missing = append(r.Missing, Problem{Object, "versions in total",
			fmt.Sprintf("%d lack content, and only some are listed", o.DamagedObjects)})
	}
	slices.SortStableFunc(r.Missing, func(a, b Problem) int { return cmp.Compare(a.Kind, b.Kind) })
	return r
}

// Skip returns an errors.ErrUnsupported that reads as why.
func Skip(why string) error { return skipped(why) }

type skipped string

func (s skipped) Error() string { return string(s) }
func (s skipped) Unwrap() error { return errors.ErrUnsupported }

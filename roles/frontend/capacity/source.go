package capacity

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/singleflight"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/roles/frontend/share"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/module/ec2"
	"eucad/store/object"
	"eucad/store/sql/postgres"
	"eucad/store/traffic"
)

// Options are what a Monitor measures.
type Options struct {
	DB        *store.DB
	Config    config.Config
	Term      *postgres.Term // nil with SQLite
	StoreFile string
	Traffic   []*traffic.DB
	Objects   *object.Store
	Shares    *share.Guard

	Zones     func() []string
	PoolSpace func(ctx context.Context, zone, pool string) (used, total int64, err error)
	Addresses func(context.Context) ([]admin.AddressPool, error)
}

func (o *Options) sources(ctx context.Context) ([]source, error) {
	pools, err := o.pools(ctx)
	return slices.Concat(pools, o.disks(), o.databases(), o.allocations()), err
}

func (o *Options) pools(ctx context.Context) (all []source, _ error) {
	err := o.DB.Read(ctx, func(rx store.Rx) error {
		for _, zone := range o.Zones() {
			set, _, err := ec2.PoolSets.Find(ctx, rx, zone)
			if err != nil {
				return err
			}
			for _, id := range set.IDs() {
				if pool, _ := set.Find(id); !pool.Absent { // package storage reports that
					all = append(all, o.pool(zone, id, pool.Location))
				}
			}
		}
		return nil
	})
	return all, err
}

// pool returns the source of a pool. A zone's only one has no ID and no location.
func (o *Options) pool(zone, id, location string) source {
	return source{kind: admin.KindPool, name: strings.TrimSpace(zone + " " + location),
		measure: func(ctx context.Context) (int64, int64, error) { return o.PoolSpace(ctx, zone, id) },
		holders: func(ctx context.Context) (share.Holders, error) { return o.Shares.HoldersOfPool(ctx, zone, id) },
		title:   strings.TrimSpace("the volume pool "+location) + " of zone " + zone,
		effect:  "guests' writes pause, and the largest account's can from 95 %",
		fix:     "add space to the pool, or move volumes to another with eucad pool move"}
}

// disks returns the state directory, the object store, and the target of full backups if that is a directory.
func (o *Options) disks() []source {
	const objectsEffect = "new objects, snapshots and images are refused"
	c, objectDir := o.Config, filepath.Join(o.Config.Dir, "objects")
	state := source{kind: admin.KindState, name: c.Dir, measure: directory(c.Dir),
		title: "the front end's disk " + c.Dir, effect: "launches and other changes are refused",
		fix: "add space to that file system"}
	objects := source{kind: admin.KindObjects, name: objectDir, measure: directory(objectDir),
		holders: o.Shares.HoldersOfObjects, title: "the object store " + objectDir, effect: objectsEffect, fix: state.fix}
	switch {
	case c.Objects != "":
		objects.name, objects.title, objects.costly = c.Objects, "the external S3 backend "+c.Objects, true
		objects.fix = "add space to the backend, and raise --objects-gib"
		objects.measure = func(ctx context.Context) (int64, int64, error) {
			used, err := o.Objects.FileBytes(ctx)
			return used, c.ObjectsSize, err
		}
	case sameFileSystem(c.Dir, objectDir):
		state.holders, objects.title = objects.holders, ""
	}
	all := []source{state, objects}
	if to := c.FullBackup.To; filepath.IsAbs(to) {
		all = append(all, source{kind: admin.KindBackups, name: to, measure: directory(to), costly: true,
			title: "the disk of the full backups in " + to, effect: "backups fail",
			fix: state.fix + ", or keep fewer backups with --full-backup-keep"})
	}
	return all
}

// directory returns a function that measures a file system. It gives up when its context ends, because statfs hangs
// while a file server is down, and a front end must still be able to stop.
func directory(dir string) func(context.Context) (used, size int64, err error) {
	var calls singleflight.Group
	return func(ctx context.Context) (int64, int64, error) {
		select {
		case r := <-calls.DoChan("", func() (any, error) {
			used, size, err := block.DirSpace(dir)
			return [2]int64{used, size}, err
		}):
			space := r.Val.([2]int64)
			return space[0], space[1], r.Err
		case <-ctx.Done():
			return 0, 0, errors.New("its file system does not answer")
		}
	}
}

func sameFileSystem(a, b string) bool {
	first, err1 := block.FileSystemID(a)
	second, err2 := block.FileSystemID(b)
	return err1 == nil && err2 == nil && first == second
}

func (o *Options) databases() []source {
	all := []source{{kind: admin.KindDatabase, name: admin.StoreDatabase, measure: o.measureSQLite}}
	if o.Term != nil {
		all[0] = source{kind: admin.KindDatabase, name: admin.StoreDatabase, measure: o.measurePostgres, costly: true,
			title: "the PostgreSQL database", effect: "PostgreSQL stops, and all API calls fail",
			fix: "add space to PostgreSQL's disk, and raise --database-gib"}
	}
	for _, db := range o.Traffic {
		all = append(all, source{kind: admin.KindDatabase, name: string(db.Name), costly: o.Term != nil,
			measure: func(ctx context.Context) (int64, int64, error) {
				used, err := db.UsedBytes(ctx)
				return used, o.Config.TrafficLimit, err
			},
			title: "the " + string(db.Name) + " database", effect: "it refuses new data",
			fix: "raise --database-traffic-gib, or have accounts delete data"})
	}
	return all
}

// measureSQLite returns the size of the store's files, and what they could grow to.
func (o *Options) measureSQLite(context.Context) (used, size int64, _ error) {
	info, err := os.Stat(o.StoreFile)
	if err != nil {
		return 0, 0, err
	}
	used = info.Size()
	if log, err := os.Stat(o.StoreFile + "-wal"); err == nil { // there is none after a checkpoint at a stop
		used += log.Size()
	}
	taken, total, err := block.DirSpace(o.Config.Dir)
	return used, used + total - taken, err
}

// measurePostgres returns the size of all of eucad's tables. PostgreSQL does not report its free space.
func (o *Options) measurePostgres(ctx context.Context) (used, size int64, _ error) {
	c, err := o.Term.Database().Connect(ctx, postgres.Control)
	if err != nil {
		return 0, 0, err
	}
	defer c.Close()
	for _, schema := range []postgres.Schema{postgres.Store, postgres.Objects, postgres.Messages, postgres.Telemetry} {
		n, err := c.Size(schema)
		if err != nil {
			return 0, 0, err
		}
		used += n
	}
	return used, o.Config.DatabaseSize, nil
}

// allocations returns what instances are given. Running out of it refuses launches, but stalls nobody.
func (o *Options) allocations() []source {
	nodes := func(of func(admin.Amount) int64) func(context.Context) (int64, int64, error) {
		return func(ctx context.Context) (int64, int64, error) {
			used, size, err := admin.Allocated(ctx, o.DB)
			return of(used), of(size), err
		}
	}
	return []source{
		{kind: admin.KindCPUs, measure: nodes(func(a admin.Amount) int64 { return int64(a.CPUs) })},
		{kind: admin.KindMemory, measure: nodes(func(a admin.Amount) int64 { return int64(a.MemoryMiB) << 20 })},
		{kind: admin.KindAddresses, measure: o.measureAddresses},
	}
}

func (o *Options) measureAddresses(ctx context.Context) (used, size int64, _ error) {
	pools, err := o.Addresses(ctx)
	for _, p := range pools {
		used, size = used+int64(p.Used), size+int64(p.Size)
	}
	return used, size, err
}

// CheckDisk returns a warning if the disk of a head's or a node's state directory is filling up.
func CheckDisk(dir string) []admin.Finding {
	g := gauge{source: source{kind: admin.KindState, name: dir, title: "the disk of " + dir,
		effect: "its guests' writes pause", fix: "add space to that file system, or drain the host"}}
	var err error
	if g.used, g.size, err = block.DirSpace(dir); err != nil || g.judge() == admin.OK {
		return nil
	}
	g.severity = admin.Warning // eucad doctor has a check of its own for a full disk
	return []admin.Finding{g.finding(time.Time{})}
}

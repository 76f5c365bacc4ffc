// Package repair serves eucad storage repair, which gives up damaged data so that the rest is usable again.
//
// Each kind of data drops its smallest unit that has a checksum. The rules that all share are here: the storage must be
// the cloud's own, a dry run changes nothing, and a loss keeps the last backup before it from being pruned.
package repair

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"eucad/api/admin"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/backup/identity"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/object"
	"eucad/store/schema"
	"eucad/store/traffic"
)

// A Repairer works in a running front end.
type Repairer struct {
	DB            *store.DB
	Objects       *object.Store
	Traffic       []*traffic.DB
	VerifyStorage func(context.Context) error
}

// A step drops damaged data, and describes it.
type step func(dryRun bool) ([]string, error)

func (drop step) run(ctx context.Context, db *store.DB, dryRun bool) ([]string, error) {
	lines, err := drop(true)
	if dryRun || err != nil && len(lines) == 0 {
		return lines, err
	}
	if len(lines) > 0 {
		if err := db.Write(ctx, func(tx store.Tx) error { return identity.RecordLoss(ctx, tx) }); err != nil {
			return nil, err
		}
	}
	return drop(false)
}

func result(lines []string, err error) admin.Repaired {
	if err != nil {
		return admin.Repaired{Lines: lines, Failure: err.Error()}
	}
	return admin.Repaired{Lines: lines}
}

// Repair repairs one kind of data.
func (r *Repairer) Repair(ctx context.Context, in admin.Repair) admin.Repaired {
	if err := r.VerifyStorage(ctx); err != nil { // all of an unmounted disk would seem damaged
		return result(nil, err)
	}
	drop, err := r.prepare(ctx, in.What)
	if err != nil {
		return result(nil, err)
	}
	end, allowed := r.DB.BeginSweep()
	defer end()
	if !allowed { // the rows that it has copied so far would seem damaged
		return result(nil, errors.New("a restore is running; try again when it has finished"))
	}
	return result(drop.run(ctx, r.DB, in.DryRun))
}

func (r *Repairer) prepare(ctx context.Context, what string) (step, error) {
	switch what {
	case "objects":
		damage, err := r.Objects.FindDamage(ctx)
		return func(dryRun bool) ([]string, error) { return dropObjects(ctx, damage, dryRun) }, err
	case "snapshots":
		damage, err := r.Objects.FindDamage(ctx)
		return func(dryRun bool) ([]string, error) { return r.dropBlocks(ctx, damage, dryRun) }, err
	}
	for _, db := range r.Traffic {
		if what == string(db.Name) {
			owners, err := schema.TrafficOwners(ctx, r.DB)
			return func(dryRun bool) ([]string, error) {
				return db.Repair(ctx, traffic.RepairOptions{Owners: owners, DryRun: dryRun})
			}, err
		}
	}
	return nil, fmt.Errorf("cannot repair %q: choose objects, snapshots, messages or telemetry", what)
}

func dropObjects(ctx context.Context, damage *object.Damage, dryRun bool) (lines []string, _ error) {
	lost, err := damage.DropObjects(ctx, dryRun)
	for _, l := range lost {
		if l.Locked {
			err = errors.Join(err, fmt.Errorf("object lock keeps the damaged %s; restore it from a backup", l.Name))
		} else {
			lines = append(lines, "dropped "+l.Name)
		}
	}
	return lines, err
}

func (r *Repairer) dropBlocks(ctx context.Context, damage *object.Damage, dryRun bool) (lines []string, _ error) {
	locked, err := r.lockedSnapshots(ctx, damage)
	if err != nil {
		return nil, err
	}
	lost, err := damage.DropBlocks(ctx, dryRun, locked...)
	if err != nil {
		return nil, err
	}
	repaired := slices.Sorted(maps.Keys(lost))
	for _, id := range repaired {
		for _, n := range slices.Sorted(slices.Values(lost[id])) {
			lines = append(lines, fmt.Sprintf("dropped block %d of %s: %d KiB at offset %d read as zeros",
				n, id, object.DiskBlock>>10, n*object.DiskBlock))
		}
	}
	if !dryRun {
		err = r.DB.Write(ctx, func(tx store.Tx) error { return backup.MarkRepaired(ctx, tx, repaired) })
	}
	for id, cause := range damage.Disks {
		if slices.Contains(locked, id) {
			err = errors.Join(err, fmt.Errorf("a snapshot lock keeps the damaged blocks of %s, also in snapshots that share "+
				"them; restore a full backup, or repeat the repair when it is unlocked", id))
		} else if lost[id] == nil {
			err = errors.Join(err, fmt.Errorf("cannot repair %s: %w; restore it from a backup, or delete it", id, cause))
		}
	}
	return lines, err
}

// lockedSnapshots returns the damaged snapshots whose content nobody may change.
func (r *Repairer) lockedSnapshots(ctx context.Context, damage *object.Damage) (locked []string, err error) {
	err = r.DB.Read(ctx, func(rx store.Rx) error {
		for id := range damage.Disks {
			s, _, err1 := ec2.Snapshots.Find(ctx, rx, id)
			state, err2 := ec2.LockState(ctx, rx, &s)
			if err := errors.Join(err1, err2); err != nil {
				return err
			}
			if state != "" && state != cloud.LockExpired {
				locked = append(locked, id)
			}
		}
		return nil
	})
	return locked, err
}

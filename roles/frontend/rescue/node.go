package rescue

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// seenStep is how old the time at which a node was heard of may get in the
// store: a thousand nodes that are heard of must not keep it busy.
const seenStep = time.Minute

// Heard notes that the node name is heard of or, when heard is false, has not
// been for too long: then nothing is placed on it until it is heard of again.
func (r *Rescuer) Heard(ctx context.Context, name string, heard bool) error {
	defer r.pass.Wake()
	var changed *cloud.Node
	err := r.db.Write(ctx, func(tx store.Tx) error {
		changed = nil
		n, ok, err := ec2.Nodes.Find(ctx, tx, name)
		switch {
		case err != nil:
			return err
		case !ok:
			return fmt.Errorf("there is no node %s", name)
		case n.Lost == !heard:
			return nil
		}
		if changed, n.Lost = &n, !heard; heard {
			n.Seen = tx.Now()
		}
		if err := ec2.Nodes.Put(ctx, tx, n); err != nil {
			return err
		}
		return NoteHeard(ctx, tx, name, heard)
	})
	switch {
	case err != nil || changed == nil: // a failed commit is tried again every second
	case heard:
		slog.Info("node is reachable again", "node", name)
	case changed.IsOff():
		slog.Info("closed batch node is switched off or unreachable", "node", name)
	default:
		slog.Error("node is unreachable", "node", name)
	}
	return err
}

// old reports whether the time at which a node was heard of is to be stored
// anew. One that is yet to come was stored before the clock was set back.
func old(seen, now time.Time) bool {
	age := now.Sub(seen)
	return age < 0 || age >= seenStep
}

// refreshSeen updates Seen of reachable nodes when any is older than seenStep. It includes those older than half of
// that, so that all nodes soon change in the same second, and readers decode them once a minute.
func (r *Rescuer) refreshSeen(ctx context.Context, nodes []cloud.Node) error {
	const perCommit = 100 // launches wait for the writer meanwhile
	var names []string
	now, due := r.db.Now(), false
	for _, n := range nodes {
		isOld := old(n.Seen, now)
		if (isOld || now.Sub(n.Seen) >= seenStep/2) && !n.Lost && r.known(n.Name) && r.Silence(n.Name) < plan.LeaseTime {
			names, due = append(names, n.Name), due || isOld
		}
	}
	if !due {
		return nil
	}
	for batch := range slices.Chunk(names, perCommit) {
		err := r.db.Write(ctx, func(tx store.Tx) error {
			current, err := ec2.Nodes.Among(ctx, tx, batch)
			for _, name := range batch {
				if n := current[name]; err == nil && n != nil && !n.Lost {
					n.Seen = tx.Now()
					err = ec2.Nodes.Put(ctx, tx, *n)
				}
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// NoteHeard notes in the instances of a node whether it is heard of: of those that
// run, whether their status checks fail. What others were said to wait for is no
// longer so once it is heard of again; control says anew what it is.
func NoteHeard(ctx context.Context, tx store.Tx, node string, heard bool) error {
	all, err := ec2.InstancesOnNode(ctx, tx.Rx, node)
	if err != nil {
		return err
	}
	for _, i := range all {
		switch {
		case i.State == cloud.Running && i.Impaired == heard:
			i.Impaired, i.StatusSince = !heard, tx.Now()
		case i.Late != "" && heard:
			i.Late = ""
		default:
			continue
		}
		if err := ec2.Instances.Put(ctx, tx, i); err != nil {
			return err
		}
	}
	if !heard {
		return nil
	}
	vols, err := ec2.VolumesDeleting(ctx, tx.Rx, node)
	if err != nil {
		return err
	}
	for _, v := range vols {
		if v.Late == "" {
			continue
		}
		v.Late = ""
		if err := ec2.Volumes.Put(ctx, tx, v); err != nil {
			return err
		}
	}
	return nil
}

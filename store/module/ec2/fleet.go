package ec2

import (
	"context"
	"database/sql"
	"fmt"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
)

// A fleet is what a connection last read of nodes and their use. Reading a
// thousand of them for each launch would cost more than the launch; so only
// the rows with a higher seq are read again.
type fleet struct {
	seq    int64 // up to which rows were read
	nodes  place.Fleet
	bodies []string // of nodes, as they were decoded
	readAt uint64   // the store.Tx.WriteCount when they were last read

	noSlots bool // the cloud has no slots of Capacity Reservations; see anySlots

	uncounted []string // nodes on whose devices the claims may have changed
}

const useColumns = `instances, cpus, memory_mib, disk_gib, spot_instances, spot_cpus, spot_memory_mib,
  leaving_instances, leaving_cpus, leaving_memory_mib, reserved_cpus, reserved_memory_mib, reserved_disk_gib`

// scanUse reads a row that has useColumns after other columns.
func scanUse(rows interface{ Scan(...any) error }, u *cloud.Use, others ...any) error {
	return rows.Scan(append(others, &u.Instances, &u.CPUs, &u.MemoryMiB, &u.DiskGiB,
		&u.Spot.Instances, &u.Spot.CPUs, &u.Spot.MemoryMiB, &u.Leaving.Instances, &u.Leaving.CPUs, &u.Leaving.MemoryMiB,
		&u.Reserved.CPUs, &u.Reserved.MemoryMiB, &u.Reserved.DiskGiB)...)
}

const fleetSince = `SELECT u.node, u.seq, u.turn, n.body, ` + useColumns + `
  FROM node_use u LEFT JOIN node n ON n.id = u.node WHERE u.seq > ?`

// Fleet returns the nodes and their use, with all that this transaction has
// written. They are for reading: who changes them makes a copy, which with a
// thousand nodes costs more than to place an instance.
func Fleet(ctx context.Context, tx store.Tx) (place.Fleet, error) {
	s := stateOf(tx)
	f := s.fleet
	if f == nil {
		f = &fleet{seq: -1}
	}
	s.fleet = nil // half of a change is worse than none
	if err := f.follow(ctx, tx.Rx); err != nil {
		return nil, fmt.Errorf("read nodes: %w", err)
	}
	if err := countDevices(ctx, tx.Rx, f.nodes, f.uncounted); err != nil {
		return nil, fmt.Errorf("count the PCI devices of nodes: %w", err)
	}
	f.readAt, f.uncounted = tx.WriteCount(), nil
	s.fleet = f
	return f.nodes, nil
}

// follow reads the rows that changed.
func (f *fleet) follow(ctx context.Context, rx store.Rx) error {
	rows, err := rx.Query(ctx, fleetSince, f.seq)
	if err != nil {
		return err
	}
	defer rows.Close()
	seq := f.seq
	for rows.Next() {
		var name, body sql.RawBytes
		var use cloud.Use
		var at, turn int64
		if err := scanUse(rows, &use, &name, &at, &turn, &body); err != nil {
			return err
		}
		seq = max(seq, at)
		if err := f.set(rx, string(name), use, turn, body); err != nil {
			return err
		}
	}
	f.seq = seq
	return rows.Err()
}

// set takes a row; a node that is gone, or not there yet, has no body.
func (f *fleet) set(rx store.Rx, name string, use cloud.Use, turn int64, body []byte) error {
	i, ok := f.nodes.ByName(name)
	switch {
	case body == nil && ok:
		f.nodes, f.bodies = slices.Delete(f.nodes, i, i+1), slices.Delete(f.bodies, i, i+1)
		return nil
	case body == nil:
		return nil
	case ok && string(body) == f.bodies[i]:
		if was := &f.nodes[i]; was.DevicePools() != nil && was.Use.Reserved.CPUs+use.Reserved.CPUs > 0 {
			f.recount(name) // triggers move slots
		}
		f.nodes[i].Use, f.nodes[i].Turn = use, turn
		return nil
	}
	node := new(cloud.Node)
	if err := store.Decode(body, node); err != nil { // it gets no instance; the others do
		rx.LeftOut(Nodes, name, err)
		return nil
	}
	n := place.NewCandidate(node, use, turn)
	if mayHaveClaims(&n) {
		f.recount(name)
	}
	if ok {
		f.nodes[i], f.bodies[i] = n, string(body)
		return nil
	}
	f.nodes, f.bodies = slices.Insert(f.nodes, i, n), slices.Insert(f.bodies, i, string(body))
	return nil
}

// ReadFleet is Fleet for those who only look.
func ReadFleet(ctx context.Context, rx store.Rx) (f place.Fleet, err error) {
	if tx, ok := rx.Scratch(); ok {
		return copyFleet(ctx, tx)
	}
	nodes, err := Nodes.All(ctx, rx)
	if err != nil {
		return nil, err
	}
	use, err := NodeUse(ctx, rx)
	if err != nil {
		return nil, err
	}
	var claimed []string
	for i := range nodes {
		f = append(f, place.NewCandidate(&nodes[i], use[nodes[i].Name], 0))
		if mayHaveClaims(&f[i]) {
			claimed = append(claimed, nodes[i].Name)
		}
	}
	return f, countDevices(ctx, rx, f, claimed)
}

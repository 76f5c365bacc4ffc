package ec2

import (
	"context"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
)

// MeterBorrowed records whether the cloud is borrowing a node from a batch system. The hours belong to no account.
// Nodes does so whenever a batch node is written, so only a node that ceases to be one needs a call.
func MeterBorrowed(tx store.Tx, n *cloud.Node, borrowed bool) {
	e := usage.Event{Op: usage.Deleted, ID: "node/" + n.Name}
	if borrowed {
		e.Op, e.N, e.Kind = usage.Holds, 1, usage.Kind{What: usage.BorrowedNode, Zone: n.Zone, CPUs: n.Host.CPUs}
	}
	tx.Meter(e)
}

// SpotDemand counts the Spot requests and fleets that wait for capacity, and the vCPUs of those requests. It leaves
// out requests for more than maxCPUs.
func SpotDemand(ctx context.Context, rx store.Rx, maxCPUs int) (waiting, cpus int, err error) {
	requests, err := SpotRequestsDue(ctx, rx)
	if err != nil {
		return 0, 0, err
	}
	for _, r := range requests {
		switch r.Status {
		case cloud.SpotNoCapacity, cloud.SpotStoppedNoCapacity, cloud.SpotLaunchGroupWaits:
			if r.Waits() && r.CPUs <= maxCPUs {
				waiting, cpus = waiting+1, cpus+r.CPUs
			}
		}
	}
	fleets, err := rx.Column(ctx, `SELECT id FROM fleet WHERE due > 0 AND open = 1 AND body -> 'LacksSpot' = 'true'`)
	return waiting + len(fleets), cpus, err
}

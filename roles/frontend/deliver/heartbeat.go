package deliver

import (
	"context"
	"reflect"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// nodeRows are the nodes that the document of hosts was built from, by name.
//
// A node's row changes often, with the time of its last contact and its free disk space. No plan has either, and
// reading all nodes for each such heartbeat would cost the square of their number.
type nodeRows map[string]cloud.Node

func newNodeRows(nodes []cloud.Node) nodeRows {
	rows := make(nodeRows, len(nodes))
	for _, n := range nodes {
		rows[n.Name] = withoutHeartbeat(n)
	}
	return rows
}

func withoutHeartbeat(n cloud.Node) cloud.Node {
	n.Seen, n.DiskGiB, n.Host.DiskGiB = time.Time{}, 0, 0
	return n
}

// dropHeartbeats removes the changes of nodes that are otherwise as they were.
func (rows nodeRows) dropHeartbeats(ctx context.Context, rx store.Rx, changes []store.Change) []store.Change {
	return slices.DeleteFunc(changes, func(c store.Change) bool {
		if c.Kind != ec2.KindNode {
			return false
		}
		n, ok, err := ec2.Nodes.Find(ctx, rx, c.ID)
		return err == nil && ok && reflect.DeepEqual(withoutHeartbeat(n), rows[c.ID])
	})
}

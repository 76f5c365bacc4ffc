package rescue

import (
	"context"
	"errors"
	"maps"
	"slices"

	"eucad/store"
	"eucad/store/module/deletion"
)

var errOutage = errors.New("its timeouts, automatic terminations and Recycle Bin wait, because no node is reachable")

// recordOutages puts the zones in doubt that have lost all their nodes. Workstations are expected to come and go.
func (r *Rescuer) recordOutages(ctx context.Context) error {
	nodes, err := r.nodes.all(ctx)
	if err != nil {
		return err
	}
	lost, reachable := map[string]error{}, map[string]bool{}
	for n := range nodes {
		node := &nodes[n]
		note := func(zone string) {
			if !node.Lost {
				reachable[zone] = true
			} else if !node.IsWorkstation() {
				lost[zone] = errOutage
			}
		}
		note(node.Zone)
		for _, alias := range node.Aliases {
			note(alias)
		}
	}
	maps.DeleteFunc(lost, func(zone string, _ error) bool { return reachable[zone] })
	if r.outages != nil && maps.Equal(lost, r.outages) {
		return nil
	}
	err = r.db.Write(ctx, func(tx store.Tx) error { return deletion.SetOutages(ctx, tx, slices.Collect(maps.Keys(lost))) })
	if err != nil {
		return err
	}
	r.outages = lost
	if !r.opt.OutagesExpected {
		r.db.Troubles().Among("automation in the zone ", lost, "start its hosts, or run eucad node remove --lost for each")
	}
	return nil
}

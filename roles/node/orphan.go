package node

import (
	"context"
	"fmt"
	"slices"
)

// Orphans returns the machines of ours on this host that the plan does not
// know. They are left alone. Before its first plan, a host cannot tell, and has none.
func (a *Agent) Orphans(ctx context.Context) ([]string, error) {
	if a.opt.Driver == nil {
		return nil, nil
	}
	all, err := a.opt.Driver.List(ctx)
	if err != nil {
		return nil, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.told == 0 {
		return nil, nil
	}
	var out []string
	for _, s := range all {
		if m := a.machines[s.ID]; m == nil || m.kept {
			out = append(out, s.ID)
		}
	}
	return out, nil
}

// RemoveOrphan removes a machine of ours that the plan does not know, with its disks.
func (a *Agent) RemoveOrphan(ctx context.Context, id string) error {
	orphans, err := a.Orphans(ctx)
	if err != nil {
		return err
	}
	if !slices.Contains(orphans, id) {
		return fmt.Errorf("%.80q is not an orphaned guest on this host", id)
	}
	a.log.Info("removing an orphaned guest at the operator's request", "instance", id)
	a.mu.Lock()
	if m := a.machines[id]; m != nil { // or a worker would start it again
		a.untrack(id, m)
		a.told++
		a.keepLater()
	}
	a.mu.Unlock()
	if err := a.opt.Driver.Remove(ctx, id); err != nil {
		return err
	}
	a.sockets.keep(id, nil)
	return nil
}

package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"eucad/roles/loop"
	"eucad/store/base/clock"
)

// Orphans returns the machines of ours on this host that the plan does not
// know. They are left alone. Before its first plan, a host cannot tell, and has none.
func (a *Agent) Orphans(ctx context.Context) ([]string, error) { return a.unplanned(ctx, false) }

// unplanned returns either the disposable service guests that the plan does not know, or the other machines.
func (a *Agent) unplanned(ctx context.Context, disposable bool) ([]string, error) {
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
		if m := a.machines[s.ID]; (m == nil || m.kept) && s.Disposable == disposable {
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
	return a.removeUnplanned(ctx, id)
}

// removeServiceOrphans removes the disposable service guests that a restored store does not know.
func (a *Agent) removeServiceOrphans(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-a.replanned:
		}
		ids, err := a.unplanned(ctx, true)
		for _, id := range ids {
			a.log.Info("removing a service guest that is not in the plan", "instance", id)
			err = errors.Join(err, a.removeUnplanned(ctx, id))
		}
		if err != nil && clock.Sleep(ctx, a.clock, loop.RetryMax) {
			a.log.Debug("cannot remove unplanned service guests", "err", err)
			a.replanned.Wake()
		}
	}
}

func (a *Agent) removeUnplanned(ctx context.Context, id string) error {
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

package node

import "eucad/store/cloud"

// ClosedAndEmpty reports whether the node lends nothing now, and neither has a guest nor works on one.
func (a *Agent) ClosedAndEmpty() bool {
	if a.opt.Lender.State().State != cloud.LendingClosed {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, m := range a.machines {
		if m.alive() || m.busy {
			return false
		}
	}
	return a.looked
}

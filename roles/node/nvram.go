package node

import (
	"context"
	"crypto/sha256"

	"eucad/hyper"
	"eucad/roles/plan"
)

// An nvramReport identifies the UEFI variables that were last reported of a machine. They are
// sent again after each start and stop, and to a store that was restored.
type nvramReport struct {
	sum         [sha256.Size]byte
	state       hyper.State
	boot, epoch uint64
}

// report sends statuses, preceded by the TPM state and UEFI variables of their machines where those changed. So
// the front end has them before it learns that an instance has stopped, and
// can start it on another node.
func (a *Agent) report(ctx context.Context, statuses []plan.Status) error {
	for _, s := range statuses {
		if err := a.saveTPM(ctx, s.ID, false); err != nil {
			return err
		}
	}
	if driver, ok := a.opt.Driver.(hyper.NVRAMReader); ok {
		for _, s := range statuses {
			if err := a.reportNVRAM(ctx, driver, s.ID); err != nil {
				return err
			}
		}
	}
	return a.opt.Report(ctx, statuses)
}

// reportNVRAM sends one machine's variables in a call of their own, which keeps calls small.
func (a *Agent) reportNVRAM(ctx context.Context, driver hyper.NVRAMReader, id string) error {
	a.mu.Lock()
	m := a.machines[id]
	if m == nil || !m.want.UEFI || m.want.Ended || m.want.From != "" {
		a.mu.Unlock()
		return nil
	}
	last, next := m.nvram, nvramReport{state: m.known.State, boot: m.known.Boot, epoch: a.epoch}
	a.mu.Unlock()
	data, err := driver.NVRAM(id)
	if err != nil { // the instance must still be able to stop
		a.log.Warn("UEFI variables are not saved: a start on another node will use older ones", "instance", id, "err", err)
		return nil
	}
	if next.sum = sha256.Sum256(data); data == nil || next == last {
		return nil
	}
	if err := a.opt.Report(ctx, []plan.Status{{ID: id, NVRAM: data}}); err != nil {
		return err
	}
	a.mu.Lock()
	m.nvram = next
	a.mu.Unlock()
	return nil
}

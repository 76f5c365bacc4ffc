package node

import (
	"context"

	"eucad/hyper"
	"eucad/store/cloud"
)

// A passwordReport identifies the password that was last reported of a machine. It is sent again to a restored store.
type passwordReport struct {
	data  string
	epoch uint64
}

// reportPasswords posts the console of each Windows guest that has printed a new password. That can be many minutes
// after its start, when nothing else would post the console.
func (a *Agent) reportPasswords(ctx context.Context) {
	var ids []string
	a.mu.Lock()
	for id, m := range a.machines {
		if m.want.Hardware.Windows && m.known.State == hyper.Running {
			ids = append(ids, id)
		}
	}
	a.mu.Unlock()
	for _, id := range ids {
		output, _, err := a.opt.Driver.Console(ctx, id)
		if err != nil {
			a.log.Debug("cannot search console output for a password; will retry", "instance", id, "err", err)
		}
		data := cloud.FindPassword(output)
		a.mu.Lock()
		if m, next := a.machines[id], (passwordReport{data, a.epoch}); m != nil && data != "" && m.password != next {
			m.password = next
			a.consoles.add(id)
		}
		a.mu.Unlock()
	}
}

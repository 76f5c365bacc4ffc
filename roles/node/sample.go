package node

import (
	"time"

	"eucad/hyper"
	"eucad/store/cloud"
)

const (
	sampleEvery = 10 * time.Second
	maxSamples  = 360 // of each guest: one hour
)

// Samples returns the recent resource use of instance id, oldest first.
func (a *Agent) Samples(id string) []cloud.Sample {
	a.mu.Lock()
	defer a.mu.Unlock()
	m := a.machines[id]
	if m == nil || m.known.State != hyper.Running {
		return nil
	}
	return simulatedSamples(id, m.known.Since, a.clock.Wall())
}

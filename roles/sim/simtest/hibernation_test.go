package simtest

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"sync"

	"eucad/hyper"
	"eucad/store/cloud"
)

// Seeds above hibernationSeeds add hibernation to those above deviceSeeds.
const hibernationSeeds = 3000

// hibernationStep launches, hibernates or resumes an instance that is in the state for it.
func (c *client) hibernationStep() {
	var fit []cloud.Instance
	for _, o := range c.instances {
		if i := c.w.checked.instances[o.id]; i.Hibernation.Configured && i.State.AtRest() && !i.Ending() {
			fit = append(fit, i)
		}
	}
	i, ok := pick(c, fit)
	if !ok {
		c.launch(c.w.front.accounts[0])
		return
	}
	action, args := "StartInstances", []string{"InstanceId.1", i.ID}
	if i.State == cloud.Running {
		action, args = "StopInstances", append(args, "Hibernate", "true")
	}
	if code, _ := c.do(i.AccountID, action, args...); code == 200 {
		c.asked[i.ID] = action
	}
}

// versions model the disks of guests: one changes them whenever it runs. Each memory image has the version that its
// guest left, and must only be restored over that.
type versions struct {
	mu sync.Mutex
	of map[string]uint64
}

// next returns the present version of a guest's disks, and adds n to it.
func (v *versions) next(id string, n uint64) uint64 {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.of == nil {
		v.of = map[string]uint64{}
	}
	v.of[id] += n
	return v.of[id] - n
}

// noteRun follows each call that may have let a guest run.
func (g *guard) noteRun(id string) {
	if g.h.w.seed > hibernationSeeds && g.h.machines()[id].State == hyper.Running {
		g.h.w.disks.next(id, 1)
	}
}

// Hibernate is that of the driver; see hyper.Driver.
func (g *guard) Hibernate(ctx context.Context, id string, w io.Writer) error {
	if err := binary.Write(w, binary.BigEndian, g.h.w.disks.next(id, 0)); err != nil {
		return err
	}
	return g.Driver.Hibernate(ctx, id, w)
}

// Restore is that of the driver; see hyper.Driver.
func (g *guard) Restore(ctx context.Context, m hyper.Machine, r io.Reader) error {
	var left uint64
	if err := binary.Read(r, binary.BigEndian, &left); err != nil {
		return err
	}
	if err := g.Driver.Restore(ctx, m, r); err != nil {
		return err
	}
	g.h.w.logf("%s restores %s", g.h.Name, m.ID)
	if now := g.h.w.disks.next(m.ID, 1); now != left {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.wrong = append(g.wrong, fmt.Sprintf("%s is restored over disks of version %d, but left %d", m.ID, now, left))
	}
	return nil
}

package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"eucad/hyper"
	"eucad/roles/node/spill"
	"eucad/roles/plan"
	"eucad/store/base/clock"
)

const (
	keepEvery = 200 * time.Millisecond // at most, while the plan changes, it is written down
	keepAgain = 5 * time.Second        // after it could not be
)

// A kept plan is the whole of it as it was last delivered.
type kept struct {
	Epoch uint64
	Plan  plan.Batch

	Evictions map[string]*plan.Eviction `json:",omitempty"` // by instance
}

// snapshot returns the whole plan, and which one it is.
func (a *Agent) snapshot() (kept, uint64) {
	a.mu.Lock()
	k := kept{Epoch: a.epoch, Plan: plan.Batch{Rev: a.rev, Full: true}, Evictions: map[string]*plan.Eviction{}}
	for _, m := range a.machines {
		want := m.want
		if want.Memory != nil { // its key must not reach the disk
			want.Memory = &plan.MemoryImage{Disk: want.Memory.Disk, KeyOmitted: true}
		}
		k.Plan.Machines = append(k.Plan.Machines, want)
		if m.eviction != nil {
			k.Evictions[m.want.ID] = m.eviction
		}
	}
	k.Plan.Balancers = a.balancers.planned()
	told := a.told
	a.mu.Unlock()
	a.net.snapshot(&k.Plan)
	return k, told
}

// keepNow writes the plan down, unless that was done since it was told.
func (a *Agent) keepNow() error {
	if a.opt.Keep == "" {
		return nil
	}
	a.mu.Lock()
	told := a.told
	a.mu.Unlock()
	a.keepMu.Lock()
	defer a.keepMu.Unlock()
	if a.kept >= told {
		return nil
	}
	k, told := a.snapshot()
	b, err := json.Marshal(k)
	if err == nil {
		err = spill.Write(a.opt.Keep, b)
	}
	if err != nil {
		return fmt.Errorf("save the plan: %w", err)
	}
	a.kept = told
	return nil
}

// keepPlan writes the plan down whenever it changed, until ctx ends.
func (a *Agent) keepPlan(ctx context.Context) error {
	defer a.keepNow() // or the next start would undo the latest changes
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-a.changed:
		}
		wait := keepEvery
		if err := a.keepNow(); err != nil {
			a.log.Error("cannot save the plan; a reboot without the front end would use an older one", "err", err)
			a.keepLater()
			wait = keepAgain
		}
		if !clock.Sleep(ctx, a.clock, wait) {
			return nil
		}
	}
}

// keepLater has the plan written down soon.
func (a *Agent) keepLater() {
	select {
	case a.changed <- struct{}{}:
	default:
	}
}

// KeptHosts returns who is in the cloud by the plan in the file name; nobody is
// when there is none.
func KeptHosts(name string) (h plan.Hosts, err error) {
	k, ok, err := readKept(name)
	if ok && k.Plan.Hosts != nil {
		err = h.Update(*k.Plan.Hosts)
	}
	return h, err
}

func readKept(name string) (k kept, ok bool, err error) {
	b, err := spill.Read(name)
	if errors.Is(err, fs.ErrNotExist) {
		return k, false, nil
	}
	if err != nil {
		return k, false, err
	}
	if err := json.Unmarshal(b, &k); err != nil {
		return k, false, fmt.Errorf(
			"the saved plan %s is damaged; remove it, and the front end will resend it: %w", name, err,
		)
	}
	return k, true, nil
}

// restore delivers the plan in the file name, if there is one: with no front
// end in reach the host goes on with it. A front end that was quicker knows better.
func (a *Agent) restore(name string) error {
	k, ok, err := readKept(name)
	if err != nil || !ok {
		return err
	}
	defer a.restoreEvictions(k.Evictions) // a newer plan may not know of them yet
	a.takeMu.Lock()                       // or it would be merged over a newer one that was let in after it
	defer a.takeMu.Unlock()
	a.mu.Lock()
	told := a.told > 0
	if !told {
		a.epoch, a.rev = k.Epoch, k.Plan.Rev
	}
	a.mu.Unlock()
	if told {
		return nil
	}
	a.net.hold(a.opt.Driver != nil) // until it is known which guests run
	return a.deliver(k.Plan, false)
}

// release lets the kept plan have the network, once it is known what runs here,
// unless a guest runs that it does not know so: it returns that one's id. a.mu is held.
func (a *Agent) release() (newer string) {
	if _, held := a.net.current(); !held || !a.looked {
		return ""
	}
	for id, s := range a.others {
		if s.State == hyper.Running {
			return id
		}
	}
	for id, m := range a.machines {
		goesOn := m.known.State == hyper.Running && m.want.Power == hyper.On
		if m.outran() || goesOn && !a.net.has(m.want.VpcID, m.want.Ports) {
			return id
		}
	}
	a.net.hold(false)
	return ""
}

// outran reports whether the guest runs since a later start than the plan knows
// of, as it does when we were killed before that start was kept. What such a plan
// wants of it is over.
func (m *machine) outran() bool {
	return m.known.State == hyper.Running && !m.want.Ended && m.known.Boot > m.want.Boot
}

package node

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"eucad/hyper"
	"eucad/net/fabric"
	"eucad/roles/plan"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

// A machine goes on on another node while it runs: the plan of the one names where To, and
// that of the other From where. Who has the lease on its first disk may run it, and
// nobody else decides: the node that it leaves has all of its state sent there, stands still, and then passes
// the lease on. Each can ask at any time whether it has it, so that either may be killed
// and go on where it was.

// Moves are the ways by which machines go on on other nodes of the zone.
type Moves interface {
	// Lend lets another node read a disk beside this one, in place of whom it was lent to
	// before ("": nobody). It reports whether this node has the lease, and changes nothing if not.
	Lend(ctx context.Context, d hyper.Disk, to, ticket string) (mine bool, err error)

	// Pass gives the lease to the node that the disk is lent to by this ticket, and those on
	// all other disks that are: from then on there is no way back.
	Pass(ctx context.Context, d hyper.Disk, ticket string) error

	// Send has the agent of another node Receive the state of a machine. Its error is
	// hyper.ErrInvalid when that node can't have the machine.
	Send(ctx context.Context, to, id string, state io.Reader) error
}

const (
	connectionsMost = 64 << 20 // bytes that tell of a guest's connections

	moveTries  = 8               // to send a machine, before it is said that it stays
	stillAgain = time.Second     // between looks whether a machine that has come may go on
	backTime   = 5 * time.Minute // for a machine that could not be sent to go on here

	incomingTimeout = 5 * time.Second // for which an incoming migration waits for its plan and its machine's worker
	incomingPoll    = 20 * time.Millisecond
)

// moves reports whether a machine is to leave, or has to find out where it is to go on.
func (a *Agent) moves(m *machine) bool {
	if a.opt.Moves == nil || m.want.Ended || len(m.want.Disks) == 0 {
		return false
	}
	leaves := m.want.To != "" && m.stays == nil && m.want.Power == hyper.On && !m.evicted()
	return m.known.State == hyper.Still || leaves && m.known.State == hyper.Running
}

// move does so beside the workers, for it may take minutes.
func (a *Agent) move(ctx context.Context, m *machine, want plan.Machine, known hyper.Status) {
	try, cancel := context.WithCancel(ctx)
	m.leave = cancel
	a.moving.Go(func() {
		defer cancel()
		now, passed, err := a.tryMove(try, want, known)
		if ctx.Err() != nil {
			return
		}
		a.mu.Lock()
		m.leave, m.passed = nil, passed
		if try.Err() != nil { // the plan has changed, perhaps because it runs there
			err = nil
		}
		if err != nil && want.To != "" {
			if m.retries+1 >= moveTries || errors.Is(err, hyper.ErrInvalid) {
				m.stays = &cloud.Other{Node: want.To, Why: err.Error()}
				err = nil
			}
		}
		a.mu.Unlock()
		a.done(m, want, known, now, nil, err)
	})
}

// tryMove sends a machine away, if its lease is here; passed says that it is not any more.
func (a *Agent) tryMove(ctx context.Context, want plan.Machine, known hyper.Status) (
	now hyper.Status, passed bool, err error,
) {
	mine, err := a.endLoan(ctx, want, known)
	switch {
	case err != nil:
		return known, false, fmt.Errorf("check whether %s should resume here: %w", want.ID, err)
	case !mine && want.From != "":
		return known, false, nil // not yet
	case !mine && known.State != hyper.Still:
		return known, false, fmt.Errorf("%s runs here, but its volume server assigns it to another node", want.ID)
	case !mine:
		return known, true, nil
	}
	now, err = a.apply(ctx, want, known, &stopwatch{clock: a.clock, last: a.clock.Now()})
	if err != nil || want.To == "" || want.Power != hyper.On || now.State != hyper.Running || now.Boot < want.Boot {
		return now, false, err
	}
	ticket := rand.Text()
	if err = a.send(ctx, want, ticket); err == nil {
		now.State = hyper.Still
		err = a.opt.Moves.Pass(ctx, want.Disks[0], ticket)
	}
	if err == nil {
		return now, true, nil
	}
	// Whatever has failed, it goes on here, unless it was passed on before.
	ctx, cancel := a.clock.WithTimeout(context.WithoutCancel(ctx), backTime)
	defer cancel()
	now.State = hyper.Still
	mine, lost := a.endLoan(ctx, want, now)
	if lost != nil || !mine {
		return now, lost == nil, lost
	}
	now, lost = a.apply(ctx, want, now, &stopwatch{clock: a.clock, last: a.clock.Now()})
	return now, false, errors.Join(fmt.Errorf("to %s: %w", want.To, err), lost)
}

// endLoan ends any loan of a machine's root volume, and reports whether this node has its lease.
func (a *Agent) endLoan(ctx context.Context, want plan.Machine, known hyper.Status) (mine bool, err error) {
	mine, err = a.opt.Moves.Lend(ctx, want.Disks[0], "", "")
	if !errors.Is(err, hyper.ErrWritesLost) {
		return mine, err
	}
	if known.State == hyper.Running || known.State == hyper.Still {
		a.writesLost(want.ID)
	}
	return true, nil
}

// send has another node receive a machine, which stands still then.
func (a *Agent) send(ctx context.Context, want plan.Machine, ticket string) error {
	for _, d := range want.Disks {
		mine, err := a.opt.Moves.Lend(ctx, d, want.To, ticket)
		if err == nil && !mine {
			err = errors.New("its volume server assigns it to another node")
		}
		if err != nil {
			return fmt.Errorf("share %s with the migration target: %w", d.ID, err)
		}
	}
	r, w := io.Pipe()
	sent := make(chan error, 1)
	go func() {
		err := a.opt.Driver.Send(ctx, want.ID, w)
		if err == nil {
			err = a.saveTPM(ctx, want.ID, false)
		}
		if err == nil {
			err = json.NewEncoder(w).Encode(a.connections(ctx, want.Ports))
		}
		w.CloseWithError(err)
		sent <- err
	}()
	err := a.opt.Moves.Send(ctx, want.To, want.ID, &counted{Reader: r, told: func(mib int) {
		a.reports.add(plan.Status{ID: want.ID, Sent: mib})
	}})
	if err == nil {
		return <-sent
	}
	r.CloseWithError(err)
	<-sent // with the same words
	return err
}

// counted tells how much was read, each time that it was another 64 MiB.
type counted struct {
	io.Reader
	n, last int64
	told    func(mib int)
}

func (c *counted) Read(b []byte) (int, error) {
	n, err := c.Reader.Read(b)
	if c.n += int64(n); c.n-c.last >= 64<<20 {
		c.last = c.n
		c.told(int(c.n >> 20))
	}
	return n, err
}

// Receive takes the state of a machine that the node from sends, and that the plan has come
// from there. It goes on once its lease is here.
func (a *Agent) Receive(ctx context.Context, from, id string, state io.Reader) error {
	a.mu.Lock()
	m, err := a.awaitIncoming(ctx, from, id)
	if err != nil {
		a.mu.Unlock()
		return err
	}
	m.busy, m.again = true, false
	want, known := m.want, m.known
	a.mu.Unlock()
	now := hyper.Status{ID: id, State: hyper.Still, Boot: want.Boot, Since: a.clock.Wall()}
	err = a.receive(ctx, want, state)
	if err != nil {
		now.State = hyper.Stopped
		a.log.Warn("incoming live migration failed", "instance", id, "from", from, "err", err)
	}
	a.done(m, want, known, now, nil, nil)
	return err
}

// awaitIncoming returns the machine that is to migrate here, once the plan names it and no worker has it. The source
// may get its plan first, and after an interrupted migration a worker checks the lease every second. A refusal would
// use up one of the source's attempts. The caller holds a.mu, which is released during the wait.
func (a *Agent) awaitIncoming(ctx context.Context, from, id string) (*machine, error) {
	for start := a.clock.Now(); ctx.Err() == nil; {
		m, late := a.machines[id], clock.Since(a.clock, start) >= incomingTimeout
		expected := m != nil && !m.want.Ended && m.want.From == from && m.known.State != hyper.Running
		switch {
		case a.halting:
			return nil, fmt.Errorf("%s is shutting down", a.opt.Name)
		case a.opt.Lender.State().State == cloud.LendingClosed:
			return nil, fmt.Errorf("%s is a %s that has closed", a.opt.Name, a.opt.Lender.State().Kind())
		case expected && !m.busy && !m.queued:
			return m, nil
		case late && !expected:
			return nil, fmt.Errorf("%s does not expect %s yet", a.opt.Name, id)
		case late:
			return nil, fmt.Errorf("%s is still busy with an earlier operation on %s", a.opt.Name, id)
		}
		a.mu.Unlock()
		clock.Sleep(ctx, a.clock, incomingPoll)
		a.mu.Lock()
	}
	return nil, ctx.Err()
}

func (a *Agent) receive(ctx context.Context, want plan.Machine, state io.Reader) error {
	// resolve would only begin these downloads, and they would end with this call.
	for _, hash := range want.SharedFiles() {
		if hash == "" {
			continue
		}
		if _, err := a.opt.Image(ctx, hash); err != nil {
			return fmt.Errorf("image of %s: %w", want.ID, err)
		}
	}
	if err := a.resolve(ctx, &want.Machine, nil); err != nil {
		return err
	}
	for i, n := range want.NICs {
		if a.opt.Network == nil {
			break
		}
		p := fabric.Port{ID: want.Ports[i], Tap: n.Tap, MAC: n.MAC, Queues: n.Queues} // of which no router knows yet
		if err := a.opt.Network.OpenPort(ctx, p); err != nil {
			return fmt.Errorf("network of %s: %w", want.ID, err)
		}
	}
	if err := a.openTPM(ctx, &want); err != nil {
		return err
	}
	if err := a.opt.Driver.Receive(ctx, want.Machine, state); err != nil {
		return err
	}
	var all map[string][]byte
	if err := json.NewDecoder(io.LimitReader(state, connectionsMost)).Decode(&all); err != nil {
		return fmt.Errorf("connections of %s: %w", want.ID, err)
	}
	for port, c := range all {
		if a.opt.Network == nil || !slices.Contains(want.Ports, port) {
			continue
		}
		if err := a.opt.Network.SetConnections(ctx, port, c); err != nil {
			return err
		}
	}
	return nil
}

// connections returns what is known of those of ports. A guest can do without.
func (a *Agent) connections(ctx context.Context, ports []string) map[string][]byte {
	out := map[string][]byte{}
	for _, id := range ports {
		if a.opt.Network == nil {
			break
		}
		all, err := a.opt.Network.Connections(ctx, id)
		if err != nil {
			a.log.Warn("connections of a live-migrated guest may break", "port", id, "err", err)
		}
		if len(all) > 0 {
			out[id] = all
		}
	}
	return out
}

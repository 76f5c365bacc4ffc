package sim

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"eucad/hyper"
	"eucad/store/base/clock"
)

// ErrFenced says that a host may not open a volume: its lease was given to
// another one, or taken back.
var ErrFenced = errors.New("the volume server rejects this host")

// Volumes is a simulated volume server: it keeps who may use each volume, and
// no data but memory images. An attachment is a lease with one holder and an epoch. Several
// Drivers share one.
type Volumes struct {
	clock clock.Clock

	mu      sync.Mutex
	leases  map[string]lease            // by volume
	data    map[string]map[int64][]byte // by volume and offset; see Device
	down    error
	stalled []string
	clashes []string
	losses  []Loss
}

// A Loss is a volume that was taken from a host while a machine that was not paused had it open.
type Loss struct {
	Volume, Host string
	At           time.Time // by the Now of the clock
}

// A lease is who may use a volume.
type lease struct {
	holder string
	epoch  uint64
	revoke func() (inUse bool) // takes the volume from the machine that has it open; nil: none has

	to, ticket string // whom it is lent to
}

// NewVolumes returns a server that has heard of no volume yet; it says by c
// (nil: clock.System) when it took one from a host.
func NewVolumes(c clock.Clock) *Volumes {
	return &Volumes{clock: clock.Or(c), leases: map[string]lease{}, data: map[string]map[int64][]byte{}}
}

// Fence gives the lease on a volume to holder ("": nobody) and refuses all
// others. When it returns nil, no machine of another host has the volume open
// or will ever open it with a lower epoch. The same call again changes
// nothing; an epoch that is not the highest is an error.
func (v *Volumes) Fence(ctx context.Context, volume, holder string, epoch uint64) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	v.mu.Lock()
	was := v.leases[volume]
	switch {
	case v.down != nil:
		defer v.mu.Unlock()
		return v.down
	case epoch < was.epoch, epoch == was.epoch && holder != was.holder:
		defer v.mu.Unlock()
		return fmt.Errorf("volume %s is already at epoch %d of %q; epoch %d of %q is stale", volume, was.epoch, was.holder,
			epoch, holder)
	case epoch == was.epoch:
		v.mu.Unlock()
		return nil
	}
	v.leases[volume] = lease{holder: holder, epoch: epoch}
	v.mu.Unlock()
	if was.revoke != nil && was.revoke() { // without v.mu: it waits for a start that may be opening the volume
		v.mu.Lock()
		defer v.mu.Unlock()
		v.losses = append(v.losses, Loss{volume, was.holder, v.clock.Now()})
	}
	return nil
}

// Lend notes where the machine of a volume is to go on, which does not read it before.
func (v *Volumes) Lend(ctx context.Context, volume, host string, epoch uint64, to, ticket string) error {
	return v.owned(ctx, volume, host, epoch, func(l *lease) error {
		l.to, l.ticket = to, ticket
		return nil
	})
}

// Pass gives the lease on a volume to whom it is lent, and those on all that are by the same ticket.
func (v *Volumes) Pass(ctx context.Context, volume, host string, epoch uint64, ticket string) error {
	return v.owned(ctx, volume, host, epoch, func(l *lease) error {
		if l.to == "" || l.ticket != ticket {
			return fmt.Errorf("the ticket does not grant access to volume %s", volume)
		}
		for id, o := range v.leases {
			if o.ticket == ticket {
				v.leases[id] = lease{holder: o.to, epoch: o.epoch + 1}
			}
		}
		*l = v.leases[volume]
		return nil
	})
}

// owned changes a lease that host has.
func (v *Volumes) owned(ctx context.Context, volume, host string, epoch uint64, change func(*lease) error) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	l := v.leases[volume]
	switch {
	case v.down != nil || ctx.Err() != nil:
		return errors.Join(v.down, ctx.Err())
	case l.epoch != epoch || l.holder != host:
		return fmt.Errorf("%w: %s has epoch %d of volume %s, and %q has %d", ErrFenced, host, epoch, volume, l.holder,
			l.epoch)
	}
	err := change(&l)
	v.leases[volume] = l
	return err
}

// Make makes a volume, which is no more than its name here.
func (v *Volumes) Make(ctx context.Context, _ hyper.Disk) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	return errors.Join(v.down, ctx.Err())
}

// Delete forgets a volume. Its lease stays, so that nobody who is late gets it.
func (v *Volumes) Delete(ctx context.Context, id string) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.leases[id].revoke != nil {
		return fmt.Errorf("volume %s is in use by %s", id, v.leases[id].holder)
	}
	delete(v.data, id)
	return errors.Join(v.down, ctx.Err())
}

// Freeze begins snapshots, which have nothing to copy.
func (v *Volumes) Freeze(ctx context.Context, _ map[string]string) error {
	return v.Make(ctx, hyper.Disk{})
}

// Progress says that a snapshot is complete.
func (v *Volumes) Progress(ctx context.Context, _, _ string) (done, total int64, err error) {
	return 1, 1, v.Make(ctx, hyper.Disk{})
}

// Keeps says that no snapshot is needed.
func (v *Volumes) Keeps(ctx context.Context, _ string) (bool, error) {
	return false, v.Make(ctx, hyper.Disk{})
}

// Stall has the writes of these volumes wait, and of no others.
func (v *Volumes) Stall(ids ...string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.stalled = ids
}

// Stalled returns the volumes of Stall.
func (v *Volumes) Stalled(ctx context.Context) ([]string, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.stalled, errors.Join(v.down, ctx.Err())
}

// Serve serves nothing: simulated machines open volumes by themselves.
func (v *Volumes) Serve(_ context.Context, c net.Conn, _ string, _ hyper.Disk) error {
	return errors.Join(c.Close(), errors.New("a simulated volume has no data"))
}

// open opens the volume for a machine of holder, which loses it by revoke.
func (v *Volumes) open(volume, holder string, epoch uint64, revoke func() bool) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	was := v.leases[volume]
	switch {
	case v.down != nil:
		return v.down
	case epoch < was.epoch, epoch == was.epoch && holder != was.holder:
		return fmt.Errorf("%w: %s has epoch %d of volume %s, and %q has %d", ErrFenced, holder, epoch, volume,
			was.holder, was.epoch)
	case was.revoke != nil && was.holder != holder:
		err := fmt.Errorf("%w: %s cannot open volume %s, because %s has it open", ErrFenced, holder, volume, was.holder)
		v.clashes = append(v.clashes, err.Error())
		return err
	}
	v.leases[volume] = lease{holder: holder, epoch: epoch, revoke: revoke}
	return nil
}

// close notes that the machine of holder has the volume open no more.
func (v *Volumes) close(volume, holder string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if was, ok := v.leases[volume]; ok && was.holder == holder {
		was.revoke = nil
		v.leases[volume] = was
	}
}

// Clashes tells of each time that a host came for a volume which another one
// had open. It was refused; but whoever gives a volume to a host must have
// fenced off the other one before.
func (v *Volumes) Clashes() []string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Clone(v.clashes)
}

// Losses returns what was taken since the last call.
func (v *Volumes) Losses() []Loss {
	v.mu.Lock()
	defer v.mu.Unlock()
	out := v.losses
	v.losses = nil
	return out
}

// Open returns who has which volumes open.
func (v *Volumes) Open() map[string]string {
	v.mu.Lock()
	defer v.mu.Unlock()
	out := map[string]string{}
	for id, l := range v.leases {
		if l.revoke != nil {
			out[id] = l.holder
		}
	}
	return out
}

// SetDown makes every call fail with err from now on; nil mends it. What is
// open stays open.
func (v *Volumes) SetDown(err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.down = err
}

package libvirt

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"

	"eucad/hyper"
)

// Hibernate writes the state of a machine, which it pauses first; see hyper.Driver.
func (d *Driver) Hibernate(ctx context.Context, id string, w io.Writer) error {
	// A freeze writes the guest's cache out, so that discarding the image loses no file. No image may be frozen.
	if err := d.Freeze(ctx, id); err != nil {
		d.log.Info("hibernating a guest without flushing its file systems", "instance", id, "err", err)
	}
	if _, err := d.Thaw(context.WithoutCancel(ctx), id); err != nil {
		return err
	}
	return d.send(ctx, id, w, true)
}

// Restore makes a machine of what Hibernate wrote; see hyper.Driver.
func (d *Driver) Restore(ctx context.Context, m hyper.Machine, r io.Reader) error {
	if err := m.Check(); err != nil {
		return err
	}
	// The stream has the console's output, which this host would have twice if the guest hibernated here.
	if err := os.Remove(filepath.Join(d.machineDir(m.ID), consoleFile)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return d.load(ctx, m, r, true)
}

// agentRetry is the time between calls to an agent that libvirt has yet to connect to.
const agentRetry = 200 * time.Millisecond

// SyncClock sets a guest's clock through its agent; see hyper.Driver.
func (d *Driver) SyncClock(ctx context.Context, id string) error {
	for {
		dom, running, err := d.findByID(ctx, id)
		if err != nil || !running {
			return err
		}
		err = d.agents.call(ctx, agentTime+callTime, func(l *golibvirt.Libvirt) error { // DomainSetTime has no limit
			command := fmt.Sprintf(`{"execute":"guest-set-time","arguments":{"time":%d}}`, time.Now().UnixNano())
			_, err := l.QEMUDomainAgentCommand(dom, command, int32(agentTime/time.Second), 0)
			return err
		})
		if isCode(err, golibvirt.ErrInternalError) || isCode(err, golibvirt.ErrAgentCommandFailed) { // by libvirt's version
			return fmt.Errorf("%w: %w", hyper.ErrAgentFailed, err)
		}
		if !isCode(err, golibvirt.ErrAgentUnresponsive) || sleep(ctx, agentRetry) != nil {
			return err
		}
	}
}

var errXenHibernation = fmt.Errorf("%w: Xen guests cannot hibernate", hyper.ErrInvalid)

// Hibernate is refused.
func (*Xen) Hibernate(context.Context, string, io.Writer) error { return errXenHibernation }

// Restore is refused.
func (*Xen) Restore(context.Context, hyper.Machine, io.Reader) error { return errXenHibernation }

// SyncClock is refused.
func (*Xen) SyncClock(context.Context, string) error { return errXenHibernation }

package sim

import (
	"context"
	"fmt"
	"io"
	"slices"

	"eucad/hyper"
)

// Hibernate writes what there is of a machine; see hyper.Driver.
func (d *Driver) Hibernate(ctx context.Context, id string, w io.Writer) error {
	return d.Send(ctx, id, w)
}

// Restore makes a machine of what Hibernate wrote; see hyper.Driver.
func (d *Driver) Restore(ctx context.Context, m hyper.Machine, r io.Reader) error {
	d.mu.Lock()
	if d.failStarts > 0 { // before the stream is read
		defer d.mu.Unlock()
		d.failStarts--
		return fmt.Errorf("restore machine %s: %w", m.ID, d.failWith)
	}
	d.mu.Unlock()
	return d.load(ctx, m, r, true)
}

// SyncClock sets nothing: simulated guests have their host's clock.
func (d *Driver) SyncClock(ctx context.Context, _ string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.agent == AgentKeepsClock {
		return hyper.ErrAgentFailed
	}
	return ctx.Err()
}

// A Device is an open volume with data, as a memory image needs it. It returns what was written at the same offset.
type Device struct {
	v    *Volumes
	host string
	disk hyper.Disk
}

// OpenDevice opens a volume for a host that has its lease.
func (v *Volumes) OpenDevice(host string, d hyper.Disk) (Device, error) {
	return Device{v, host, d}, v.open(d.ID, host, d.Epoch, nil)
}

// use calls f with the volume's data, unless the server is down or has given the lease to another host.
func (d Device) use(f func(map[int64][]byte)) error {
	return d.v.owned(context.Background(), d.disk.ID, d.host, d.disk.Epoch, func(*lease) error {
		if d.v.data[d.disk.ID] == nil {
			d.v.data[d.disk.ID] = map[int64][]byte{}
		}
		f(d.v.data[d.disk.ID])
		return nil
	})
}

// ReadAt implements io.ReaderAt.
func (d Device) ReadAt(b []byte, off int64) (n int, err error) {
	err = d.use(func(data map[int64][]byte) {
		clear(b[copy(b, data[off]):])
		n = len(b)
	})
	return n, err
}

// WriteAt implements io.WriterAt.
func (d Device) WriteAt(b []byte, off int64) (n int, err error) {
	if off+int64(len(b)) > d.disk.SizeBytes {
		return 0, fmt.Errorf("write beyond the end of %s", d.disk.ID)
	}
	err = d.use(func(data map[int64][]byte) { data[off], n = slices.Clone(b), len(b) })
	return n, err
}

// Sync does nothing: writes are durable at once.
func (Device) Sync() error { return nil }

// Close does nothing.
func (Device) Close() error { return nil }

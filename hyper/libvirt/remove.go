package libvirt

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"eucad/hyper"
	"eucad/store/base/crash"
)

// Remove stops the machine at once and deletes all that was made for it; see
// hyper.Driver.
func (d *Driver) Remove(ctx context.Context, id string) error {
	if err := hyper.CheckID(id); err != nil {
		return err
	}
	unlock, err := d.locks.lock(ctx, id)
	if err != nil {
		return err
	}
	defer unlock()
	r := d.record(id)
	dom, running, err := d.find(ctx, id, r.machine.Machine.UUID)
	if err != nil {
		return err
	}
	if running {
		if err := d.destroy(ctx, id, dom); err != nil {
			return err
		}
	}
	if err := d.removeTPM(r.machine.Machine); err != nil {
		return fmt.Errorf("remove the TPM of machine %s: %w", id, err)
	}
	d.templates.markUsed(id)
	return d.erase(r)
}

// erase deletes what was made for a machine that doesn't run.
func (d *machines) erase(r record) error {
	id := r.machine.Machine.ID
	d.mu.Lock()
	delete(d.recs, id)
	delete(d.hints, id)
	delete(d.asked, id)
	d.mu.Unlock()
	var errs []error
	crash.Before("erase", id)
	for _, path := range r.machine.Made {
		for _, p := range []string{path, path + ".new"} {
			if err := os.Remove(p); err != nil && !errors.Is(err, os.ErrNotExist) {
				errs = append(errs, err)
			}
			crash.After("remove", p)
		}
	}
	logs, _ := filepath.Glob(filepath.Join(d.logDir, id+".log*"))
	for _, path := range logs {
		os.Remove(path) // libvirt's own, of no use to anyone now
	}
	if err := errors.Join(append(errs, os.RemoveAll(d.machineDir(id)))...); err != nil {
		return fmt.Errorf("remove machine %s: %w", id, err)
	}
	crash.After("erase", id)
	return nil
}

// RemoveSockets deletes what a stopped eucad has left in Options.Sockets for machines that are now removed.
func (d *machines) RemoveSockets(removed []hyper.Status) error {
	var errs []error
	for _, m := range removed {
		paths, _ := filepath.Glob(filepath.Join(d.sockets, "*"+m.ID))
		for _, path := range paths {
			errs = append(errs, os.RemoveAll(path))
		}
	}
	os.Remove(d.sockets) // unless another eucad uses it
	return errors.Join(errs...)
}

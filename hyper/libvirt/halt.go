package libvirt

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	golibvirt "github.com/digitalocean/go-libvirt"

	"eucad/hyper"
)

// marks note what was done to a running guest. Each is an empty file in the machine's directory,
// apart from the record's other files because it is set without the machine's lock, which
// a call that waits for a volume server may hold. The next start clears them.
type marks uint8

const (
	halted marks = 1 << iota // we caused its end, whatever libvirt calls it
	paused
	frozen // its file systems may be
)

var markFiles = map[marks]string{halted: "halted", paused: "paused", frozen: "frozen"}

func loadMarks(dir string) (all marks) {
	for mark, name := range markFiles {
		if exists(filepath.Join(dir, name)) {
			all |= mark
		}
	}
	return all
}

// setMark sets or clears marks. A full disk must not keep a guest from being paused or shut
// down, so a mark that cannot be written is only logged: it holds until eucad exits.
func (d *machines) setMark(id string, which marks, on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := d.recs[id]
	if r == nil {
		return
	}
	for mark, name := range markFiles {
		if which&mark == 0 || (r.marks&mark != 0) == on {
			continue
		}
		r.marks ^= mark
		var err error
		if path := filepath.Join(d.machineDir(id), name); on {
			err = os.WriteFile(path, nil, 0o600)
		} else {
			err = os.Remove(path)
		}
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			d.log.Error("cannot record the state of a guest", "instance", id, "err", err)
		}
	}
}

// Halt shuts a guest down for its host's shutdown; see hyper.Driver.
func (d *Driver) Halt(ctx context.Context, id string, force bool) error {
	dom, found, err := d.findByID(ctx, id)
	if err != nil || !found {
		return err
	}
	d.setMark(id, halted, true)
	if force {
		return d.cut(ctx, id, dom)
	}
	err = d.shutDown(ctx, id, dom)
	_, thawErr := d.Thaw(ctx, id) // the process that froze it may be gone
	return errors.Join(err, thawErr)
}

// Halt shuts a guest down for its host's shutdown; see hyper.Driver.
func (x *Xen) Halt(ctx context.Context, id string, force bool) error {
	if force {
		unlock, err := x.locks.lock(ctx, id)
		if err != nil {
			return err
		}
		defer unlock()
	}
	dom, found, err := x.findByID(ctx, id)
	if err != nil || !found {
		return err
	}
	x.setMark(id, halted, true)
	if force {
		return x.destroy(ctx, id, dom, hyper.Stopped)
	}
	return x.shutDown(ctx, dom)
}

// findByID is find for callers that have no description of the machine.
func (d *machines) findByID(ctx context.Context, id string) (golibvirt.Domain, bool, error) {
	if err := hyper.CheckID(id); err != nil {
		return golibvirt.Domain{}, false, err
	}
	return d.find(ctx, id, d.record(id).machine.Machine.UUID)
}

package linux

import (
	"errors"
	"fmt"
	"slices"

	"eucad/net/link"
)

// detachTap disables a tap that a guest still has open. Deleting it would abort QEMU 10 when the guest releases its
// interface. The new name lets the port's next guest get a tap of its own.
func (r *router) detachTap(d link.Device) error {
	name := fmt.Sprintf("gone%d", d.Index)
	if err := errors.Join(r.links.Down(d.Index), r.links.Rename(d.Index, name)); err != nil {
		return errors.Join(err, r.links.Delete(d.Name), r.links.Delete(name)) // it must not stay connected
	}
	r.detached = append(r.detached, name)
	return nil
}

// sweepDetached deletes the detached taps that their guests have closed.
func (f *Fabric) sweepDetached() error {
	var errs []error
	for _, r := range f.routers {
		if r.failed != nil { // its namespace may be closed
			continue
		}
		r.detached = slices.DeleteFunc(r.detached, func(name string) bool {
			d, _, err := r.links.Device(name)
			if err == nil && !d.Carrier {
				err = r.links.Delete(name)
			}
			errs = append(errs, err)
			return err == nil && !d.Carrier
		})
	}
	return errors.Join(errs...)
}

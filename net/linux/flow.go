package linux

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"eucad/net/fabric"
)

// Flows returns what ports sent and were sent; see Network.
func (f *Fabric) Flows(ctx context.Context) (out []fabric.Flow, whole bool, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return nil, false, errClosed
	}
	whole = true
	var errs []error
	for _, r := range f.routers {
		if ctx.Err() != nil {
			return nil, false, ctx.Err()
		}
		if !r.counts() {
			continue
		}
		flows, known, err := r.filters.Flows()
		if err != nil {
			errs = append(errs, fmt.Errorf("flows of router %s: %w", r.id, err))
		}
		whole = whole && known && err == nil
		ids := map[string]string{} // port by device
		for id, p := range r.ports {
			ids[p.Tap] = id
		}
		for _, w := range flows {
			if id, ok := ids[w.Device]; ok {
				out = append(out, fabric.Flow{Port: id, Out: w.Out, Src: w.Src, Dst: w.Dst, Protocol: w.Protocol,
					TCPFlags: w.TCPFlags, Passed: fabric.Tally(w.Passed), Dropped: fabric.Tally(w.Dropped)})
			}
		}
	}
	return out, whole, errors.Join(errs...)
}

// counts reports whether the router counts flows of any port.
func (r *router) counts() bool {
	for _, p := range r.ports {
		if p.Counted {
			return true
		}
	}
	return false
}

// Readings returns how much has passed taps; see Network.
func (f *Fabric) Readings(ctx context.Context) ([]fabric.Reading, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return nil, errClosed
	}
	all := slices.Clone(f.final)
	for _, r := range f.routers {
		more, err := r.readings(false)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return nil, fmt.Errorf("traffic of router %s: %w", r.id, err)
		}
		all = append(all, more...)
	}
	f.final = nil
	return all, nil
}

// readLast keeps the readings of a router that is about to go, as far as they can be had.
func (f *Fabric) readLast(r *router) {
	last, _ := r.readings(true)
	f.final = append(f.final, last...)
}

func (r *router) readings(last bool) (all []fabric.Reading, err error) {
	if r.ns == nil {
		return nil, nil
	}
	read, err := r.filters.Readings()
	for _, x := range read {
		all = append(all, fabric.Reading{Tap: x.Device, Kind: x.Kind, Bytes: x.Bytes, Last: last})
	}
	return all, err
}

package peer

import (
	"context"
	"crypto/x509"
	"maps"
	"net/http"
	"slices"
	"sync"

	"eucad/store/cloud"
)

// A DenyList names hosts that are no longer welcome though their certificates
// are good. It is looked at in every handshake and for every request, and what a
// host has open ends when it gets on the list. A nil list denies nobody.
type DenyList struct {
	mu      sync.Mutex
	entries map[string]bool
	current map[string]uint64 // generations, by identity
	open    map[*openRequest]struct{}
}

// A bearer is a host that is behind a request.
type bearer struct {
	id         Identity
	serial     string // of its certificate; "" if a head relays for it
	generation uint64
}

func bearerOf(id Identity, c *x509.Certificate) bearer { return bearer{id, Serial(c), generationOf(c)} }

type openRequest struct {
	hosts []bearer
	end   context.CancelFunc
}

// Set replaces the list. An entry is an identity as Identity.String writes it,
// the serial number of one certificate as Serial writes it, or a cloud.Generation.
func (d *DenyList) Set(entries []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.entries, d.current = map[string]bool{}, map[string]uint64{}
	for _, e := range entries {
		d.entries[e] = true
		if g, ok := cloud.ParseGeneration(e); ok {
			d.current[g.Identity] = max(d.current[g.Identity], g.Number)
		}
	}
	for r := range d.open {
		if d.refusal(r.hosts) != nil {
			r.end()
		}
	}
}

// Entries returns the list.
func (d *DenyList) Entries() []string {
	if d == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Sorted(maps.Keys(d.entries))
}

// generation returns the one that a new certificate of id must have.
func (d *DenyList) generation(id Identity) uint64 {
	if d == nil {
		return 0
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.current[id.String()]
}

// refusal is check while d.mu is held.
func (d *DenyList) refusal(hosts []bearer) error {
	for _, h := range hosts {
		switch id := h.id.String(); {
		case d.entries[id] || d.entries[h.serial]:
			return Errorf(http.StatusForbidden, Denied, "%s has been removed from this cloud", id)
		case h.generation < d.current[id]:
			return Errorf(http.StatusForbidden, Denied, "%s was replaced after its lease had expired, by a host with its "+
				"reusable token: switch the replaced host off, or reboot it", id)
		}
	}
	return nil
}

// check returns an error if one of the hosts is denied.
func (d *DenyList) check(hosts ...bearer) error {
	if d == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.refusal(hosts)
}

func (d *DenyList) checkCertificate(id Identity, c *x509.Certificate) error {
	return d.check(bearerOf(id, c))
}

// follow cancels the context when one of the hosts gets on the list, until
// done is called.
func (d *DenyList) follow(ctx context.Context, hosts ...bearer) (_ context.Context, done func(), _ error) {
	if d == nil {
		return ctx, func() {}, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	r := &openRequest{hosts, cancel}
	d.mu.Lock()
	if d.open == nil {
		d.open = map[*openRequest]struct{}{}
	}
	d.open[r] = struct{}{}
	d.mu.Unlock()
	done = func() {
		cancel()
		d.mu.Lock()
		delete(d.open, r)
		d.mu.Unlock()
	}
	// After it is in d.open, so that no Set falls between.
	if err := d.check(hosts...); err != nil {
		done()
		return nil, nil, err
	}
	return ctx, done, nil
}

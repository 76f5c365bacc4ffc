package linux

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"eucad/net/fabric"
	"eucad/net/link"
)

// sites is the Fabric's state of site networks; see siteGateway.
type sites struct {
	gateways map[string]*siteGateway              // by ID
	granted  map[string]map[string][]netip.Prefix // by site and router, from the last Config
	until    time.Time                            // what Renew allows
	devices  atomic.Pointer[[]string]             // the interfaces of the last Config, for the watcher

	// Apply skips the gateways if the above and their routers are unchanged, and nothing has failed.
	routers  map[string]uint32 // router.device by ID, which changes with the namespace
	problems map[string]error
}

// adoptSite takes over the gateway of an earlier process with its gate, so that a quick restart interrupts nothing.
func (f *Fabric) adoptSite(id string) error {
	now := time.Now()
	g, err := f.siteGateway(id)
	if err != nil {
		return fmt.Errorf("take over the gateway %s: %w", id, err)
	}
	if left, _ := g.table.Gate().Left(); left > 0 {
		f.sites.until = now.Add(left)
	}
	return nil
}

// applySites takes the grants from c itself, so that a revocation also holds for a router that has failed.
func (f *Fabric) applySites(ctx context.Context, c fabric.Config, changed bool) {
	s := &f.sites
	if len(c.Sites)+len(s.gateways)+len(s.problems) == 0 {
		return
	}
	granted, routers := map[string]map[string][]netip.Prefix{}, map[string]uint32{}
	for _, cfg := range c.Routers {
		r := f.routers[cfg.ID]
		for _, l := range cfg.Sites {
			if r == nil || !r.ready {
				break
			}
			if granted[l.Site] == nil {
				granted[l.Site] = map[string][]netip.Prefix{}
			}
			granted[l.Site][r.id], routers[r.id] = l.CIDRs, r.device
		}
	}
	same := func(a, b map[string][]netip.Prefix) bool { return maps.EqualFunc(a, b, slices.Equal) }
	changed = changed || s.routers == nil // the first Config may be empty, as that of Remove is
	if changed || len(s.problems) > 0 || !maps.Equal(routers, s.routers) || !maps.EqualFunc(granted, s.granted, same) {
		s.granted, s.routers = granted, routers
		f.reconcileSites(ctx)
	}
}

// reconcileSites makes the gateways match the last Config. Failures go to Options.SiteProblems: as errors of Apply,
// one unplugged cable would stop every launch on this host.
func (f *Fabric) reconcileSites(ctx context.Context) {
	var devices []string
	for _, s := range f.last.Sites {
		devices = append(devices, s.Interface)
	}
	f.sites.devices.Store(&devices)
	problems := map[string]error{}
	for id, g := range f.sites.gateways {
		if !slices.ContainsFunc(f.last.Sites, func(s fabric.Site) bool { return s.ID == id && !s.Standby }) {
			problems[id] = g.remove()
		}
	}
	for _, s := range f.last.Sites {
		if s.Standby {
			_, problems[s.Name] = f.siteInterface(s.Interface)
		} else if g, err := f.siteGateway(s.ID); err != nil {
			problems[s.Name] = err
		} else {
			problems[s.Name] = g.apply(ctx, s, f.sites.granted[s.ID])
		}
	}
	maps.DeleteFunc(problems, func(_ string, err error) bool { return err == nil })
	if f.opt.SiteProblems != nil && len(problems)+len(f.sites.problems) > 0 {
		f.opt.SiteProblems(problems)
	}
	f.sites.problems = problems
}

// siteInterface returns the host's device if it exists, and an error unless it can carry packets.
func (f *Fabric) siteInterface(name string) (link.Device, error) {
	d, ok, err := f.links.Device(name)
	switch {
	case err != nil:
	case !ok:
		err = fmt.Errorf("this host has no interface %s", name)
	case d.CheckEthernet() != nil:
		err = fmt.Errorf("%w, which a site network needs", d.CheckEthernet())
	case !d.Up || !d.Carrier:
		err = fmt.Errorf("the interface %s is down or has no carrier", name)
	}
	return d, err
}

// uses reports whether a site network is on the host's device. It needs no lock.
func (s *sites) uses(device string) bool {
	devices := s.devices.Load()
	return devices != nil && slices.Contains(*devices, device)
}

// renewSites is Renew for the addresses of the gateways.
func (f *Fabric) renewSites(until time.Time) (err error) {
	reopened := !time.Now().Before(f.sites.until)
	if f.sites.until = until; !f.last.Gated {
		return nil
	}
	for _, g := range f.sites.gateways {
		if reopened {
			g.announcements = repeats + 1
		}
		err = errors.Join(err, g.putGate())
		g.announce()
	}
	return err
}

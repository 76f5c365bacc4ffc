package linux

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"eucad/net/link"
	"eucad/net/nft"
	"eucad/store/base/backoff"
)

// A repair is work that an event has made necessary. Requests that arrive while it runs
// are merged into one more run.
type repair chan struct{}

func newRepair() repair { return make(repair, 1) }

func (r repair) request() {
	select {
	case r <- struct{}{}:
	default:
	}
}

// The pause after a repair grows while requests keep coming, so that a busy firewall or a
// program that undoes each repair costs little.
const (
	minRepairPause = 10 * time.Millisecond
	maxRepairPause = 2 * time.Second
)

// serve runs do for each request until ctx ends.
func (r repair) serve(ctx context.Context, do func()) {
	pause := minRepairPause
	for last := (time.Time{}); ; last = time.Now() {
		select {
		case <-ctx.Done():
			return
		case <-r:
		}
		if pause = backoff.Next(pause, minRepairPause, maxRepairPause); time.Since(last) > maxRepairPause {
			pause = minRepairPause
		}
		do()
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// watchHost repairs what other programs break on the host as soon as the kernel reports
// it, until ctx ends. Config.Anew catches what causes no event.
func (f *Fabric) watchHost(ctx context.Context) error {
	rules, err := f.table.Watch(f.host.FD())
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { rules.Close() })
	devices, err := f.host.Watch()
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { devices.Close() })

	table, addresses, routing := newRepair(), newRepair(), newRepair()
	routing.request()     // a device may have appeared before the watch did
	f.firewalls.request() // a firewall may have started before the watch did
	f.running.Go(func() { table.serve(ctx, f.restoreTable) })
	f.running.Go(func() { routing.serve(ctx, f.restoreRouting) })
	f.running.Go(func() { addresses.serve(ctx, func() { f.restoreAddresses(ctx) }) })
	f.running.Go(func() { f.firewalls.serve(ctx, func() { f.openFirewalls(ctx) }) })
	f.watch(ctx, func() error {
		change, err := rules.Next()
		if change == nft.WatchedTable {
			f.tableChanged.Store(true)
		}
		if change != nft.OtherTable {
			table.request()
		}
		f.firewalls.request()
		return err
	})
	f.watch(ctx, func() error {
		events, err := devices.Next()
		if slices.ContainsFunc(events, f.matters) {
			addresses.request()
		}
		if slices.ContainsFunc(events, affectsRouting) {
			routing.request()
		}
		return err
	})
	return nil
}

// watch calls next until it fails, which it does when ctx ends.
func (f *Fabric) watch(ctx context.Context, next func() error) {
	f.running.Go(func() {
		err := next()
		for err == nil {
			err = next()
		}
		if ctx.Err() == nil {
			f.opt.Log.Error("changes to the host's network are now repaired only once a minute", "err", err)
		}
	})
}

// matters reports whether an event concerns the public interface, that of a site network, or the host's addresses.
func (f *Fabric) matters(e link.Event) bool {
	if e.Device != "" {
		return e.Device == f.opt.PublicInterface || f.sites.uses(e.Device)
	}
	return e == link.Event{} || f.isHostAddress(e.Address)
}

func affectsRouting(e link.Event) bool { return !e.Address.IsValid() && !isOwnDevice(e.Device) }

// restoreRouting adapts to new devices, and to other programs that turn forwarding on or off.
func (f *Fabric) restoreRouting() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.reconcileRouting(); err != nil {
		f.opt.Log.Error("cannot adapt to a change of the host's forwarding", "err", err)
	}
}

// isHostAddress reports whether guests could reach a local address if nothing filtered.
// Routers drop packets to transit and link-local addresses anyway.
func (f *Fabric) isHostAddress(a netip.Addr) bool {
	return a.IsGlobalUnicast() && !f.opt.Transit.Contains(a)
}

// restoreTable puts the host's table back if another program has changed or removed it.
func (f *Fabric) restoreTable() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := errors.Join(f.filter(), f.putGate()); err != nil {
		f.opt.Log.Error("cannot restore the nftables table inet eucad", "err", err)
	}
}

// restoreAddresses adapts to a restarted interface and to changed host addresses.
func (f *Fabric) restoreAddresses(ctx context.Context) {
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.reread()
	if f.configured { // before that, the routes of an earlier process must stay
		err = errors.Join(err, f.filter(), f.putGate(), f.outside.apply(f.routers))
		f.reconcileSites(ctx)
	}
	if err != nil {
		f.opt.Log.Error("cannot adapt to a change of the host's devices or addresses", "err", err)
	}
}

// reread discards what is remembered about the host's devices and addresses.
func (f *Fabric) reread() error {
	return errors.Join(f.readHostAddresses(), f.outside.refresh())
}

// readHostAddresses updates the addresses that routers close to guests.
func (f *Fabric) readHostAddresses() error {
	networks, err := f.links.Networks()
	if err != nil {
		return err
	}
	var addrs []netip.Addr
	for _, p := range networks {
		if f.isHostAddress(p.Addr()) {
			addrs = append(addrs, p.Addr())
		}
	}
	slices.SortFunc(addrs, netip.Addr.Compare)
	if slices.Equal(addrs, f.hostAddrs) {
		return nil
	}
	if f.hostAddrs = addrs; f.opt.AddressesChanged != nil {
		f.opt.AddressesChanged()
	}
	var errs []error
	for _, r := range f.routers {
		if r.filtered != nil {
			errs = append(errs, r.filters.Apply(r.compile(*r.filtered)))
		}
	}
	return errors.Join(errs...)
}

// hostServices returns what guests may reach at the host's own addresses.
func (f *Fabric) hostServices() (all []nft.Service) {
	for _, api := range f.last.API {
		all = append(all, nft.Service{Addr: api.Addr(), Proto: unix.IPPROTO_TCP, Port: api.Port()})
	}
	for _, a := range f.hostAddrs {
		for _, port := range f.opt.HostPorts {
			if a.Is4() {
				all = append(all, nft.Service{Addr: a, Proto: unix.IPPROTO_TCP, Port: port})
			}
		}
	}
	return all
}

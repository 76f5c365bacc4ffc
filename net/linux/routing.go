package linux

import (
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"eucad/net/link"
	"eucad/net/nft"
)

// Routing says whether the host routes between its own networks.
//
// Guests need the kernel to forward, and the kernel cannot limit that to their packets. So wherever a Fabric turns
// forwarding on, it writes forGuests instead of 1, and its nftables table drops all other packets there. Any other
// program that needs forwarding writes 1, which replaces that mark. The kernel itself therefore records who wants
// what, and no saved state can be wrong after a crash, a reboot or a restore.
//
// net.ipv4.ip_forward stays as it is, because Docker installs its own DROP policy only if it finds that off.
type Routing string

// The modes of Routing. The empty one is RoutingAuto.
const (
	RoutingAuto Routing = "auto" // as it would without eucad
	RoutingOn   Routing = "on"
	RoutingOff  Routing = "off" // only for the bridges of local containers and virtual machines
)

const (
	forGuests = "8773" // the kernel takes any value but 0 for on

	globalIPv4 = "ipv4/ip_forward"
	globalIPv6 = "ipv6/conf/all/forwarding"
	deviceIPv4 = "ipv4/conf/*/forwarding"
	deviceIPv6 = "ipv6/conf/*/forwarding"       // only selects a router's behaviour in neighbour discovery
	forcedIPv6 = "ipv6/conf/*/force_forwarding" // since Linux 6.17
	acceptRA   = "ipv6/conf/*/accept_ra"
)

func forDevice(pattern, name string) string { return strings.Replace(pattern, "*", name, 1) }

// hostWants reports whether another program has turned a forwarding sysctl on.
func hostWants(value string) bool { return value != "" && value != "0" && value != forGuests }

// isGuestTap recognizes the names of fabric.TapName.
func isGuestTap(name string) bool {
	return strings.HasPrefix(name, "tap") && len(name) == len("tap0123456789a")
}

func isOwnDevice(name string) bool { return strings.HasPrefix(name, vethPrefix) || isGuestTap(name) }

// reconcileRouting turns forwarding on for guests, after it has installed the host's table.
func (f *Fabric) reconcileRouting() error {
	devices, err := f.links.Devices()
	if err != nil {
		return err
	}
	now, err := f.host.ReadSysctls(globalIPv4, globalIPv6, deviceIPv4, forcedIPv6)
	if err != nil {
		return err
	}
	f.sysctls.disinherit(now)
	f.routing = routingGuard(f.opt.Routing, f.sysctls.inherited(now), devices, now)
	if err := f.filter(); err != nil || f.opt.removing {
		return err
	}
	if now[globalIPv4] == "0" {
		err = f.enableIPv4(devices, now)
	}
	if (f.forwards || f.opt.Routing == RoutingOn) && now[globalIPv6] == "0" {
		err = errors.Join(err, f.enableIPv6())
	}
	return err
}

func routingGuard(mode Routing, inherited Families, devices []link.Device,
	sysctls map[string]string) (g nft.RoutingGuard) {
	if mode == RoutingOn {
		return g
	}
	off := mode == RoutingOff
	off4, off6 := off || inherited.IPv4, off || inherited.IPv6
	g.IPv4.Drop, g.IPv6.Drop = off4 || !hostWants(sysctls[globalIPv4]), off6 || !hostWants(sysctls[globalIPv6])
	for _, d := range devices {
		routed := hostWants(sysctls[forDevice(deviceIPv4, d.Name)])
		if d.Kind == "bridge" && !((off4 || off6) && routed && isLocalBridge(d, devices)) {
			g.Bridges = append(g.Bridges, d.Name)
		}
		if off || isOwnDevice(d.Name) {
			continue
		}
		if routed && !off4 {
			g.IPv4.Except = append(g.IPv4.Except, d.Name)
		}
		if hostWants(sysctls[forDevice(forcedIPv6, d.Name)]) {
			g.IPv6.Except = append(g.IPv6.Except, d.Name)
		}
	}
	return g
}

// isLocalBridge reports whether d is a bridge that has only containers and virtual machines on it.
func isLocalBridge(d link.Device, all []link.Device) bool {
	return d.Kind == "bridge" && !slices.ContainsFunc(all, func(port link.Device) bool {
		return port.Master == d.Index && !slices.Contains([]string{"veth", "tun", "dummy"}, port.Kind)
	})
}

// enableIPv4 leaves the default for new devices off, so that one which appears while eucad is stopped routes nothing.
func (f *Fabric) enableIPv4(devices []link.Device, now map[string]string) error {
	var names []string
	for _, d := range devices {
		if name := forDevice(deviceIPv4, d.Name); now[name] == "0" && d.Index != loopback && !isGuestTap(d.Name) {
			names = append(names, name)
		}
	}
	return f.swapIPv4("0", forGuests, names)
}

// swapIPv4 changes the forwarding of devices. If another program turns it on for all devices meanwhile, that program
// wins. libvirt does so right after it has created a bridge, which is when enableIPv4 runs.
func (f *Fabric) swapIPv4(from, to string, names []string) error {
	if err := f.host.SwapSysctls(from, to, names...); err != nil || len(names) == 0 {
		return err
	}
	now, err := f.host.ReadSysctls(globalIPv4)
	if err != nil || !hostWants(now[globalIPv4]) {
		return err
	}
	return f.host.SwapSysctls(to, now[globalIPv4], names...)
}

// forwardIPv6 makes the host forward its guests' IPv6 packets from now on.
func (f *Fabric) forwardIPv6() error {
	if f.forwards {
		return nil
	}
	f.forwards = true
	err := f.reconcileRouting()
	f.forwards = err == nil
	return err
}

// enableIPv6 keeps the host's own routes: with forwarding, only accept_ra 2 accepts router advertisements.
func (f *Fabric) enableIPv6() error {
	if err := f.sysctls.undo(acceptRA); err != nil { // or a 2 that a device has inherited would count as its own
		return err
	}
	advertised, err := f.host.ReadSysctls(acceptRA)
	if err != nil {
		return err
	}
	for name, value := range advertised {
		if value == "1" {
			advertised[name] = "2"
		}
	}
	if err := f.sysctls.set(advertised); err != nil {
		return err
	}
	if err := f.sysctls.expect(deviceIPv6, "0"); err != nil { // the global sysctl overwrites them
		return err
	}
	return f.host.SwapSysctls("0", forGuests, globalIPv6)
}

// stopForwarding turns off the forwarding that only guests have needed.
func (f *Fabric) stopForwarding() error {
	now, err := f.host.ReadSysctls(globalIPv6, deviceIPv4)
	if err != nil {
		return err
	}
	forced, err := f.host.ReadSysctls(forcedIPv6) // the global sysctl clears them
	if err != nil {
		return err
	}
	var marked []string
	for name, value := range now {
		if value == forGuests && name != globalIPv6 {
			marked = append(marked, name)
		}
	}
	err = errors.Join(f.swapIPv4(forGuests, "0", marked), f.host.SwapSysctls(forGuests, "0", globalIPv6))
	if err != nil || hostWants(now[globalIPv6]) {
		return err
	}
	delete(forced, forDevice(forcedIPv6, "all"))
	return errors.Join(f.host.SysctlExisting(forced), f.sysctls.undo(deviceIPv6, acceptRA))
}

// restoreSysctls undoes all changes to the host's sysctls that no other program may rely on.
func (f *Fabric) restoreSysctls() error {
	devices, err := f.links.Devices()
	if err != nil {
		return err
	}
	// Docker and libvirt leave no trace if they find forwarding that eucad has inherited.
	if !slices.ContainsFunc(devices, func(d link.Device) bool { return isLocalBridge(d, devices) }) {
		err = f.sysctls.undo(globalIPv4, globalIPv6)
	}
	return errors.Join(err, f.stopForwarding(), f.sysctls.undo("*/*/*/proxy_*"))
}

// A RoutingStatus describes the forwarding of a host.
type RoutingStatus struct {
	Global    []string // the global forwarding sysctls that are on, by their names for sysctl(8)
	Inherited []string // those that an earlier release has turned on, which Global lacks
	ForGuests bool     // some forwarding is on only for guests
	Guarded   bool     // the host has an nft.RoutingGuard
}

// ReadRouting returns the status of the calling thread's namespace. sysctlFile is Options.SysctlFile.
func ReadRouting(sysctlFile string) (s RoutingStatus, err error) {
	host, err := link.Here()
	if err != nil {
		return s, err
	}
	defer host.Close()
	journal, err := openSysctlJournal(host, sysctlFile, slog.New(slog.DiscardHandler))
	if err != nil {
		return s, err
	}
	now, err := host.ReadSysctls(globalIPv4, globalIPv6, deviceIPv4)
	for _, name := range []string{globalIPv4, globalIPv6} {
		switch dotted := "net." + strings.ReplaceAll(name, "/", "."); {
		case journal.inherits(name, now):
			s.Inherited = append(s.Inherited, dotted)
		case hostWants(now[name]):
			s.Global = append(s.Global, dotted)
		}
	}
	s.ForGuests, s.Guarded = slices.Contains(slices.Collect(maps.Values(now)), forGuests), nft.HasRoutingGuard()
	return s, err
}

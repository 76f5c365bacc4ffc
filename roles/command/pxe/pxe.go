// Package pxe has bare machines that boot from the network install Debian and eucad, and join as nodes.
//
// Nothing is done to a machine before an operator has approved it. It needs to reach no more than this
// host, which passes the installer and the mirror on. What it is told is in answers.txt.
package pxe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/api/admin"
	"eucad/net/boot"
	"eucad/roles/command/deploy"
	"eucad/store/base/distro"
)

// Options say where machines are, and what they get.
type Options struct {
	Dir    string // of the front end
	Device string // to their network
	Port   int    // of HTTP there

	// Range is FIRST-LAST of the addresses that machines get, and keep, with Router and DNS if given. With ""
	// another DHCP server gives them all that.
	Range, Router, DNS string

	Machines  string // path of a file with the approved machines; "" for none
	Loaders   string // directory of iPXE
	Mirror    string // of Debian: a URL, or a directory such as an ISO's content
	Suite     string
	Installer string // URL or directory with linux and initrd.gz of its netboot; "": the mirror's
	Firmware  string // file with a firmware.cpio.gz that is loaded with the installer; "" for none
	Preseed   string // answers that come after ours, and so count
	Append    string // to the command line of its kernel
	SSHKeys   string // that let root in

	Target  deploy.Target // what each machine is to be
	Package deploy.Package
}

type server struct {
	Options
	register    Register
	api         *admin.Client
	own         netip.Prefix
	first, last netip.Addr
	list        machineList
	told        sync.Map // what was last logged of each machine
}

// Run serves until ctx ends.
func Run(ctx context.Context, o Options) error {
	s := &server{Options: o, register: Register(o.Dir), api: admin.NewClient(o.Dir)}
	if err := s.prepare(ctx); err != nil {
		return err
	}
	l, err := net.Listen("tcp", s.address())
	if err != nil {
		return err
	}
	web := &http.Server{Handler: s.handler(), ReadHeaderTimeout: time.Minute, IdleTimeout: time.Minute}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		defer web.Close()
		b := boot.Server{Device: o.Device, Addr: s.own, Loaders: o.Loaders,
			Find: func(mac net.HardwareAddr) (netip.Addr, string) { return s.find(ctx, mac) }}
		return b.Serve(ctx)
	})
	g.Go(func() error {
		if err := web.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			return err
		}
		return nil
	})
	slog.Info("serving network boot", "device", o.Device, "addresses", cmp.Or(o.Range, "from an external "+
		"DHCP server"))
	return g.Wait()
}

func (s *server) address() string { return netip.AddrPortFrom(s.own.Addr(), uint16(s.Port)).String() }

// prepare finds now what would else stop a machine whose disk is erased already.
func (s *server) prepare(ctx context.Context) error {
	if err := s.findNetwork(); err != nil {
		return err
	}
	if s.Package.Kind != "deb x86_64" {
		return fmt.Errorf("machines need eucad's .deb for amd64, and %s is another kind of package", s.Package.Path)
	}
	s.Mirror = strings.TrimSuffix(s.Mirror, "/")
	s.Installer = cmp.Or(s.Installer,
		s.Mirror+"/dists/"+s.Suite+"/main/installer-amd64/current/images/netboot/debian-installer/amd64")
	for _, need := range [][3]string{
		{s.Loaders, boot.BIOSLoader, distro.Install("ipxe")},
		{s.Mirror, "dists/" + s.Suite + "/Release", "choose another --mirror or --suite"},
		{s.Installer, "initrd.gz", "pass --installer, for example from the package debian-installer-12-netboot-amd64"},
	} {
		if err := has(ctx, need[0], need[1]); err != nil {
			return fmt.Errorf("%w; %s", err, need[2])
		}
	}
	if _, err := os.Stat(s.Firmware); s.Firmware != "" && err != nil {
		return fmt.Errorf("--firmware takes a file such as Debian's firmware.cpio.gz: %w", err)
	}
	return s.followMachines(ctx)
}

// findNetwork finds our address on the device, and the range there.
func (s *server) findNetwork() error {
	device, err := net.InterfaceByName(s.Device)
	if err != nil {
		return fmt.Errorf("this host has no network interface %q; ip address lists them", s.Device)
	}
	all, _ := device.Addrs()
	for _, a := range slices.Backward(all) {
		if p, _ := netip.ParsePrefix(a.String()); p.Addr().Is4() {
			s.own = p
		}
	}
	if !s.own.IsValid() {
		return fmt.Errorf("%s has no IPv4 address", s.Device)
	}
	first, last, _ := strings.Cut(s.Range, "-")
	s.first, _ = netip.ParseAddr(first)
	s.last, _ = netip.ParseAddr(last)
	if s.Range != "" && (!s.own.Contains(s.first.Prev()) || !s.own.Contains(s.last.Next()) || s.last.Less(s.first)) {
		return fmt.Errorf("--range must be FIRST-LAST with host addresses in %s, not %s", s.own.Masked(), s.Range)
	}
	for _, a := range []string{s.Router, s.DNS} {
		if _, err := netip.ParseAddr(a); a != "" && (err != nil || s.Range == "") {
			return errors.New("--router and --dns must be IP addresses, and need --range")
		}
	}
	return nil
}

// find says what a machine gets that boots; see boot.Server.
func (s *server) find(ctx context.Context, mac net.HardwareAddr) (netip.Addr, string) {
	m, err := s.register.with(ctx, mac.String(), s.giveAddress)
	if err != nil {
		slog.Warn("cannot answer a boot request", "mac", mac.String(), "err", err)
		return netip.Addr{}, ""
	}
	if s.tell(m); m.State == Installed {
		return netip.Addr{}, ""
	}
	return m.Address, "http://" + s.address() + "/machine/" + m.MAC + "/boot"
}

// giveAddress has a machine that is not installed have an address if, and only if, there is a range.
func (s *server) giveAddress(m *Machine, all []Machine) error {
	if m.State == Installed || s.Range != "" && s.own.Contains(m.Address) {
		return nil
	}
	if m.Address = (netip.Addr{}); s.Range == "" {
		return nil
	}
	for a := s.first; !s.last.Less(a); a = a.Next() {
		if a != s.own.Addr() && a.String() != s.Router &&
			!slices.ContainsFunc(all, func(o Machine) bool { return o.Address == a }) {
			m.Address = a
			return nil
		}
	}
	return fmt.Errorf("no address of --range %s is left", s.Range)
}

// tell logs how far a machine is, once.
func (s *server) tell(m Machine) {
	switch was, _ := s.told.Swap(m.MAC, m.State); {
	case was == m.State:
	case m.State == Waiting:
		slog.Info("a machine is waiting for approval; to erase its disk and install it as a node, run: eucad node approve "+
			"MAC", "mac", m.MAC)
	default:
		slog.Info("machine", "mac", m.MAC, "node", m.Name, "state", m.State)
	}
}

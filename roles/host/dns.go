package host

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"time"

	"eucad/net/dns"
	"eucad/net/dns/probe"
	"eucad/net/dns/record"
	"eucad/net/fabric"
	"eucad/net/outbound"
	"eucad/roles/config"
	"eucad/roles/node/names"
	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store/base/clock"
)

const (
	dnsPort = 53

	// loopbackDNS serves a cloud that only its own host reaches. Local resolvers use 127.0.0.1, .53 and .54.
	loopbackDNS = "127.0.0.153"

	listenAgain = 10 * time.Second
)

func isHead(c config.Config) bool {
	return len(c.Roles) == 0 || slices.Contains(c.Roles, "all") || slices.Contains(c.Roles, "cluster")
}

// openNames loads the host's DNS data. A simulated host sends no packet, so it runs no health checks.
func (h *host) openNames(c config.Config, report func(context.Context, plan.DNSReport) error) {
	o := names.Options{File: filepath.Join(h.dir, "dns.jsonl"), Report: report, Troubles: h.troubles}
	if c.Hypervisor != "sim" {
		o.Addrs = ownAddrs
	}
	if isHead(c) && c.Hypervisor != "sim" {
		resolver := dns.HostResolver()
		resolve := func(ctx context.Context, name string) (netip.Addr, error) {
			return dns.LookupIPv4(ctx, h.names.Catalog, resolver, name)
		}
		o.Probe = func(ctx context.Context, check record.HealthCheck) (record.Observation, error) {
			reach, err := h.checkerReach(c)
			if err != nil {
				return record.Observation{}, err
			}
			return probe.Prober{Resolve: resolve, Reach: reach}.Probe(ctx, check), nil
		}
	}
	h.names = names.Open(o)
}

// checkerReach returns what health checks may connect to now.
func (h *host) checkerReach(c config.Config) (outbound.Reach, error) {
	hosts, site := h.agent.Hosts(), h.names.Catalog.Site()
	if len(hosts.Hosts) == 0 || site == nil {
		return outbound.Reach{}, errors.New("the addresses of the cloud's hosts are not known yet")
	}
	joined, _ := netip.ParseAddrPort(c.Join)
	closed := append(hosts.Addrs(), joined.Addr())
	for name, host := range h.names.Catalog.Hosts() {
		if _, member := hosts.Hosts[name]; member {
			closed = append(closed, host.Addrs...)
		}
	}
	own, err := outbound.Attached()
	return outbound.Reach{
		Hosts: closed, Attached: own,
		Internal: []netip.Prefix{fabric.Transit, plan.MeshPrefix}, Public: site.PublicRanges,
		All: c.ReachAll, Allowed: c.Reach,
	}, err
}

// ownAddrs returns the addresses at which another host may reach this one.
func ownAddrs() (all []netip.Addr) {
	addrs, _ := outbound.Attached() // the next report tries again
	for _, p := range addrs {
		if a := p.Addr(); a.IsGlobalUnicast() && !fabric.Transit.Contains(a) {
			all = append(all, a)
		}
	}
	return all
}

// serveDNS runs a head's public name server until ctx ends. If the address is taken, the rest of the host works on.
func (h *host) serveDNS(ctx context.Context, c config.Config, peers netip.Addr) error {
	sockets := h.sockets.Host()
	for first := true; ; first = false {
		at := dnsListen(c, peers)
		if !at.IsValid() {
			sockets.Sweep()
			return nil
		}
		server, err := dns.ListenAuthority(sockets, at, h.names.Catalog)
		sockets.Sweep() // those of an earlier address
		problem := err
		if c.DNSListen == "" && !h.names.Catalog.InUse() { // nobody has asked for it, so eucad doctor must not fail
			problem = nil
		}
		if problem != err && first {
			slog.Warn("the name server cannot listen; see --dns-listen", "err", err)
		}
		h.troubles.Note("the name server", problem,
			"stop the program that uses this port, or set --dns-listen to another address or to off")
		if err == nil {
			public := at.Addr()
			if public.IsUnspecified() {
				public = defaultDNSAddr(c, peers)
			}
			h.names.SetNameServer(public)
			slog.Info("name server is listening", "address", server.Addr.String())
			<-ctx.Done()
			return server.Close()
		}
		if !clock.Sleep(ctx, clock.System, listenAgain) {
			return nil
		}
	}
}

// dnsListen returns the address of the host's name server, if it has one. Other hosts reach this one at peers.
func dnsListen(c config.Config, peers netip.Addr) (at netip.AddrPort) {
	switch {
	case !isHead(c):
	case c.DNSListen != "":
		at, _ = netip.ParseAddrPort(c.DNSListen) // or it is "off"
	case c.Hypervisor != "sim":
		at = netip.AddrPortFrom(defaultDNSAddr(c, peers), dnsPort)
	}
	return at
}

// defaultDNSAddr returns the address that clients most likely reach. It is never a wildcard, which would collide with
// systemd-resolved and libvirt's dnsmasq.
func defaultDNSAddr(c config.Config, peers netip.Addr) netip.Addr {
	var candidates []netip.Addr
	if device, err := net.InterfaceByName(c.PublicInterface); err == nil {
		addrs, _ := device.Addrs() // there are other candidates
		for _, a := range addrs {
			p, _ := netip.ParsePrefix(a.String())
			candidates = append(candidates, p.Addr())
		}
	}
	host, _, _ := net.SplitHostPort(c.Listen)
	api, _ := netip.ParseAddr(cmp.Or(host, "0.0.0.0"))
	if api.IsUnspecified() {
		api, _ = peer.AddrToward(anywhere)
	}
	for _, a := range append(candidates, peers, api) {
		if a.IsGlobalUnicast() {
			return a
		}
	}
	return netip.MustParseAddr(loopbackDNS)
}

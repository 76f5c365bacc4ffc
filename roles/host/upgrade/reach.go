package upgrade

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/api/admin"
	"eucad/net/fabric"
	"eucad/net/link"
	"eucad/net/outbound"
	"eucad/roles/config"
)

const openNetworks = "to keep some open, first run on this host: eucad setup --guests-reach CIDR,… (or all, or none)"

// reaches returns where tenants could connect from this host, and where they will.
func (h host) reaches() (before, after outbound.Reach, err error) {
	after = outbound.Reach{Internal: []netip.Prefix{fabric.Transit}, Public: []netip.Prefix{h.PublicRange, h.IPv6Range},
		All: h.ReachAll, Allowed: h.Reach}
	after.Attached, err = outbound.Attached()
	before = after
	before.All = before.All || !h.isSet("EUCAD_GUESTS_REACH")
	return before, after, err
}

// guestsOnSite reports any guest, because tracked connections last only minutes: a nightly update leaves no trace.
func guestsOnSite(_ context.Context, h host) ([]admin.Finding, error) {
	if h.isSet("EUCAD_GUESTS_REACH") || h.Hypervisor == "sim" {
		return nil, nil
	}
	guests, _ := filepath.Glob(filepath.Join(h.Dir, "node", "machines", "i-*")) // the pattern is valid
	servers, err := siteServers(h)
	if len(servers) > 0 {
		return note("guests will lose access to the site's networks, where they now use", servers, openNetworks), err
	}
	for n, path := range guests {
		guests[n] = filepath.Base(path)
	}
	return note("these guests will lose access to the site's networks, such as a package mirror; none uses them at "+
		"this moment", guests, openNetworks), err
}

// siteServers returns the destinations of guests' and load balancers' connections that the new default closes.
func siteServers(h host) (servers []string, _ error) {
	before, after, err := h.reaches()
	if err != nil {
		return nil, err
	}
	api := netip.MustParseAddrPort(config.Default().Listen).Port() // guests keep the API
	routers, err := link.ListNS("eucad-")
	for _, name := range routers {
		if strings.HasPrefix(name, "eucad-site.") { // the operator has granted these networks
			continue
		}
		flows, bad := flowsIn(name)
		err = errors.Join(err, bad)
		for _, f := range flows {
			if to := f.Server.Addr(); f.Masqueraded && before.Allows(to) && !after.Allows(to) && f.Server.Port() != api {
				servers = append(servers, f.Server.String())
			}
		}
	}
	return servers, err
}

func flowsIn(name string) ([]link.Flow, error) {
	ns, err := link.OpenNS(name)
	if err != nil {
		return nil, err
	}
	defer ns.Close()
	return ns.ListFlows()
}

// A target is a server to which eucad connects for a tenant's resource.
type target struct{ resource, host string }

func subscriptionsOnSite(ctx context.Context, h host) ([]admin.Finding, error) {
	all, err := rows[struct{ ARN, Protocol, Endpoint string }](h, `SELECT body FROM sns_subscription`)
	var targets []target
	for _, s := range all {
		if u, err := url.Parse(s.Endpoint); err == nil && strings.HasPrefix(s.Protocol, "http") {
			targets = append(targets, target{s.ARN, u.Hostname()})
		}
	}
	before, after, bad := h.reaches()
	after.Opened = h.Notifications.Reach
	lost := closed(ctx, targets, func(a netip.Addr) bool { return before.Allows(a) && !after.Allows(a) })
	return note("these subscriptions will not reach the site's networks", lost, openToServices), errors.Join(err, bad)
}

const openToServices = "to allow them, first run on each front end: eucad setup --sns-reach CIDR,…"

func providersOnSite(ctx context.Context, h host) ([]admin.Finding, error) {
	all, err := rows[struct{ AccountID, URL string }](h, `SELECT body FROM iam_oidc_provider`)
	var targets []target
	for _, p := range all {
		if u, err := url.Parse("https://" + p.URL); err == nil {
			targets = append(targets, target{fmt.Sprintf("arn:aws:iam::%s:oidc-provider/%s", p.AccountID, p.URL), u.Hostname()})
		}
	}
	_, after, bad := h.reaches()
	after.Opened = h.Notifications.Reach
	lost := closed(ctx, targets, func(a netip.Addr) bool { return !after.Allows(a) }) // they obeyed no option
	return note("these OpenID Connect providers will be unreachable", lost, openToServices), errors.Join(err, bad)
}

// healthChecksOnSite takes the front end's option for the heads', which make the checks but have no store.
func healthChecksOnSite(ctx context.Context, h host) ([]admin.Finding, error) {
	all, err := rows[struct {
		ID     string
		Config struct{ Addr, Host string }
	}](h, `SELECT body FROM route53_health_check`)
	var targets []target
	for _, c := range all {
		if c.Config.Addr != "" {
			c.Config.Host = c.Config.Addr
		}
		targets = append(targets, target{c.ID, c.Config.Host})
	}
	before, after, bad := h.reaches()
	lost := closed(ctx, targets, func(a netip.Addr) bool { return before.Allows(a) && !after.Allows(a) })
	return note("these Route 53 health checks will fail, because they use the site's networks", lost,
		"to allow them, first run on each head: eucad setup --guests-reach CIDR,…"), errors.Join(err, bad)
}

// closed returns the resources whose hosts have an address that is lost. A name that does not resolve loses nothing.
func closed(ctx context.Context, targets []target, lost func(netip.Addr) bool) (names []string) {
	var lookups errgroup.Group
	var mu sync.Mutex
	lookups.SetLimit(32)
	for _, t := range targets {
		lookups.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
			defer cancel()
			addrs, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", t.host)
			if slices.ContainsFunc(addrs, lost) {
				mu.Lock()
				defer mu.Unlock()
				names = append(names, t.resource)
			}
			return nil
		})
	}
	_ = lookups.Wait() // none returns an error
	return names
}

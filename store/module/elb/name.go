package elb

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
)

// A Name is what DNS says about a load balancer.
type Name struct {
	DNSName string
	Former  []string
	Healthy bool                    // for aliases that evaluate their target's health
	Addrs   []netip.Addr            // IPv4 and IPv6
	Zones   map[string][]netip.Addr // of the names with a zone in front
}

func (lb *LoadBalancer) nameIn(site cloud.Site) string {
	name := strings.ToLower(lb.Name + "-" + lb.ID + "." + site.Region + ".elb." + site.Domain)
	if lb.Internal {
		return "internal-" + name
	}
	return name
}

// ChangeDomain gives all load balancers names in the cloud's new domain, which may be the only one that is delegated.
func ChangeDomain(ctx context.Context, tx store.Tx, site cloud.Site) error {
	all, err := LoadBalancers.All(ctx, tx)
	for _, lb := range all {
		name := lb.nameIn(site)
		lb.FormerNames = slices.DeleteFunc(append(lb.FormerNames, lb.DNSName), func(n string) bool { return n == name })
		lb.DNSName = name
		if err := LoadBalancers.Put(ctx, tx, lb); err != nil {
			return err
		}
	}
	return err
}

// NamesOf returns the Name of a load balancer, and whether that exists. It changes only with the load balancer's row.
func NamesOf(ctx context.Context, r store.Reader, arn string) (Name, bool, error) {
	lb, ok, err := LoadBalancers.Find(ctx, r, arn)
	if !ok {
		return Name{}, false, err
	}
	nodes, err := NodesOf(ctx, r, arn)
	name := Name{DNSName: lb.DNSName, Former: lb.FormerNames, Addrs: bestAddrs(nodes), Zones: map[string][]netip.Addr{},
		Healthy: !lb.Stopped && slices.ContainsFunc(nodes, func(n Node) bool { return n.Serves() && n.Healthy })}
	for _, m := range lb.Subnets {
		name.Zones[m.Zone] = bestAddrs(slices.DeleteFunc(slices.Clone(nodes), func(n Node) bool { return n.Zone != m.Zone }))
	}
	return name, true, err
}

// bestAddrs returns the addresses of the nodes with the best rank. So DNS fails open: the front end may be the one that
// is cut off, and resolvers would remember an empty answer for a new load balancer.
func bestAddrs(nodes []Node) (addrs []netip.Addr) {
	best := 0
	for _, n := range nodes {
		best = max(best, n.rank())
	}
	for _, n := range nodes {
		if n.rank() == best {
			addrs = append(addrs, cmp.Or(n.PublicIP, n.PrivateIP), n.IPv6)
		}
	}
	slices.SortFunc(addrs, netip.Addr.Compare)
	return slices.DeleteFunc(addrs, func(a netip.Addr) bool { return !a.IsValid() })
}

// rank is higher for a node that clients should prefer.
func (n *Node) rank() (rank int) {
	for _, holds := range []bool{n.Serves(), n.Serves() && n.Healthy, n.Running, n.Withdrawn.IsZero()} {
		if rank *= 2; holds {
			rank++
		}
	}
	return rank
}

package selfcheck

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"eucad/api/admin"
	"eucad/roles/testguest"
)

// A path is the outcome of pings between two guests.
type path struct {
	from, to *node
	largest  int // the size of the largest packet that returned; 0 for none
}

func (p path) works() bool { return p.largest == p.from.mtu && p.largest == p.to.mtu }

func (p path) other(n *node) *node {
	if p.from == n {
		return p.to
	}
	return p.from
}

// checkPackets measures all paths before it judges any, because a broken path does not say which end is at fault.
func (r *run) checkPackets(ctx context.Context) {
	var mu sync.Mutex
	paths := map[*node][]path{}
	r.check(ctx, admin.CheckPackets, func(ctx context.Context, n *node) result {
		peers := r.peers(n)
		if len(peers) == 0 {
			return skipped("no other node has a guest")
		}
		for _, peer := range peers {
			resp, err := r.ask(ctx, n, testguest.Request{Op: testguest.Ping, Addr: peer.address})
			if err != nil {
				return failed(err, seeLog)
			}
			p := path{n, peer, resp.Size}
			mu.Lock()
			paths[n], paths[peer] = append(paths[n], p), append(paths[peer], p)
			mu.Unlock()
		}
		return passed("%d bytes", n.mtu)
	})
	for _, n := range r.nodes {
		if broken := blame(n, paths); len(broken) > 0 && n.online() {
			failure, recorded := describePaths(n, broken), &n.results[len(n.results)-1]
			recorded.Status, recorded.Detail, recorded.Fix = failure.Status, failure.Detail, failure.Fix
		}
	}
}

// peers returns two nodes of the same zone, and one of another. All pairs would take quadratic time.
func (r *run) peers(n *node) []*node {
	peers := r.following(n, 2, func(other *node) bool { return other.online() && other.Zone == n.Zone })
	far := r.following(n, len(r.nodes), func(other *node) bool { return other.online() && other.Zone != n.Zone })
	if len(far) > 0 {
		peers = append(peers, far[slices.Index(r.nodes, n)%len(far)])
	}
	return peers
}

// blame returns the broken paths that count against n. If most paths of only one end are broken, that end is at fault.
func blame(n *node, paths map[*node][]path) []path {
	broken := func(n *node) []path { return slices.DeleteFunc(slices.Clone(paths[n]), path.works) }
	suspect := func(n *node) bool { return 2*len(broken(n)) > len(paths[n]) }
	return slices.DeleteFunc(broken(n), func(p path) bool {
		return !p.other(n).online() || !suspect(n) && suspect(p.other(n))
	})
}

// describePaths names the worst fault among a node's broken paths.
func describePaths(n *node, broken []path) result {
	worst := slices.MinFunc(broken, func(a, b path) int { return a.largest - b.largest })
	var names []string
	hosts := "the heads of these zones, and between each head and its nodes"
	for _, p := range broken {
		if peer := p.other(n); (p.largest == 0) == (worst.largest == 0) {
			if names = append(names, peer.Name); peer.Zone == n.Zone {
				hosts = "these hosts"
			}
		}
	}
	slices.Sort(names)
	peers := strings.Join(slices.Compact(names), ", ")
	port, overhead := "4789/udp (VXLAN)", 50
	if n.Net.Key != "" {
		port, overhead = "8777/udp (WireGuard)", 130
	}
	const setMTU = "set the same MTU on the interfaces and switches between %s"
	switch peer := worst.other(n); {
	case worst.largest == 0:
		return failed(fmt.Errorf("no packet passes between its guest and those on %s: the port %s seems to be closed",
			peers, port), "allow that port between %s, in their firewalls and in the network's", hosts)
	case peer.mtu != n.mtu:
		return failed(fmt.Errorf("wrong MTU: its guests have %d, but those on %s have %d", n.mtu, peer.Name, peer.mtu),
			setMTU+", and restart eucad where you change it", hosts)
	}
	return failed(fmt.Errorf("wrong MTU: guests send up to %d bytes, but only %d pass between its guest and those on %s",
		n.mtu, worst.largest, peers), setMTU+", at least %d", hosts, n.mtu+overhead)
}

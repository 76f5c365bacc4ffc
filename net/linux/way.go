package linux

import (
	"errors"

	"eucad/net/fabric"
	"eucad/net/link"
	"eucad/net/nft"
)

// A way is one of those of a version of IP.
type way struct {
	mark uint32
	ipv6 bool
}

// lead has packets that bear the number of a way as their mark go by it, and forgets
// the ways that are gone.
func (r *router) lead() error {
	var errs []error
	want := map[way]bool{}
	for mark, w := range r.markedWays {
		if w.S3 { // which is in the router
			continue
		}
		for _, ipv6 := range []bool{false, true} {
			if ipv6 && (!hasIPv6(&r.cfg) || w.Source.IsValid() && r.translators[w.Number] == nil) {
				continue
			}
			k, route := way{mark, ipv6}, r.wayTo(w, ipv6)
			want[k] = true
			if r.ways[k] == route {
				continue
			}
			if err := r.links.PutWay(k.mark, route); err != nil {
				errs = append(errs, err)
				continue
			}
			r.ways[k] = route
		}
	}
	for k := range r.ways {
		if want[k] {
			continue
		}
		if err := r.links.DeleteWay(k.mark, k.ipv6); err != nil {
			errs = append(errs, err)
			continue
		}
		delete(r.ways, k)
	}
	return errors.Join(errs...)
}

// markedWays yields, by mark, the ways of route tables and those back to forwarders.
func (r *router) markedWays(yield func(uint32, fabric.Way) bool) {
	for _, w := range r.cfg.Ways {
		if !yield(uint32(w.Number), w) {
			return
		}
	}
	for _, f := range r.cfg.Forwarders {
		if !yield(nft.ReplyMark(f.Number), fabric.Way{Host: f.Host, Port: f.Port}) {
			return
		}
	}
}

// wayTo returns the route of a way: nowhere while what it leads to is not there.
func (r *router) wayTo(w fabric.Way, ipv6 bool) link.Route {
	all := everywhere
	if ipv6 {
		all = everywhereIPv6
	}
	nowhere := link.Route{Dest: all, Unreachable: true}
	switch {
	case r.f.elsewhere(w):
		if r.tunnel.device == 0 {
			return nowhere
		}
		return r.by(all, w.Host)
	case w.Source.IsValid() && ipv6:
		return link.Route{Dest: all, Device: r.translators[w.Number].index}
	case w.Source.IsValid():
		return link.Route{Dest: all, Via: r.outer, Device: r.up}
	case w.Site != "" && !ipv6:
		return r.toSite(w.Site)
	case w.Peer != "":
		if to, ok := r.toPeer(w.Peer, all); ok {
			return to
		}
		return nowhere
	}
	index, ok := r.taps[w.Port]
	to := r.ports[w.Port].Addr
	if ipv6 {
		if own := r.ports[w.Port].IPv6; len(own) > 0 {
			to = own[0]
		} else {
			ok = false // the guest has none to be found by
		}
	}
	if !ok {
		return nowhere
	}
	return link.Route{Dest: all, Via: to, OnLink: true, Device: index}
}

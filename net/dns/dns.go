// Package dns has the cloud's name servers. A Server is the resolver of one VPC: it answers for the VPC's own names and
// for hosted zones from memory, and passes all other questions on. An Authority answers the public on a head.
package dns

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"

	"eucad/net/dns/hosted"
)

const (
	maxUDP     = 1232            // bytes of an answer over UDP that no link has to cut (DNS flag day 2020)
	maxPassed  = 128             // questions that wait for a resolver at once, in one VPC
	maxQueued  = 4096            // questions that may take turns at it just after a restart
	passTime   = 5 * time.Second // for an answer of a resolver
	ownTTL     = 60              // seconds that an answer of ours may be kept
	negative   = 10              // the same, of one that says that there is nothing
	queryTime  = 5 * time.Second // for a question over TCP
	tcpQueries = 128             // on one connection
)

// A Resolver answers what a VPC does not know itself: query and answer are
// whole DNS messages.
type Resolver func(ctx context.Context, query []byte) ([]byte, error)

// A Zone is what a VPC knows.
type Zone struct {
	Domain  string                  // its own: a name in it that it doesn't have isn't there
	CIDRs   []netip.Prefix          // its own: the same for their addresses
	Forward map[string][]netip.Addr // fully qualified, small letters, no trailing dot; "*." is any subdomain
	Reverse map[netip.Addr]string

	Overrides Overrides // yield to hosted zones

	DNS64 []netip.Prefix // clients that get synthesized AAAA records

	Hosted       *hosted.Catalog // may be nil
	Vpc, Account string
	Peers        []string // see hosted.View
}

// A Server answers on some sockets.
type Server struct {
	zone     atomic.Pointer[Zone]
	resolver Resolver
	passed   chan struct{} // holds one for each question that waits
	queued   atomic.Int32  // those, and the ones that wait for a place
	started  time.Time
	ctx      context.Context
	stop     context.CancelFunc
	sockets  sockets
}

// Serve begins to answer on the sockets, which it closes in the end. How many
// connections there are at once is for the listeners to bound. It needs the
// zone at once, because questions may be waiting.
func Serve(z *Zone, r Resolver, packets []net.PacketConn, listeners []net.Listener) *Server {
	s := &Server{resolver: r, passed: make(chan struct{}, maxPassed), started: time.Now()}
	s.ctx, s.stop = context.WithCancel(context.Background())
	s.zone.Store(z)
	s.sockets.serve(s, packets, listeners)
	return s
}

// Close stops answering, after the questions that it has read.
func (s *Server) Close() error {
	defer s.stop()
	defer time.AfterFunc(drainTime, s.stop).Stop()
	return s.sockets.close()
}

// Set replaces what the VPC knows. z must not change any more.
func (s *Server) Set(z *Zone) { s.zone.Store(z) }

// ServeDNS answers one question.
func (s *Server) ServeDNS(w dns.ResponseWriter, q *dns.Msg) {
	a := refusal(q)
	if a == nil {
		a = s.zone.Load().own(q)
	}
	if a == nil {
		a = s.synthesize(w.RemoteAddr(), q, s.resolve(q))
	}
	if a.Rcode == dns.RcodeServerFailure && s.ctx.Err() != nil {
		return // the guest asks again, whereas a failure may be final
	}
	fit(w.RemoteAddr(), q, a)
	_ = w.WriteMsg(a) // a guest that is gone needs no answer
}

// resolve answers from the VPC's own names, then from hosted zones and overrides, then from the resolver.
func (s *Server) resolve(q *dns.Msg) *dns.Msg {
	z, steps := s.zone.Load(), 0
	return follow(q, func(q *dns.Msg) *dns.Msg {
		if a := z.own(q); a != nil {
			return a
		}
		if a := z.hosted(q, &steps); a != nil {
			return a
		}
		if addr, ok := reverseAddr(plainName(q)); ok && anyContains(z.CIDRs, addr) {
			return z.nothing(q, dns.RcodeNameError)
		}
		return z.overridden(q)
	}, s.pass)
}

// hosted answers from hosted zones, or returns nil. It leaves delegated names to the resolver, because a guest follows
// no referral.
func (z *Zone) hosted(q *dns.Msg, steps *int) *dns.Msg {
	if z.Hosted != nil {
		view := hosted.View{Vpc: z.Vpc, Account: z.Account, Peers: z.Peers, Addrs: z.addrs, Steps: steps}
		if a := lookup(z.Hosted, view, q); a != nil && a.Authoritative {
			return a
		}
	}
	return nil
}

// plainName returns the name of q as a key of Zone.Forward.
func plainName(q *dns.Msg) string {
	return strings.ToLower(strings.TrimSuffix(q.Question[0].Name, "."))
}

// own answers for the VPC's own names, or returns nil.
func (z *Zone) own(q *dns.Msg) *dns.Msg {
	name := plainName(q)
	if addr, ok := reverseAddr(name); ok {
		return z.reverse(q, addr)
	}
	switch addrs := z.addrs(name); {
	case len(addrs) > 0:
		return z.answer(q, addrs)
	case z.Domain != "" && name == z.Domain:
		return z.nothing(q, dns.RcodeSuccess)
	case z.Domain != "" && strings.HasSuffix(name, "."+z.Domain):
		return z.nothing(q, dns.RcodeNameError)
	}
	return nil
}

// answer answers for a name that has these addresses.
func (z *Zone) answer(q *dns.Msg, addrs []netip.Addr) *dns.Msg {
	ask := q.Question[0]
	var records []dns.RR
	for _, addr := range addrs {
		switch {
		case addr.Is6() && ask.Qtype == dns.TypeAAAA:
			records = append(records, &dns.AAAA{Hdr: header(ask.Name, dns.TypeAAAA), AAAA: addr.AsSlice()})
		case addr.Is4() && (ask.Qtype == dns.TypeA || ask.Qtype == dns.TypeANY):
			records = append(records, &dns.A{Hdr: header(ask.Name, dns.TypeA), A: addr.AsSlice()})
		}
	}
	if len(records) == 0 {
		return z.nothing(q, dns.RcodeSuccess)
	}
	return found(q, records...)
}

func (z *Zone) addrs(name string) []netip.Addr {
	return match(z.Forward, strings.TrimSuffix(name, "."))
}

func (z *Zone) reverse(q *dns.Msg, addr netip.Addr) *dns.Msg {
	ask := q.Question[0]
	name, ok := z.Reverse[addr]
	switch {
	case ok && (ask.Qtype == dns.TypePTR || ask.Qtype == dns.TypeANY):
		return found(q, &dns.PTR{Hdr: header(ask.Name, dns.TypePTR), Ptr: dns.Fqdn(name)})
	case ok:
		return z.nothing(q, dns.RcodeSuccess)
	}
	return nil
}

// reverseAddr returns the address of a name below in-addr.arpa.
func reverseAddr(name string) (netip.Addr, bool) {
	labels, ok := strings.CutSuffix(name, ".in-addr.arpa")
	if !ok {
		return netip.Addr{}, false
	}
	p := strings.Split(labels, ".")
	if len(p) != 4 {
		return netip.Addr{}, false
	}
	a, err := netip.ParseAddr(p[3] + "." + p[2] + "." + p[1] + "." + p[0])
	return a, err == nil
}

func header(name string, kind uint16) dns.RR_Header {
	return dns.RR_Header{Name: name, Rrtype: kind, Class: dns.ClassINET, Ttl: ownTTL}
}

func found(q *dns.Msg, records ...dns.RR) *dns.Msg {
	a := failure(q, dns.RcodeSuccess)
	a.Authoritative = true
	a.Answer = records
	return a
}

// nothing says that there is no such record, or no such name, and for how long
// to believe it (RFC 2308).
func (z *Zone) nothing(q *dns.Msg, code int) *dns.Msg {
	a := failure(q, code)
	a.Authoritative = true
	zone := dns.Fqdn(z.Domain)
	a.Ns = []dns.RR{&dns.SOA{
		Hdr: dns.RR_Header{Name: zone, Rrtype: dns.TypeSOA, Class: dns.ClassINET, Ttl: negative},
		Ns:  "ns." + strings.TrimPrefix(zone, "."), Mbox: "hostmaster." + strings.TrimPrefix(zone, "."), Serial: 1,
		Refresh: 3600, Retry: 600, Expire: 86400, Minttl: negative,
	}}
	return a
}

func failure(q *dns.Msg, code int) *dns.Msg {
	a := new(dns.Msg)
	a.SetRcode(q, code)
	a.RecursionAvailable = true
	return a
}

// pass has the resolver answer.
func (s *Server) pass(q *dns.Msg) *dns.Msg {
	limit := int32(maxPassed)
	if time.Since(s.started) < passTime {
		limit = maxQueued
	}
	defer s.queued.Add(-1)
	if s.queued.Add(1) > limit {
		return failure(q, dns.RcodeServerFailure)
	}
	ctx, cancel := context.WithTimeout(s.ctx, passTime)
	defer cancel()
	select {
	case s.passed <- struct{}{}:
		defer func() { <-s.passed }()
		return s.resolver.exchange(ctx, q)
	case <-ctx.Done():
		return failure(q, dns.RcodeServerFailure)
	}
}

// exchange returns the resolver's answer, or a failure.
func (r Resolver) exchange(ctx context.Context, q *dns.Msg) *dns.Msg {
	out := q.Copy()
	out.Id = dns.Id()
	raw, err := out.Pack()
	if err != nil {
		return failure(q, dns.RcodeFormatError)
	}
	answer, err := r(ctx, raw)
	if err != nil {
		return failure(q, dns.RcodeServerFailure)
	}
	a := new(dns.Msg)
	if err := a.Unpack(answer); err != nil || a.Id != out.Id || !a.Response {
		return failure(q, dns.RcodeServerFailure)
	}
	a.Id = q.Id
	a.Question = q.Question
	return a
}

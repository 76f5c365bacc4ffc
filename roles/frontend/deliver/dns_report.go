package deliver

import (
	"context"
	"log/slog"
	"math"
	"net/netip"
	"slices"
	"time"

	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/module/route53"
)

const (
	// syncDeadline is when a change becomes INSYNC although a live host has not confirmed it.
	syncDeadline = time.Minute

	maxHostAddrs = 64
)

// A pendingChange is a Route 53 change that has been sent to the connected hosts.
type pendingChange struct {
	rev  uint64
	sent time.Time
}

// ReportDNS takes a host's report. Only a head may be a name server or a health checker.
func (s *Sender) ReportDNS(ctx context.Context, host string, head bool, r plan.DNSReport) error {
	if head && len(r.Checks) > 0 {
		return s.storeObservations(ctx, host, r)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := s.nodes[host]; n != nil && r.Rev <= n.dns.sent { // a higher one is from before a restore
		n.dns.confirmed = max(n.dns.confirmed, r.Rev)
	}
	if r.Addrs = r.Addrs[:min(len(r.Addrs), maxHostAddrs)]; !head {
		r.NameServer, r.Checks = netip.Addr{}, nil
	}
	if last := s.dns.reports[host]; last.NameServer != r.NameServer || !slices.Equal(last.Addrs, r.Addrs) {
		s.dns.reports[host], s.dns.newAddrs = r, true
		s.pass.Wake()
	}
	if len(s.dns.pending) > 0 {
		s.insync.Wake()
	}
	return nil
}

// storeObservations writes only if something has changed, because heads repeat their observations every few seconds.
func (s *Sender) storeObservations(ctx context.Context, head string, r plan.DNSReport) error {
	checker := route53.Checker{Name: head, Observations: r.Checks}
	var changed []route53.Status
	find := func(rx store.Rx) (err error) {
		changed, err = checker.ChangedStatuses(ctx, rx, s.db.Now(), s.live)
		return err
	}
	if err := s.db.Read(ctx, find); err != nil || len(changed) == 0 {
		return err
	}
	return s.db.Write(ctx, func(tx store.Tx) error {
		err := find(tx.Rx)
		for i := 0; i < len(changed) && err == nil; i++ {
			err = route53.Statuses.Put(ctx, tx, changed[i])
		}
		return err
	})
}

func (s *Sender) live(host string) bool { return s.opt.Silence(host) < plan.LeaseTime }

func (s *Sender) awaitChanges(rev uint64, ids []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range ids {
		s.dns.pending[id] = pendingChange{rev, s.db.Clock().Now()}
		s.insync.Wake()
	}
}

// markInSync stores which changes all live hosts have. It has its own loop, so that plans never wait for the writer.
func (s *Sender) markInSync(ctx context.Context) error {
	done := s.changesInSync()
	if len(done) == 0 {
		return nil
	}
	if err := s.db.Write(ctx, func(tx store.Tx) error { return route53.MarkInSync(ctx, tx, done) }); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range done {
		delete(s.dns.pending, id)
	}
	return nil
}

func (s *Sender) changesInSync() (done []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.dns.pending) == 0 {
		return nil
	}
	slowest, everywhere := "", uint64(math.MaxUint64)
	for name := range s.dns.hosts {
		if rev := s.confirmedBy(s.nodes[name]); rev < everywhere && s.live(name) {
			slowest, everywhere = name, rev
		}
	}
	for id, c := range s.dns.pending {
		if c.rev > everywhere {
			if clock.Since(s.db.Clock(), c.sent) < syncDeadline {
				continue
			}
			slog.Warn("a host has not confirmed a DNS change, and may give old answers", "node", slowest, "change", id)
		}
		done = append(done, id)
	}
	if s.dns.recheck != nil {
		s.dns.recheck.Stop()
	}
	if len(done) < len(s.dns.pending) { // a host that dies sends no report
		s.dns.recheck = s.db.Clock().AfterFunc(time.Second, s.insync.Wake)
	}
	return done
}

// confirmedBy returns the revision up to which no change needs to wait for a node. s.mu is held.
func (s *Sender) confirmedBy(n *node) uint64 {
	switch {
	case n == nil || n.net && (n.fresh || n.dns.first.IsZero()):
		return 0
	case n.dns.confirmed >= n.dns.sent:
		return math.MaxUint64
	}
	return n.dns.confirmed
}

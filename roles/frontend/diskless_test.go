package frontend

import (
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"eucad/roles/cluster"
	"eucad/roles/frontend/hosts"
	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud/authority"
	"eucad/store/module/ec2"
)

// A skippingClock lets leases expire while connections run in real time.
type skippingClock struct {
	clock.Clock
	skipped atomic.Int64
}

func (c *skippingClock) Now() time.Time { return c.Clock.Now().Add(time.Duration(c.skipped.Load())) }
func (c *skippingClock) expireLeases()  { c.skipped.Add(int64(plan.MoveAfter)) }

func newDisklessSite(t *testing.T) (*site, *skippingClock) {
	c := &skippingClock{Clock: clock.System}
	head := cluster.NewLeases(c, nil)
	return newSite(t, func(o *Options) { o.Clock, o.Head = c, func(string) hosts.Head { return head } }), c
}

func (s *site) reusable(name string, life time.Duration) peer.JoinOptions {
	s.t.Helper()
	tokens, err := s.f.Hosts.Peers.CreateReusableTokens(s.t.Context(), "az1", []string{name}, life)
	if err != nil {
		s.t.Fatal(err)
	}
	return peer.JoinOptions{Name: name, Token: tokens[0].Token}
}

func (s *site) boot(o peer.JoinOptions) *host {
	s.t.Helper()
	creds, err := s.try(o)
	if err != nil {
		s.t.Fatal(err)
	}
	return &host{s, creds.Identity(), creds, s.client(creds, testVersion)}
}

func (s *site) wantCode(when string, err error, code string) {
	s.t.Helper()
	if peer.ErrorCode(err) != code || code == "" && err != nil {
		s.t.Fatalf("%s: got %v, want the code %q", when, err, code)
	}
}

func (s *site) wantRefusal(when string, o peer.JoinOptions, code string) {
	s.t.Helper()
	_, err := s.try(o)
	s.wantCode(when, err, code)
}

func TestReusableToken(t *testing.T) {
	t.Parallel()
	s, clk := newDisklessSite(t)
	ctx, token := t.Context(), s.reusable("d1", 0)
	sameKey := token
	sameKey.Dir = t.TempDir()
	first := s.boot(sameKey)
	s.boot(sameKey) // as if the answer had been lost
	s.wantCode("hello", first.node(), "")
	s.wantRefusal("a copy", token, peer.LeaseHeld)
	s.write(func(tx store.Tx) error {
		n, _, _ := ec2.Nodes.Find(ctx, tx, "d1")
		n.Cordoned = true
		return ec2.Nodes.Put(ctx, tx, n)
	})

	clk.expireLeases()
	eventually(t, func() (fenced bool) {
		s.write(func(tx store.Tx) error {
			n, _, err := ec2.Nodes.Find(ctx, tx, "d1")
			fenced, _ = s.f.Rescuer.AwaitFence(&n)
			return err
		})
		s.f.Rescuer.Wake()
		return fenced
	})
	var racers sync.WaitGroup
	winners := make(chan *peer.Credentials, 4)
	for range cap(winners) {
		racers.Go(func() {
			if creds, err := s.try(token); err == nil {
				winners <- creds
			}
		})
	}
	if racers.Wait(); len(winners) != 1 {
		t.Fatalf("%d copies joined at once, want 1", len(winners))
	}
	s.wantCode("the predecessor's open connection", first.node(), peer.Denied)

	s.stop()
	s.start()
	s.wantRefusal("a copy after a restart", token, peer.LeaseHeld)
	s.wantCode("the predecessor after a restart", first.node(), peer.Denied)
	s.wantCode("the predecessor's renewal", first.creds.Renew(ctx, first.Renew), peer.Denied)
	second := &host{s: s, creds: <-winners}
	s.wantCode("the successor's renewal", second.creds.Renew(ctx, s.f.Hosts.Peers.Authority.Renew), "")
	second.Client = s.client(second.creds, testVersion)
	s.wantCode("the successor", second.node(), "")
	s.write(func(tx store.Tx) error {
		n, _, _ := ec2.Nodes.Find(ctx, tx, "d1")
		diskless, err := ec2.DisklessNodes(ctx, tx.Rx)
		if denied := s.f.Hosts.Peers.Authority.Deny.Entries(); !n.Cordoned || !diskless["d1"] || len(denied) != 1 {
			t.Errorf("cordoned: %v, diskless: %v, deny list: %q", n.Cordoned, diskless, denied)
		}
		return err
	})

	s.wantCode("removal", s.f.Hosts.Peers.RemoveHost(ctx, "d1"), "")
	s.wantRefusal("after the removal", token, peer.TokenRevoked)
	s.wantCode("a new token", s.boot(s.reusable("d1", 0)).node(), "")
	s.wantCode("the removed host after that", second.node(), peer.Denied)

	s.wantCode("removal", s.f.Hosts.Peers.RemoveHost(ctx, "d1"), "")
	once, err := s.f.Hosts.Peers.CreateToken(ctx, "node", "az1", "d1", time.Hour)
	s.wantCode("a single-use token", err, "")
	s.wantCode("the node with a disk", s.boot(peer.JoinOptions{Name: "d1", Token: once}).node(), "")
}

func TestReusableTokenRefusals(t *testing.T) {
	t.Parallel()
	s, clk := newDisklessSite(t)
	ctx, early, token := t.Context(), s.reusable("head", 0), s.reusable("d1", 0)
	s.join(peer.Cluster, "az1", "head")
	s.join(peer.Node, "az2", "far")
	for _, name := range []string{"head", "far", s.opt.Name, "../x"} {
		if _, err := s.f.Hosts.Peers.CreateReusableTokens(ctx, "az1", []string{name}, 0); err == nil {
			t.Errorf("%s got a reusable token", name)
		}
	}
	plans, _ := watch[plan.Message](s.boot(token), plan.PlanPath, "")
	<-plans
	clk.expireLeases()
	s.wantRefusal("a live node that has not registered", token, peer.LeaseHeld)
	s.wantRefusal("a head's name", early, peer.NameTaken)
	s.wantRefusal("another name", peer.JoinOptions{Name: "d2", Token: token.Token}, peer.WrongHost)
	s.wantRefusal("expired", s.reusable("d3", time.Nanosecond), peer.TokenExpired)
	parsed, _ := peer.ParseToken(token.Token)
	parsed.Role = peer.Cluster
	s.wantRefusal("as a head", peer.JoinOptions{Name: "d1", Token: parsed.String()}, peer.WrongRole)
	s.wantCode("revocation", s.f.Hosts.Peers.RevokeToken(ctx, parsed.ID), "")
	s.wantRefusal("revoked", token, peer.TokenRevoked)
}

func TestReusableTokenOutlivesCA(t *testing.T) {
	t.Parallel()
	s, clk := newDisklessSite(t)
	token, cas := s.reusable("d1", 0), s.f.admin.Authorities
	first := s.boot(token)
	s.wantCode("replace", cas.Begin(t.Context(), authority.Hosts, nil), "")
	s.wantCode("finish", cas.Finish(t.Context(), authority.Hosts, nil, true), "")
	clk.expireLeases()
	s.wantCode("the next boot", s.boot(token).node(), "")
	s.wantCode("the predecessor's renewal", first.creds.Renew(t.Context(), s.f.Hosts.Peers.Authority.Renew), peer.Denied)
}

func TestDoctorNamesNodesWithoutToken(t *testing.T) {
	t.Parallel()
	s, _ := newDisklessSite(t)
	for name, life := range map[string]time.Duration{"expiring": time.Hour, "fine": 0, "replaced": 0, "revoked": 0} {
		token := s.reusable(name, life)
		if s.boot(token); name == "replaced" || name == "revoked" {
			parsed, _ := peer.ParseToken(token.Token)
			s.wantCode("revocation", s.f.Hosts.Peers.RevokeToken(t.Context(), parsed.ID), "")
		}
	}
	s.reusable("replaced", 1000*time.Hour)
	w := httptest.NewRecorder()
	s.f.admin.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/cloud/doctor", nil))
	if want := `a week: expiring, revoked"`; !strings.Contains(w.Body.String(), want) {
		t.Errorf("doctor reports %s, want %s", w.Body, want)
	}
}

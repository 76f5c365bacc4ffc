package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"eucad/api/rds/channel"
	"eucad/api/rds/engine"
	"eucad/api/rds/engine/enginetest"
	"eucad/api/rds/engine/mysql"
	"eucad/api/rds/engine/postgres"
	"eucad/api/rds/rdstest"
	"eucad/scripts/tier"
)

// A node is a supervisor with a real engine. The test plays its front end.
type node struct {
	*Server
	t       *testing.T
	desired channel.Desired
}

func startNode(t *testing.T, h engine.Host, isMySQL bool, d channel.Desired) *node {
	var e engine.Engine
	var err error
	if isMySQL {
		e, err = mysql.New(h)
	} else {
		e, err = postgres.New(h)
	}
	must(t, err)
	s, err := New(Config{Host: h, Engine: e, Peer: h.Listen})
	must(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- s.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		must(t, <-done)
	})
	return &node{s, t, d}
}

func (n *node) address() netip.AddrPort { return netip.AddrPortFrom(n.Listen, uint16(n.desired.Port)) }

func (n *node) await(what string, holds func(channel.Status) bool) {
	n.t.Helper()
	tier.Wait(n.t, time.Minute, n.desired.Server+" "+what, func() error {
		if status, _ := n.awaitStatus(n.t.Context(), channel.Status{}); !holds(status) {
			return fmt.Errorf("%+v", status)
		}
		return nil
	})
}

func (n *node) send() {
	n.t.Helper()
	n.desired.Echo = n.desired.Digest()
	if accepted, _ := n.apply(n.t.Context(), n.desired); !accepted {
		n.t.Fatalf("%s refuses %+v", n.desired.Server, n.desired)
	}
	n.await("has done it", func(s channel.Status) bool { return s.Applied == n.desired.Echo })
}

// A front end that cannot reach the primary promotes the standby. Only the lease then stops the primary.
func TestLeaseKeepsOnePrimary(t *testing.T) {
	tier.Require(t, tier.Databases)
	for _, name := range []string{"postgres17", "mysql8.0"} {
		t.Run(name, func(t *testing.T) {
			pack := enginetest.Unpack(t, name)
			if err := failOver(t, name, pack, true); err != nil {
				t.Error(err)
			}
			if err := failOver(t, name, pack, false); !errors.Is(err, rdstest.ErrTwoPrimaries) {
				t.Errorf("without the lease, the check returns %v", err)
			}
		})
	}
}

func failOver(t *testing.T, name, pack string, withLease bool) error {
	cert, key := enginetest.Certificate(t)
	login := rdstest.Login{Engine: name, User: "owner", Password: "a-password", Database: "shop",
		TLS: &tls.Config{InsecureSkipVerify: true}, Dial: new(net.Dialer).DialContext}
	a := startNode(t, enginetest.NewHost(t, pack), login.IsMySQL(), channel.Desired{DatabaseID: "db", Epoch: 1, New: true,
		Role: channel.Primary, Settings: engine.Settings{Server: "a", Port: 15432, CPUs: 1, MemoryMiB: 512, TLSCert: cert,
			TLSKey: key, MasterUser: login.User, Password: login.Password, Database: login.Database, Secret: "secret",
			Replicas: []string{"b"}, LogLimit: 1 << 30}})
	a.send()
	c, err := login.Connect(t.Context(), a.address())
	must(t, err)
	for _, statement := range rdstest.Tables {
		_, err := c.Query(t.Context(), statement)
		must(t, err)
	}
	c.Close()

	a.desired.Password, a.desired.New = "", false
	copied := enginetest.Snapshot(t, a.Host)
	b := startNode(t, copied, login.IsMySQL(), a.desired)
	d := &b.desired
	d.Server, d.Role, d.Replicas = "b", channel.Replica, nil
	d.Source, d.Acknowledge, d.Partner = a.address(), true, a.Listen
	b.send()
	a.desired.Partner, a.desired.Standby, a.desired.Term = b.Listen, "b", 1
	a.send()
	a.await("is in sync", func(s channel.Status) bool { return s.InSyncTerm == 1 })

	var primary atomic.Pointer[node]
	primary.Store(a)
	history := rdstest.Record(t.Context(), login, func(context.Context) (netip.AddrPort, error) {
		return primary.Load().address(), nil
	})
	defer history.Stop()
	commits := func() {
		start := time.Now()
		tier.WaitUntil(t, "a client commits", func() bool {
			_, ok := history.FirstAfter(start)
			return ok
		})
		time.Sleep(time.Second)
	}
	commits()
	if !withLease {
		a.lease.mu.Lock()
		a.lease.renewed = time.Now().Add(time.Hour)
		a.lease.mu.Unlock()
	}
	old := *d
	d.Role, d.Epoch, d.Source, d.Acknowledge, d.Partner = channel.Primary, 2, netip.AddrPort{}, false, netip.Addr{}
	primary.Store(b)
	b.send()
	commits()
	if accepted, _ := b.apply(t.Context(), old); accepted {
		t.Error("the new primary accepts an older epoch")
	}
	return history.Check(t.Context())
}

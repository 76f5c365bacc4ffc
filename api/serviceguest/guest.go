package serviceguest

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"eucad/hyper/attach"
	"eucad/hyper/control"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/authority"
	"eucad/store/module/ec2"
)

// startTime allows for a node that must first download the packs, and for an emulated boot.
const startTime = 5 * time.Minute

// A Guest is a service guest of this process. Its RoundTrip calls the supervisor.
type Guest struct {
	ID, Tenant string
	AWSNames   bool // AWS's host names lead to this cloud in its VPC

	keeper *Keeper
	size   Size
	life   context.Context // of its connection
	cancel context.CancelCauseFunc

	// The launch sets these.
	node, sessionEpoch, mac string
	trusted                 []*x509.Certificate

	client   *control.Client
	started  atomic.Bool
	resource atomic.Pointer[string]
	followed uint64 // the store's revision at the last follow

	outdated chan struct{}
	outdate  func()
}

// Start returns a guest that has its own identity and network. The caller must End it.
func (k *Keeper) Start(ctx context.Context, s Spec) (*Guest, error) {
	if err := k.InstallSupervisor(ctx); err != nil {
		return nil, err
	}
	g := &Guest{ID: cloud.NewID("i"), Tenant: s.Tenant, keeper: k, size: s.Size, outdated: make(chan struct{})}
	g.life, g.cancel = context.WithCancelCause(context.Background())
	g.outdate = sync.OnceFunc(func() { close(g.outdated) })
	ctx, cancel := k.DB.Clock().WithTimeout(ctx, startTime)
	defer cancel()
	err := k.DB.Write(ctx, func(tx store.Tx) error { return k.launch(ctx, tx, &s, g) })
	if err == nil {
		err = g.connect(ctx)
	}
	if err != nil {
		g.End("it did not start: " + err.Error())
		return nil, err
	}
	g.started.Store(true)
	k.signal()
	return g, nil
}

func (g *Guest) connect(ctx context.Context) error {
	defer context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			g.End("it took too long to start")
		}
		g.End("its start was cancelled")
	})()
	for {
		i, err := g.awaitRunning(ctx)
		if err != nil || g.keeper.Simulated {
			return err
		}
		conn, err := g.keeper.Attach(g.life, i, attach.Control)
		if err == nil {
			if g.client, err = control.Dial(ctx, conn); err == nil {
				break
			}
			conn.Close()
		}
		if attach.Permanent(err) || !g.keeper.pause(ctx) {
			return fmt.Errorf("connect to the service guest %s: %w", g.ID, err)
		}
	}
	go func() {
		defer g.client.Close()
		select {
		case <-g.client.Done():
			g.End("its supervisor does not answer")
		case <-g.life.Done():
		}
	}()
	return configure(ctx, g.client, control.Identity{Hostname: g.ID, MAC: g.mac, CA: string(authority.PEM(g.trusted...))})
}

func (g *Guest) awaitRunning(ctx context.Context) (i cloud.Instance, err error) {
	for db := g.keeper.DB; ; {
		changed := db.Changed()
		var gone string
		err := db.Read(ctx, func(rx store.Rx) (err error) {
			i, gone, _, err = g.examine(ctx, rx)
			return err
		})
		switch {
		case err != nil:
			return i, err
		case gone != "":
			return i, fmt.Errorf("the service guest %s did not start: %s", g.ID, gone)
		case i.State == cloud.Running:
			return i, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return i, fmt.Errorf("wait for the service guest %s on %s: %w", g.ID, i.Node, ctx.Err())
		}
	}
}

// examine returns the guest's row, why it is of no use any more, and whether another should take its place.
func (g *Guest) examine(ctx context.Context, rx store.Rx) (i cloud.Instance, gone string, outdated bool, _ error) {
	i, found, err1 := ec2.Instances.Find(ctx, rx, g.ID)
	node, _, err2 := ec2.Nodes.Find(ctx, rx, i.Node)
	tenant, _, err3 := store.Accounts.Find(ctx, rx, g.Tenant)
	switch err := cmp.Or(err1, err2, err3); {
	case err != nil:
		return i, "", false, err
	case i.Why() != nil && i.State != cloud.Pending && i.State != cloud.Running:
		return i, i.Why().Message, false, nil
	case !found || i.State != cloud.Pending && i.State != cloud.Running:
		return i, "it has ended", false, nil
	case node.Lost:
		return i, "its node is lost", false, nil
	case tenant.SessionEpoch != g.sessionEpoch:
		return i, "its tenant's sessions are revoked", false, nil
	}
	newest := cloud.Instance{Service: &cloud.ServiceGuest{Pack: i.Service.Pack}}
	err := g.keeper.setSoftware(ctx, rx, &newest)
	if cloud.FaultCode(err) == NoPack {
		return i, "", true, nil
	}
	ca, ok, caErr := ec2.GuestCA(ctx, rx)
	if !ok {
		return i, "", true, cmp.Or(err, caErr)
	}
	outdated = node.Drain != "" || newest.KernelHash != i.KernelHash ||
		!slices.Equal(newest.Service.Disks, i.Service.Disks) || !slices.EqualFunc(ca.Trusted(), g.trusted, sameCertificate)
	return i, "", outdated, err
}

func sameCertificate(a, b *x509.Certificate) bool { return a.Equal(b) }

// follow applies what the store says of the guest, and stores what it serves.
func (g *Guest) follow(ctx context.Context) error {
	db := g.keeper.DB
	if resource := g.resource.Swap(nil); resource != nil {
		err := db.Write(ctx, func(tx store.Tx) error {
			i, ok, err := ec2.Instances.Find(ctx, tx, g.ID)
			if !ok || i.Ending() {
				return err
			}
			i.Service = new(*i.Service)
			i.Service.Resource = *resource
			return ec2.Instances.Put(ctx, tx, i)
		})
		if err != nil {
			g.resource.Store(resource)
			return err
		}
	}
	rev := db.Rev()
	if rev == g.followed {
		return nil
	}
	return db.Read(ctx, func(rx store.Rx) error {
		_, gone, outdated, err := g.examine(ctx, rx)
		switch {
		case err != nil:
			return err
		case gone != "":
			g.End(gone)
		case outdated:
			g.outdate()
		}
		g.followed = rev
		return nil
	})
}

// Assign tells the operator which resource the guest serves. It does not wait for the store.
func (g *Guest) Assign(arn string) { g.resource.Store(&arn) }

// RoundTrip implements http.RoundTripper.
func (g *Guest) RoundTrip(r *http.Request) (*http.Response, error) { return g.client.RoundTrip(r) }

// Outdate closes Outdated.
func (g *Guest) Outdate() { g.outdate() }

// Outdated is closed when the guest should finish its work and End, as in a drain or after the import of a pack.
func (g *Guest) Outdated() <-chan struct{} { return g.outdated }

// Done is closed when the guest has ended or failed.
func (g *Guest) Done() <-chan struct{} { return g.life.Done() }

// Err returns why Done is closed, or nil.
func (g *Guest) Err() error { return context.Cause(g.life) }

// End has the guest terminated. Only operators see why, and only the first reason counts.
func (g *Guest) End(why string) {
	k := g.keeper
	g.cancel(errors.New(why))
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.guests[g.ID] != nil {
		delete(k.guests, g.ID)
		k.ending[g.ID] = cloud.Clip(why)
		k.noteEnd(g)
		k.signal()
	}
}

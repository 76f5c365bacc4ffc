package selfcheck

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"eucad/api/admin"
	"eucad/api/ec2/wire"
	"eucad/roles/testguest"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

// addressPools limit how many addresses the test holds at once. The key is the zone of a range, or "" for the cloud's.
type addressPools map[string]chan struct{}

// addressPools leaves half of the free addresses to tenants.
func (r *run) addressPools(ctx context.Context) (addressPools, error) {
	ranges, err := r.Admin.AddressPools(ctx)
	pools := addressPools{}
	for _, p := range ranges {
		pools[p.Zone] = make(chan struct{}, max(1, (p.Size-p.Used)/2))
	}
	return pools, err
}

// A publicAddress is the state of a guest's Elastic IP. Without one, the guest cannot connect to those of others.
type publicAddress struct {
	reached atomic.Bool // from the front end

	mu         sync.RWMutex // read-locked by the checks that use it
	associated bool
}

func (a *publicAddress) set(associated bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.associated = associated
}

// pin reports whether the address is associated, and then keeps it so until unpin.
func (a *publicAddress) pin() bool {
	if !a.mu.TryRLock() {
		return false
	}
	if !a.associated {
		a.unpin()
		return false
	}
	return true
}

func (a *publicAddress) unpin() { a.mu.RUnlock() }

// address gives the guest an Elastic IP for as long as it takes to connect to it.
func (r *run) address(ctx context.Context, n *node, pools addressPools) result {
	pool, in := cmp.Or(pools[n.Zone], pools[""]), &wire.AllocateAddressInput{}
	if pool == nil {
		return skipped("the zone has no --public-range")
	}
	if pools[n.Zone] != nil {
		in.NetworkBorderGroup = &n.Zone
	}
	pool <- struct{}{}
	defer func() { <-pool }()
	const fix = "run eucad doctor on the front end"
	address, err := call[wire.AllocateAddressOutput](ctx, r, in)
	if cloud.FaultCode(err) == cloud.NoAddressLeft {
		return skipped("all public addresses are in use")
	}
	if err != nil {
		return failed(err, fix)
	}
	// If these deferred calls fail, the address is released with the account.
	defer call[wire.ReleaseAddressOutput](ctx, r, &wire.ReleaseAddressInput{AllocationId: address.AllocationId})
	associated, err := call[wire.AssociateAddressOutput](ctx, r,
		&wire.AssociateAddressInput{AllocationId: address.AllocationId, InstanceId: &n.instance})
	if err != nil {
		return failed(err, fix)
	}
	defer call[wire.DisassociateAddressOutput](ctx, r,
		&wire.DisassociateAddressInput{AssociationId: associated.AssociationId})
	n.public.set(true)
	defer n.public.set(false)
	return r.connect(ctx, n, netip.MustParseAddr(*address.PublicIp))
}

// connect tries from the front end. That need not be on the public network, so a guest then tries too.
func (r *run) connect(ctx context.Context, n *node, public netip.Addr) result {
	var err error
	for end := time.Now().Add(r.checkTime() / 2); ; {
		attempt, cancel := context.WithTimeout(ctx, r.checkTime()/4)
		err = testguest.Fetch(attempt, public, n.bootID)
		if cancel(); err == nil {
			n.public.reached.Store(true)
			return passed("%s, from the front end", public)
		}
		if time.Now().After(end) || !clock.Sleep(ctx, clock.System, 250*time.Millisecond) {
			break
		}
	}
	const fix = "check --public-range, --public-interface and --public-routing, and that the network lets port %d/tcp " +
		"reach that range; see docs/install/network.md"
	outcome := failed(fmt.Errorf("the front end cannot reach the guest's public address: %w", err), fix, testguest.Port)
	onNetwork := slices.ContainsFunc(r.nodes, func(o *node) bool { return o.Zone == n.Zone && o.public.reached.Load() })
	if !onNetwork && r.connectFromGuest(ctx, n, public) == nil {
		outcome.Status, outcome.Detail = admin.CheckWarning, "guests can reach its public address, but the front end cannot"
		outcome.Fix = "nothing, if the front end is not on the public network; otherwise " + outcome.Fix
	} else if !n.passed(admin.CheckPackets) {
		outcome.Fix = "first fix the check of packets, because public traffic can take the same path"
	}
	return outcome
}

// connectFromGuest uses another node's guest that has a public address at present, or else n's own.
func (r *run) connectFromGuest(ctx context.Context, n *node, public netip.Addr) error {
	from := n
	for _, peer := range r.following(n, len(r.nodes), func(o *node) bool { return o.passed(admin.CheckPackets) }) {
		if peer.public.pin() {
			defer peer.public.unpin()
			from = peer
			break
		}
	}
	_, err := r.ask(ctx, from,
		testguest.Request{Op: testguest.Connect, Addr: public, Text: n.bootID, Timeout: r.checkTime() / 3})
	return err
}

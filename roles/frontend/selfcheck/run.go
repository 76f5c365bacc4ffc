package selfcheck

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"eucad/api/admin"
	"eucad/api/authz"
	"eucad/api/ec2/wire"
	"eucad/api/service"
	"eucad/roles/testguest"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

// A run is one self-test.
type run struct {
	*Tester
	admin.SelfTestOptions
	show func(admin.SelfTestProgress)

	nodes   []*node // by name
	account cloud.Account
	network cloud.Network
	images  images
}

// testNodes returns an error only if the test itself cannot continue.
func (r *run) testNodes(ctx context.Context, account string) error {
	if err := r.selectNodes(ctx); err != nil {
		return err
	}
	if err := r.createAccount(ctx, account); err != nil {
		return fmt.Errorf("create a temporary account: %w", err)
	}
	r.show(admin.SelfTestProgress{Step: "building the test guest", Account: account})
	if err := r.importImages(ctx); err != nil {
		return err
	}
	if _, err := call[wire.AuthorizeSecurityGroupIngressOutput](ctx, r, &wire.AuthorizeSecurityGroupIngressInput{
		GroupName: new("default"), IpProtocol: new("tcp"), CidrIp: new("0.0.0.0/0"),
		FromPort: new(int64(testguest.Port)), ToPort: new(int64(testguest.Port)),
	}); err != nil {
		return err
	}
	pools, err := r.addressPools(ctx)
	if err != nil {
		return err
	}
	r.check(ctx, admin.CheckBoot, r.boot)
	r.check(ctx, admin.CheckMetadata, r.metadata)
	r.check(ctx, admin.CheckDNS, r.dns)
	r.check(ctx, admin.CheckVolume, r.volume)
	r.checkPackets(ctx)
	r.check(ctx, admin.CheckAddress, func(ctx context.Context, n *node) result { return r.address(ctx, n, pools) })
	r.check(ctx, admin.CheckServiceGuest, r.serviceGuest)
	r.check(ctx, admin.CheckMigration, r.migration)
	r.diagnose(ctx)
	// Otherwise the nodes would be blamed for the suspension or deletion of the account.
	err = r.db.Read(ctx, func(rx store.Rx) error { return rx.CheckAccountActive(ctx, r.account.ID) })
	if cloud.FaultCode(err) != "" {
		err = cloud.Faultf("Blocked", "The test's account %s was suspended or deleted. Run the test again.", account)
	}
	return err
}

// check runs a check on all nodes at once. The results are recorded at its end, so a check can read those before it.
func (r *run) check(ctx context.Context, name string, check func(context.Context, *node) result) {
	results, done := make([]result, len(r.nodes)), make(chan struct{})
	for at, n := range r.nodes {
		go func() {
			if why := n.obstacle(name); why != "" {
				results[at] = skipped("%s", why)
			} else {
				start := time.Now()
				results[at] = r.review(ctx, n, name, check(ctx, n))
				results[at].Seconds = time.Since(start).Round(time.Millisecond).Seconds()
			}
			results[at].Check = name
			done <- struct{}{}
		}()
	}
	for finished := range r.nodes {
		r.show(admin.SelfTestProgress{Step: "checking " + name, Done: finished, Total: len(r.nodes)})
		<-done
	}
	for at, n := range r.nodes {
		n.results = append(n.results, results[at])
	}
}

// diagnose runs eucad doctor on the nodes that have failed.
func (r *run) diagnose(ctx context.Context) {
	var all sync.WaitGroup
	for _, n := range r.nodes {
		if n.result().Has(admin.CheckFailed) {
			r.show(admin.SelfTestProgress{Step: "diagnosing the failures"})
			host := admin.Host{Name: n.Name, Zone: n.Zone, Address: n.Net.Addr, Version: n.Version, Node: true}
			all.Go(func() { n.findings = r.Admin.ProblemsOf(ctx, host) })
		}
	}
	all.Wait()
}

func (r *run) report() *admin.SelfTestReport {
	var report admin.SelfTestReport
	var good, bad, untested int
	complete := true
	for _, n := range r.nodes {
		report.Nodes = append(report.Nodes, n.result())
		switch {
		case n.result().Has(admin.CheckFailed):
			bad++
		case n.hasGuest():
			good++
		default:
			untested++
			complete = complete && !slices.Contains(r.Nodes, n.Name)
		}
	}
	report.Passed = good > 0 && bad == 0 && complete
	report.Summary = fmt.Sprintf("nodes: %d passed, %d failed, %d not tested", good, bad, untested)
	return &report
}

// awaitCleanup returns "" once the account is gone, or what is left when the time is over.
func (r *run) awaitCleanup(ctx context.Context) (pending string) {
	r.show(admin.SelfTestProgress{Step: "cleaning up"})
	var a cloud.Account
	err := r.await(ctx, 2*r.checkTime(), func(rx store.Rx) (gone bool, err error) {
		var exists bool
		a, exists, err = store.Accounts.Find(ctx, rx, r.account.ID)
		return !exists, err
	})
	if err == nil {
		return ""
	}
	if pending = "the account " + r.account.Name + " is still being deleted"; a.Late != "" {
		pending += ": " + a.Late
	}
	return pending
}

// checkTime limits an operation that normally takes no time.
func (r *run) checkTime() time.Duration { return r.Timeout / 10 }

var errTimeout = errors.New("timed out")

// await polls the store. It slows down as it waits, because every node's check polls.
func (r *run) await(ctx context.Context, timeout time.Duration, done func(store.Rx) (bool, error)) error {
	for start := time.Now(); ; {
		var ok bool
		err := r.db.Read(ctx, func(rx store.Rx) (err error) {
			ok, err = done(rx)
			return err
		})
		switch waited := time.Since(start); {
		case err != nil || ok:
			return err
		case waited > timeout:
			return fmt.Errorf("%w after %s", errTimeout, timeout)
		case !clock.Sleep(ctx, clock.System, min(50*time.Millisecond+waited/10, time.Second)):
			return ctx.Err()
		}
	}
}

// call runs an action of EC2 as the root user of the temporary account.
func call[Out any](ctx context.Context, r *run, in any) (*Out, error) {
	root := authz.NewCaller(&authz.Identity{Account: r.account.ID}, "ec2",
		authz.InternalKeys(r.Admin.Site.Region, r.db.Now()))
	return service.Call[Out](service.As(ctx, r.account.ID, root), r.API, in, "")
}

// Package selfcheck runs eucad selftest, which proves each node with a real guest (package testguest).
//
// A run creates a temporary account, and calls EC2's actions as a tenant would. All nodes take each check at once, so
// a large cloud takes little longer than a small one. The guests are Spot instances: they displace nobody, yield to
// tenants, and can run on lent nodes.
//
// The run lives in the front end rather than in the command, and cleaning up is only the deletion of its account. A
// loop deletes every such account that has no run, so a killed command, a takeover and a restore leave nothing behind.
package selfcheck

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"time"

	"eucad/api/admin"
	"eucad/api/service"
	"eucad/api/serviceguest"
	"eucad/roles/loop"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// accountPrefix cannot begin the name of a tenant, which has no dots.
const accountPrefix = "selftest."

// Options connect a Tester to its front end.
type Options struct {
	Admin  *admin.Server
	API    *service.Handler
	Attach func(ctx context.Context, i cloud.Instance, port string) (io.ReadWriteCloser, error)
	Guests *serviceguest.Keeper
	Dir    string // the state directory
}

// A Tester runs one self-test at a time.
type Tester struct {
	Options
	db      *store.DB
	current atomic.Pointer[string] // the name of the running test's account
	cleaner *loop.Loop
}

// New returns a Tester, whose Clean must run.
func New(o Options) *Tester {
	t := &Tester{Options: o, db: o.Admin.DB}
	t.cleaner = loop.Until(t.db.Clock(), t.db.Troubles(), "self-test cleanup", 0,
		func(ctx context.Context) (time.Time, error) { return time.Time{}, t.deleteAccounts(ctx) })
	return t
}

// Clean deletes the accounts of past runs, until ctx ends.
func (t *Tester) Clean(ctx context.Context) error { return t.cleaner.Run(ctx) }

// Run is an admin.SelfTester.
func (t *Tester) Run(
	ctx context.Context, o admin.SelfTestOptions, show func(admin.SelfTestProgress),
) (*admin.SelfTestReport, error) {
	if o.Timeout < time.Minute || o.Timeout > 24*time.Hour {
		return nil, cloud.Faultf("InvalidParameterValue", "The timeout must be from 1m to 24h.")
	}
	name := accountPrefix + strings.ToLower(rand.Text()[:6])
	if !t.current.CompareAndSwap(nil, &name) {
		return nil, cloud.Faultf("OperationNotPermitted", "Another self-test is running. Wait for it, or interrupt it.")
	}
	finish := func() {
		t.current.CompareAndSwap(&name, nil)
		t.cleaner.Wake()
	}
	defer finish()
	r := &run{Tester: t, SelfTestOptions: o, show: show}
	if err := r.testNodes(ctx, name); err != nil {
		return nil, err
	}
	finish()
	report := r.report()
	report.Pending = r.awaitCleanup(ctx)
	return report, ctx.Err()
}

var testAccounts = store.Accounts.Where("state = '' AND name LIKE '" + accountPrefix + "%'")

// deleteAccounts skips their companions, which follow them.
func (t *Tester) deleteAccounts(ctx context.Context) error {
	var accounts []cloud.Account
	err := t.db.Read(ctx, func(rx store.Rx) (err error) {
		accounts, err = store.Accounts.Query(ctx, rx, testAccounts)
		return err
	})
	for _, a := range accounts {
		if current := t.current.Load(); a.Tenant == "" && (current == nil || *current != a.Name) {
			err = errors.Join(err, t.db.Write(ctx, func(tx store.Tx) error { return deleteAccount(ctx, tx, a.ID) }))
		}
	}
	return err
}

// deleteAccount also cuts the guests' power, because they ignore the power button.
func deleteAccount(ctx context.Context, tx store.Tx, id string) error {
	a, ok, err := store.Accounts.Find(ctx, tx, id)
	if err != nil || !ok {
		return err
	}
	if err := tx.CloseAccount(ctx, &a); err != nil {
		return err
	}
	instances, err := ec2.Instances.List(ctx, tx, id)
	for _, i := range instances {
		err = errors.Join(err, ec2.EndInstanceNow(ctx, tx, &i, new(cloud.UserInitiated)))
	}
	return err
}

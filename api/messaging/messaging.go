// Package messaging has what SQS and SNS share: access to a queue or topic under its policy, a cache that keeps
// messages from reading the store, the rules for attributes and batches, and envelope encryption.
// The tests of both services are in api/integration/application.
package messaging

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/policy"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
	"eucad/store/module/series"
	"eucad/store/traffic"
)

// Deps are what both services are given.
type Deps struct {
	service.Deps
	Messages *traffic.DB
	Series   *series.Store
	Count    func(e usage.Event, n int64) // adds to the usage ledger without a transaction
}

// CountRequest records a request for a resource's owner. As on AWS, each 64 KiB of messages count as one.
func (d *Deps) CountRequest(what, owner string, size int) {
	d.Count(usage.Event{Op: usage.Takes, Account: owner, Kind: usage.Kind{What: what}}, int64(1+max(0, size-1)>>16))
}

// ParseARN returns the account and the name in an ARN, and whether it belongs to that service and region.
func ParseARN(text, service, region string) (account, name string, ok bool) {
	a := arn.Parse(text)
	return a.Account, a.Resource,
		a.Service == service && a.Region == region && policy.Account(a.Account) != "" && len(a.Resource) <= 512
}

// Access decides who may use a queue or a topic.
type Access struct {
	Limits cloud.Limits // the owner's

	arn, owner string
	keys       authz.Keys
	policy     *policy.Policy
	closed     bool // the owner is suspended or being deleted
}

// LoadAccess returns the Access of a resource, which need not exist.
func LoadAccess(
	ctx context.Context, rx store.Rx, arn, owner string, tags map[string]string, text string, bindings map[string]string,
) (a Access, err error) {
	a.arn, a.owner = arn, owner
	for key, value := range tags {
		a.keys.Add("aws:ResourceTag/"+key, value)
	}
	if text != "" {
		if a.policy, err = policy.Load(text); err != nil {
			return a, fmt.Errorf("load the policy of %s: %w", arn, err)
		}
		a.policy.Bindings = bindings
	}
	account, _, err := store.Accounts.Find(ctx, rx, owner)
	a.Limits, a.closed = account.Limits, account.Suspended || account.State != cloud.AccountActive
	return a, err
}

// Closed reports whether the owner is suspended or being deleted.
func (a *Access) Closed() bool { return a.closed }

// Authorize checks an action, such as "sqs:SendMessage", for the caller of ctx.
func (a *Access) Authorize(ctx context.Context, action string, keys ...authz.Key) error {
	p := authz.Permission{Action: action, Resource: a.arn, Owner: a.owner, Policy: a.policy,
		Keys: slices.Concat(a.keys, keys)}
	// As with a bucket, the owner's root user can always replace a policy that locks everyone out.
	c := authz.From(ctx)
	if c.Principal == nil && c.Account == a.owner && strings.HasSuffix(action, "Attributes") {
		p.Policy = nil
	}
	if err := authz.Check(ctx, p); err != nil || !a.closed || a.owner == service.Account(ctx) {
		return err
	}
	return cloud.Faultf(c.DeniedCode(), "The account that owns the resource is suspended or being deleted.")
}

// Missing returns notFound for a resource that does not exist, unless the caller may not know that.
func (a *Access) Missing(ctx context.Context, action string, notFound error, keys ...authz.Key) error {
	if authz.From(ctx).ServicePrincipal != "" && a.owner == service.Account(ctx) {
		return notFound
	}
	return cmp.Or(a.Authorize(ctx, action, keys...), notFound)
}

package elbv2

import (
	"cmp"
	"context"
	"slices"

	"eucad/api/authz"
	"eucad/api/protocol"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

// A resourceType finds the caller's resources by ARN.
type resourceType[T any] struct {
	name     string
	pattern  string // of an ARN's resource
	notFound cloud.Fault
	find     func(context.Context, store.Reader, string) (T, bool, error)
	put      func(context.Context, store.Tx, T) error
	fields   func(*T) (arn, account string, tags *map[string]string)
}

var (
	balancers = resourceType[elb.LoadBalancer]{"load balancer", `loadbalancer/(app|net|gwy)/[\w-]+/\w+`,
		cloud.Fault{Code: "LoadBalancerNotFound"}, elb.LoadBalancers.Find, elb.LoadBalancers.Put,
		func(lb *elb.LoadBalancer) (_, _ string, _ *map[string]string) { return lb.ARN, lb.AccountID, &lb.Tags }}

	listeners = resourceType[elb.Listener]{"listener", `listener/(app|net|gwy)/[\w-]+/\w+/\w+`,
		cloud.Fault{Code: "ListenerNotFound"}, elb.Listeners.Find, elb.Listeners.Put,
		func(l *elb.Listener) (_, _ string, _ *map[string]string) { return l.ARN, l.AccountID, &l.Tags }}

	rules = resourceType[elb.Rule]{"rule", `listener-rule/(app|net)/[\w-]+/\w+/\w+/\w+`,
		cloud.Fault{Code: "RuleNotFound"}, elb.FindRule, putRuleTags,
		func(r *elb.Rule) (_, _ string, _ *map[string]string) { return r.ARN, r.AccountID, &r.Tags }}

	groups = resourceType[elb.TargetGroup]{"target group", `targetgroup/[\w-]+/\w+`,
		cloud.Fault{Code: "TargetGroupNotFound"}, elb.TargetGroups.Find, elb.TargetGroups.Put,
		func(g *elb.TargetGroup) (_, _ string, _ *map[string]string) { return g.ARN, g.AccountID, &g.Tags }}
)

func (t *resourceType[T]) missing() error {
	f := t.notFound
	f.Msg = "One or more " + t.name + "s not found"
	return &f
}

// ignoreMissing is for the deletions that AWS lets a client repeat.
func (t *resourceType[T]) ignoreMissing(err error) error {
	if cloud.FaultCode(err) == t.notFound.Code {
		return nil
	}
	return err
}

// get checks no permission.
func (t *resourceType[T]) get(ctx context.Context, r store.Reader, arn string) (*T, error) {
	if !protocol.Matches(`arn:aws:elasticloadbalancing:[^:]+:\d+:`+t.pattern, arn) {
		return nil, invalid("'%.256s' is not a valid %s ARN", arn, t.name)
	}
	v, ok, err := t.find(ctx, r, arn)
	if _, account, _ := t.fields(&v); !ok || account != service.Account(ctx) {
		return nil, cmp.Or(err, t.missing())
	}
	return &v, nil
}

func (t *resourceType[T]) getAll(ctx context.Context, r store.Reader, arns []string) (all []T, err error) {
	for _, arn := range distinct(arns) {
		v, err := t.get(ctx, r, arn)
		if err != nil {
			return nil, err
		}
		all = append(all, *v)
	}
	return all, nil
}

// open returns a resource if the caller may perform the current action on it. Others do not learn whether it exists.
func (t *resourceType[T]) open(ctx context.Context, r store.Reader, arn string, keys ...authz.Keys) (*T, error) {
	v, err := t.get(ctx, r, arn)
	if err != nil && cloud.FaultCode(err) == "" {
		return nil, err
	}
	_, _, resourceTags := t.fields(cmp.Or(v, new(T)))
	return v, cmp.Or(authorize(ctx, arn, *resourceTags, keys...), err)
}

func (t *resourceType[T]) page(ctx context.Context, all []T) ([]T, error) {
	return service.PageOf(ctx, all, func(v *T) string {
		arn, _, _ := t.fields(v)
		return arn
	})
}

func distinct(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

func checkName(name string) error {
	if len(name) > 32 || !protocol.Matches(`[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?`, name) {
		return invalid("The name '%s' must have at most 32 letters, digits and hyphens, and cannot begin or end with "+
			"a hyphen.", cloud.Clip(name))
	}
	return nil
}

// link ends a change to a load balancer's listeners, rules or target groups.
func link(ctx context.Context, tx store.Tx, arn string) error {
	lb, err := balancers.get(ctx, tx, arn)
	if err != nil {
		return err
	}
	return lb.Link(ctx, tx)
}

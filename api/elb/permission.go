package elb

import (
	"cmp"
	"context"
	"strings"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

const prefix = "elasticloadbalancing:"

// permissions leaves every change to open, because the decision depends on the load balancer's tags.
func permissions() authz.Declarations {
	all := authz.Declarations{}
	for name := range actions {
		if all[name] = authz.InHandler(prefix + name); strings.HasPrefix(name, "Describe") {
			all[name] = authz.OnAny(prefix + name)
		}
	}
	return all
}

// find returns one of the caller's load balancers.
func find(ctx context.Context, rx store.Rx, name string) (*elb.LoadBalancer, error) {
	lb, err := elb.FindByName(ctx, rx, service.Account(ctx), name, true)
	if err == nil && lb == nil {
		return nil, cloud.Faultf(notFound, "There is no ACTIVE Load Balancer named '%s'", cloud.Clip(name))
	}
	return lb, err
}

// open is find for a load balancer on which the caller may perform the current action.
func (s *server) open(ctx context.Context, rx store.Rx, name string, keys authz.Keys) (*elb.LoadBalancer, error) {
	lb, err := find(ctx, rx, name)
	if err == nil {
		name = lb.Name // the request's may differ in case
		for key, value := range lb.Tags {
			keys.Add("aws:ResourceTag/"+key, value)
			keys.Add(prefix+"ResourceTag/"+key, value)
		}
	} else if cloud.FaultCode(err) != notFound {
		return nil, err
	}
	return lb, cmp.Or(s.authorize(ctx, query.FromContext(ctx).Action, name, keys), err)
}

func (s *server) authorize(ctx context.Context, action, name string, keys authz.Keys) error {
	return authz.Check(ctx, authz.Permission{Action: prefix + action, Keys: keys,
		Resource: elb.ARN(s.Site.Region, service.Account(ctx), "loadbalancer/"+name)})
}

// change opens a load balancer, and stores what edit makes of it.
func (s *server) change(
	ctx context.Context, tx store.Tx, name string, keys authz.Keys, edit func(*elb.LoadBalancer) error,
) error {
	lb, err := s.open(ctx, tx.Rx, name, keys)
	if err != nil {
		return err
	}
	if err := edit(lb); err != nil {
		return err
	}
	return elb.LoadBalancers.Put(ctx, tx, *lb)
}

// key returns one of the service's condition keys, or nothing if it has no values.
func key(name string, values ...string) authz.Keys {
	if len(values) == 0 {
		return nil
	}
	return authz.Keys{{Name: prefix + name, Values: values}}
}

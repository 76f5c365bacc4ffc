package balancing

import (
	"context"
	"maps"
	"slices"
	"strings"

	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/module/acm"
	"eucad/store/module/ec2"
	"eucad/store/module/elb"
	"eucad/store/module/iam"
)

// An input stands for rows from which a configuration was built. An empty field matches all.
type input struct {
	kind        store.Kind
	account, id string
}

// An index finds the load balancers that a change affects, even if the row is gone.
type index struct {
	inputs map[string][]input        // by ARN
	users  map[input]map[string]bool // ARNs
}

func newIndex() index { return index{map[string][]input{}, map[input]map[string]bool{}} }

func (x index) set(arn string, inputs []input) {
	for _, in := range x.inputs[arn] {
		if delete(x.users[in], arn); len(x.users[in]) == 0 {
			delete(x.users, in)
		}
	}
	for _, in := range inputs {
		if x.users[in] == nil {
			x.users[in] = map[string]bool{}
		}
		x.users[in][arn] = true
	}
	if x.inputs[arn] = inputs; len(inputs) == 0 {
		delete(x.inputs, arn)
	}
}

// addAffected adds to arns the load balancers that used a row, and the one that it belongs to now.
func (x index) addAffected(ctx context.Context, rx store.Rx, c store.Change, arns map[string]bool) error {
	for _, in := range [...]input{{c.Kind, "", c.ID}, {c.Kind, c.AccountID, ""}, {kind: c.Kind}, {account: c.AccountID}} {
		maps.Copy(arns, x.users[in])
	}
	owners, err := elb.BalancersOfRow(ctx, rx, c.Kind, c.ID)
	for _, arn := range owners {
		arns[arn] = true
	}
	if err != nil || c.Kind != elb.KindTarget {
		return err
	}
	t, _, err := elb.Targets.Find(ctx, rx, c.ID)
	for _, arn := range t.Awaits {
		arns[arn] = true
	}
	if store.Damaged(err) { // its owner's plan reports that
		return nil
	}
	return err
}

// inputsOf returns what elb.Config has read for lb, besides its own row.
func inputsOf(ctx context.Context, rx store.Rx, lb *elb.LoadBalancer, config *balancer.Config) ([]input, error) {
	set := map[input]bool{}
	for _, kind := range []store.Kind{elb.KindListener, elb.KindRule, elb.KindTargetGroup} {
		ids, err := elb.RowsOfBalancer(ctx, rx, kind, lb.ARN)
		if err != nil {
			return nil, err
		}
		for _, id := range ids {
			set[input{kind: kind, id: id}] = true
		}
	}
	for arn := range config.Certificates {
		if strings.HasPrefix(arn, "arn:aws:iam:") { // its row has another key
			set[input{kind: iam.ServerCertificates.Kind, account: lb.AccountID}] = true
		} else {
			set[input{kind: acm.KindCertificate, id: arn}] = true
		}
	}
	for _, d := range config.Drains {
		set[input{kind: elb.KindTarget, id: d.Target}] = true
	}
	hasAddresses := false
	for _, g := range config.Groups {
		targets, err := elb.TargetsOf(ctx, rx, g.ID) // including those that it cannot use now
		if err != nil {
			return nil, err
		}
		for _, t := range targets {
			if set[input{kind: elb.KindTarget, id: t.ID}] = true; t.InstanceID != "" {
				set[input{kind: ec2.KindInstance, id: t.InstanceID}] = true
				continue
			}
			hasAddresses = hasAddresses || t.IP.IsValid()
		}
	}
	if hasAddresses {
		if err := addAddressSpace(ctx, rx, lb, set); err != nil {
			return nil, err
		}
	}
	return slices.Collect(maps.Keys(set)), nil
}

// addAddressSpace adds what decides whether IP targets are usable. They may be in a peered account's VPC, and any
// account can request a peering.
func addAddressSpace(ctx context.Context, rx store.Rx, lb *elb.LoadBalancer, set map[input]bool) error {
	set[input{kind: ec2.KindPeering}] = true
	set[input{kind: ec2.KindSubnet, account: lb.AccountID}] = true
	set[input{kind: ec2.KindRouteTable, account: lb.AccountID}] = true
	peerings, err := ec2.PeeringsOfVpc(ctx, rx, lb.VpcID)
	for _, p := range peerings {
		if p.State == cloud.PeeringActive {
			set[input{kind: ec2.KindSubnet, account: p.Other(lb.VpcID).AccountID}] = true
		}
	}
	return err
}

// accountOf returns the account in an ARN.
func accountOf(text string) string {
	a, _ := arn.Split(text)
	return a.Account
}

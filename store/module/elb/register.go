package elb

import (
	"context"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// AllZones is the Zone of a request for an IP target that every node uses.
const AllZones = "all"

// Same reports whether two targets of a group are the same port of the same instance or address, or the same function.
func (t *Target) Same(other Target) bool {
	return t.Port == other.Port && t.IP == other.IP && t.InstanceID == other.InstanceID && t.Function == other.Function
}

// Register adds targets to g. One that is draining keeps its ID, so that its connections survive.
func (g *TargetGroup) Register(ctx context.Context, tx store.Tx, targets []Target) error {
	have, err := TargetsOf(ctx, tx, g.ARN)
	if err != nil {
		return err
	}
	if err := g.checkTargets(ctx, tx.Rx, targets); err != nil {
		return err
	}
	before := len(have)
	var changed []Target
	for _, t := range targets {
		switch i := slices.IndexFunc(have, t.Same); {
		case i < 0:
			t.ID, t.AccountID, t.Group = NewID(), g.AccountID, g.ARN
			have, changed = append(have, t), append(changed, t)
		case have[i].Draining() || have[i].Zone != t.Zone:
			have[i].resume()
			have[i].Zone = t.Zone
			changed = append(changed, have[i])
		}
	}
	if g.IsLambda() && len(have) > 1 {
		return errManyFunctions
	}
	if err := g.allowTargets(ctx, tx.Rx, before, len(have)-before); err != nil {
		return err
	}
	for _, t := range changed {
		if err := Targets.Put(ctx, tx, t); err != nil {
			return err
		}
	}
	return nil
}

func (g *TargetGroup) allowTargets(ctx context.Context, rx store.Rx, have, more int) error {
	if err := Allow(ctx, rx, g.AccountID, QuotaTargets, have, more); err != nil {
		return err
	}
	if err := rx.Allow(ctx, g.AccountID, QuotaAllTargets, int64(more)); err != nil {
		return err
	}
	return g.allowBalancerTargets(ctx, rx, more)
}

var targetsOfBalancer = Targets.Where("target_group IN (SELECT id FROM " + string(KindTargetGroup) +
	" WHERE balancer = ?)")

func (g *TargetGroup) allowBalancerTargets(ctx context.Context, rx store.Rx, more int) error {
	if g.Balancer == "" || more == 0 {
		return nil
	}
	have, err := Targets.Query(ctx, rx, targetsOfBalancer, g.Balancer)
	if err != nil {
		return err
	}
	return Allow(ctx, rx, g.AccountID, QuotaBalancerTargets, len(have), more)
}

func (g *TargetGroup) checkTargets(ctx context.Context, rx store.Rx, targets []Target) error {
	switch g.TargetType {
	case "ip":
		return g.checkAddresses(ctx, rx, targets)
	case LambdaType: // the API asks Lambda
		return nil
	}
	for _, t := range targets {
		instance, _, err := ec2.Instances.Find(ctx, rx, t.InstanceID)
		if err != nil {
			return err
		}
		var problem string
		switch addr, err := primaryAddr(ctx, rx, t.InstanceID, g.IPv6); {
		case err != nil:
			return err
		case instance.AccountID != g.AccountID:
			problem = "are not valid instances"
		case instance.State != cloud.Running:
			problem = "are not in a running state and cannot be registered"
		case instance.VpcID != g.VpcID:
			problem = "are not in the target group VPC '" + g.VpcID + "'"
		case !addr.IsValid():
			problem = "have no primary address of the target group's IP address type"
		default:
			continue
		}
		return cloud.Faultf("InvalidTarget", "The following targets %s: '%s'", problem, t.InstanceID)
	}
	return nil
}

// checkAddresses also turns the zones of a request into those of rows.
func (g *TargetGroup) checkAddresses(ctx context.Context, rx store.Rx, targets []Target) error {
	space, err := readAddressSpace(ctx, rx, g.VpcID)
	if err != nil {
		return err
	}
	preserves := g.AllAttributes().on(preserveClient)
	for i := range targets {
		t := &targets[i]
		subnet, problem := space.locate(t.IP)
		if problem != "" {
			return invalid("The IP address '%s' %s.", t.IP, problem)
		}
		switch own := subnet.VpcID == g.VpcID; {
		case !own && preserves:
			return cannotPreserve(t)
		case t.Zone == AllZones:
			t.Zone = ""
		case own && (t.Zone == "" || t.Zone == subnet.Zone):
			t.Zone = subnet.Zone
		case own:
			return invalid("The IP address '%s' is in the Availability Zone '%s'.", t.IP, subnet.Zone)
		case !slices.ContainsFunc(space.subnets, func(s cloud.Subnet) bool { return s.Zone == t.Zone }):
			return invalid("The IP address '%s' is outside the VPC, so you must specify one of the VPC's Availability "+
				"Zones, or 'all'.", t.IP)
		}
	}
	return nil
}

// checkPreservation refuses to preserve clients' addresses for a target whose replies would bypass the node.
func (g *TargetGroup) checkPreservation(ctx context.Context, rx store.Rx) error {
	if g.TargetType != "ip" || !g.AllAttributes().on(preserveClient) {
		return nil
	}
	space, err := readAddressSpace(ctx, rx, g.VpcID)
	if err != nil {
		return err
	}
	targets, err := TargetsOf(ctx, rx, g.ARN)
	for _, t := range targets {
		if subnet, _ := space.locate(t.IP); subnet != nil && subnet.VpcID != g.VpcID {
			return cannotPreserve(&t)
		}
	}
	return err
}

func cannotPreserve(t *Target) error {
	return misconfigured("This cloud cannot preserve client IP addresses for '%s', which is in a peered VPC.", t.IP)
}

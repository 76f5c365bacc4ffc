package instance

import (
	"context"
	"slices"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// setTenancy changes t as a request asks. A host or an affinity for one implies the tenancy host.
func setTenancy(t *cloud.Tenancy, p *wire.Placement) error {
	tenancy, host, affinity := query.Val(p.Tenancy), query.Val(p.HostId), query.Val(p.Affinity)
	switch {
	case query.Val(p.HostResourceGroupArn) != "":
		return action.Unsupported("HostResourceGroupArn")
	case affinity != "" && affinity != "default" && affinity != "host":
		return cloud.Faultf("InvalidAffinity", "The affinity must be default or host, not '%s'.", cloud.Clip(affinity))
	case tenancy != "" && tenancy != "default" && tenancy != "host":
		return action.Unsupported("The tenancy '" + cloud.Clip(tenancy) + "'")
	case tenancy == "default" && (host != "" || affinity == "host"):
		return cloud.Faultf("InvalidParameterCombination", "HostId and Affinity require the tenancy host.")
	case tenancy == "default":
		*t = cloud.Tenancy{}
		return nil
	}
	t.Host = t.Host || tenancy == "host" || host != "" || affinity == "host"
	if affinity != "" {
		t.Affinity = affinity == "host"
	}
	if host == "" {
		return nil
	}
	t.HostID, t.Targeted = host, true
	return action.CheckIDs("h", host)
}

// checkTenancy returns the Fault of an instance that cannot run with its tenancy in any of the subnets.
func checkTenancy(ctx context.Context, tx store.Tx, i *cloud.Instance, spot bool, subnets []cloud.Subnet) error {
	if i.Tenancy.Host && spot {
		return cloud.Faultf("InvalidParameterCombination", "Spot instances cannot run on Dedicated Hosts.")
	}
	if !i.Tenancy.Targeted {
		return nil
	}
	h, err := action.Get(ctx, tx, ec2.DedicatedHosts, i.Tenancy.HostID)
	switch d := h.Dedication(); {
	case err != nil:
		return err
	case h.State != cloud.HostAvailable:
		return cloud.Faultf("InvalidHostState", "The host '%s' is %s; it must be available.", h.ID, h.State)
	case !d.Supports(i.Type):
		return cloud.Faultf("UnsupportedInstanceTypeOnHost", "The host '%s' does not support the instance type %s.",
			h.ID, i.Type)
	case !slices.ContainsFunc(subnets, func(u cloud.Subnet) bool { return u.Zone == h.Zone }):
		return cloud.Faultf("ZonesMismatched", "The host '%s' is in %s, and the instance is not.", h.ID,
			h.Zone)
	}
	return nil
}

// modifyTenancy applies the tenancy that ModifyInstancePlacement asks for, and stores i if that is a change.
func modifyTenancy(ctx context.Context, tx store.Tx, i *cloud.Instance, in *wire.ModifyInstancePlacementInput) error {
	was := i.Tenancy
	err := setTenancy(&i.Tenancy, &wire.Placement{Tenancy: in.Tenancy, HostId: in.HostId, Affinity: in.Affinity,
		HostResourceGroupArn: in.HostResourceGroupArn})
	if err != nil || i.Tenancy == was {
		return err
	}
	if i.State != cloud.Stopped || i.Holds() || i.Restarts() {
		return cloud.Faultf("IncorrectInstanceState", "The instance '%s' must be stopped to change its tenancy.", i.ID)
	}
	if err := checkTenancy(ctx, tx, i, i.IsSpot(), []cloud.Subnet{{Zone: i.Zone}}); err != nil {
		return err
	}
	return ec2.Instances.Put(ctx, tx, *i)
}

// affinity returns the affinity as EC2 names it, or "" for an instance on shared nodes.
func affinity(t cloud.Tenancy) string {
	switch {
	case t.Affinity:
		return "host"
	case t.Host:
		return "default"
	}
	return ""
}

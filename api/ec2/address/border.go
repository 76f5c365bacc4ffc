package address

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"eucad/api/ec2/action"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// borderGroup returns the range of the group name, or without a name the one
// that has the address want; with neither it is the cloud's.
func (s *Server) borderGroup(
	ctx context.Context, rx store.Rx, name *string, want netip.Addr,
) (cloud.PublicRange, error) {
	ranges, err := ec2.PublicRanges(ctx, rx, s.Cfg.PublicRange)
	if err != nil {
		return cloud.PublicRange{}, err
	}
	group, named := query.Val(name), query.Val(name) != ""
	if !named {
		group = s.Cfg.Region
	}
	names := []string{s.Cfg.Region}
	found := cloud.PublicRange{}
	for _, r := range ranges {
		if r.Zone != "" {
			names = append(names, r.Zone)
		}
		if s.BorderGroup(r.Zone) == group && (named || !want.IsValid()) || !named && r.Has(want) {
			found = r
		}
	}
	switch {
	case !slices.Contains(names, group):
		return found, action.Invalid("networkBorderGroup", group, "Valid values: "+strings.Join(names, ", ")+".")
	case want.IsValid() && !found.Has(want):
		return found, cloud.Faultf(cloud.NoAddress,
			"Address '%s' is not in this cloud's pool of public addresses.", want)
	case !found.Prefix.IsValid() && len(ranges) > 0:
		return found, cloud.Faultf(cloud.NoAddressLeft,
			"The network border group %s has no public addresses. Groups with public addresses: %s.", group,
			strings.Join(names[1:], ", "))
	}
	return found, nil
}

// sameGroup refuses to have the address a lead to the interface n, when that is
// in a zone of another network border group.
func (s *Server) sameGroup(ctx context.Context, rx store.Rx, a *cloud.Address, n *cloud.Interface) error {
	r, err := s.PublicRange(ctx, rx, n.Zone)
	if err == nil && r.Zone != a.Zone {
		err = cloud.Faultf("InvalidParameterCombination",
			"The address %s is in the network border group '%s', but the network interface '%s' in zone %s is in '%s'. "+
				"Both must be in the same group.",
			a.IP, s.BorderGroup(a.Zone), n.ID, n.Zone, s.BorderGroup(r.Zone))
	}
	return err
}

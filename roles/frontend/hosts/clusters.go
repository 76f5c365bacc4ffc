package hosts

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"

	"eucad/roles/config"
	"eucad/roles/frontend/pools"
	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// AddCluster adds or updates one head of a zone, which is the only one that c has. A zone that has the cloud's
// public addresses has none of its own.
func (hs *Hosts) AddCluster(ctx context.Context, c cloud.Cluster) error {
	if c.PublicRange == hs.Config.PublicRange {
		c.PublicRange = netip.Prefix{}
	}
	return hs.Zones.Change(ctx, func(tx store.Tx) error {
		if hs.Zones.IsAlias(c.Zone) {
			if err := ec2.ReleaseZoneAlias(ctx, tx, c.Zone); cloud.FaultCode(err) != "" {
				return peer.Conflictf("%s", hs.Zones.TakeoverRefusal(c.Zone, err))
			} else if err != nil {
				return err
			}
		}
		was, known, err := ec2.Clusters.Find(ctx, tx, c.Zone)
		if err != nil {
			return err
		}
		h := c.Heads[0]
		if err := checkFurtherHead(was, c, h); err != nil {
			return err
		}
		before, ok := was.FindHead(h.Name)
		if !ok || before.Net != h.Net {
			if err := checkOthers(ctx, tx, h.Name, reach{c.Zone, true}, h.Net); err != nil {
				return err
			}
		}
		if !known || was.PublicRange != c.PublicRange {
			if err := hs.checkRange(ctx, tx.Rx, c); err != nil {
				return err
			}
		}
		next := was
		next.Zone, next.Regime, next.PublicRange = c.Zone, c.Regime, c.PublicRange
		h.Term, h.Growth = before.Term, before.Growth
		next.PutHead(h)
		pools.KeepPool(&next, was)
		return ec2.Clusters.Put(ctx, tx, next)
	})
}

// checkRange says why the public addresses of a zone can't be those that its
// head brings.
func (hs *Hosts) checkRange(ctx context.Context, rx store.Rx, c cloud.Cluster) error {
	if c.PublicRange.IsValid() {
		if err := plan.CheckPublicRange(c.PublicRange); err != nil {
			return peer.Conflictf("zone %s: %s", c.Zone, err)
		}
		if err := ec2.CheckSitesAgainst(ctx, rx, c.PublicRange); err != nil {
			return peer.Conflictf("the --public-range of zone %s: %s", c.Zone, err)
		}
		ranges, err := ec2.PublicRanges(ctx, rx, hs.Config.PublicRange)
		if err != nil {
			return err
		}
		for _, r := range ranges {
			switch {
			case r.Zone == c.Zone || !r.Prefix.Overlaps(c.PublicRange):
			case r.Zone == "":
				return peer.Conflictf(
					"the public range %s of zone %s overlaps with the cloud's own %s; choose another one for its head's "+
						"--public-range", c.PublicRange, c.Zone, r.Prefix,
				)
			default:
				return peer.Conflictf(
					"the public range %s of zone %s overlaps with %s; choose another one for its head's --public-range",
					c.PublicRange, c.Zone, r,
				)
			}
		}
	}
	all, err := ec2.AddressesOfZone(ctx, rx, c.Zone)
	if err != nil {
		return err
	}
	now := cloud.PublicRange{Prefix: c.PublicRange}
	if c.PublicRange.IsValid() {
		now.Zone = c.Zone
	}
	var left []cloud.Address
	for _, a := range all {
		if a.Zone != now.Zone || now.Zone != "" && !now.Has(a.IP) {
			left = append(left, a)
		}
	}
	if len(left) == 0 {
		return nil
	}
	instead := "the cloud's range"
	if now.Zone != "" {
		instead = now.Prefix.String()
	}
	return peer.Conflictf(
		"cannot change the public range of zone %s to %s: old addresses are in use (%d, such as %s); "+
			"release them and stop the instances that have them, or restart the head with its previous "+
			"--public-range", c.Zone, instead, len(left), left[0].IP,
	)
}

// CheckCloudRange says why the cloud's public addresses can't be those of the settings.
func CheckCloudRange(ctx context.Context, rx store.Rx, cfg config.Config) error {
	p := cfg.PublicRange
	if p.IsValid() {
		if err := plan.CheckPublicRange(p); err != nil {
			return err
		}
		if err := ec2.CheckSitesAgainst(ctx, rx, p); err != nil {
			return fmt.Errorf("--public-range: %w", err)
		}
	}
	ranges, err := ec2.PublicRanges(ctx, rx, p)
	if err != nil {
		return err
	}
	for _, r := range ranges {
		if r.Zone != "" && r.Prefix.Overlaps(p) {
			return fmt.Errorf("the public range %s overlaps with %s; choose another --public-range", p, r)
		}
	}
	used, err := ec2.AddressesOfZone(ctx, rx, "")
	if err != nil {
		return err
	}
	used = slices.DeleteFunc(used, func(a cloud.Address) bool { return p.IsValid() && p.Contains(a.IP) })
	if len(used) > 0 {
		slog.Warn("public addresses in use are outside the cloud's range and are unreachable",
			"range", p.String(), "count", len(used), "one", used[0].IP.String())
	}
	n, one, err := ec2.IPv6Beside(ctx, rx, cfg.IPv6Range)
	if n > 0 {
		slog.Warn("IPv6 addresses of VPCs are outside the cloud's range and are unreachable from outside",
			"range", cfg.IPv6Range.String(), "count", n, "one", one.String())
	}
	return err
}

// unhead takes the head away from a zone. A zone whose own public addresses are
// in use goes on without one: another head must bring them.
func (hs *Hosts) unhead(ctx context.Context, tx store.Tx, c cloud.Cluster) error {
	if c.PublicRange.IsValid() {
		used, err := ec2.AddressesOfZone(ctx, tx.Rx, c.Zone)
		if err != nil {
			return err
		}
		if len(used) > 0 {
			return ec2.Clusters.Put(ctx, tx, cloud.Cluster{Zone: c.Zone, Regime: c.Regime, PublicRange: c.PublicRange})
		}
	}
	return ec2.Clusters.Delete(ctx, tx, cloud.Cluster{Zone: c.Zone})
}

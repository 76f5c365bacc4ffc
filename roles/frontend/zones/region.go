package zones

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"eucad/roles/config"
	"eucad/store"
	"eucad/store/module/ec2"
)

// regionSetting has the cloud's region. Earlier releases allowed a change, so further lines may have other regions in
// which the cloud has resources. Only its operator knows which is right.
const regionSetting = "region"

// CheckRegion returns a *config.RegionError unless the cloud is new or has the configured region. Call record once the
// start has succeeded.
func (z *Zones) CheckRegion(ctx context.Context, host string) (record func() error, err error) {
	var regions []string
	err = z.db.Read(ctx, func(rx store.Rx) error {
		stored, err := rx.Setting(ctx, regionSetting)
		if regions = strings.Split(stored, "\n"); stored == "" && err == nil {
			regions, err = z.inferRegions(ctx, rx, host)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	if len(regions) > 0 && !slices.Contains(regions, z.cfg.Region) {
		return nil, &config.RegionError{Stored: regions[0], Given: z.cfg.Region}
	}
	regions = slices.Insert(slices.DeleteFunc(regions, func(r string) bool { return r == z.cfg.Region }), 0, z.cfg.Region)
	return func() error {
		return errors.Join(z.cfg.RecordRegion(), z.db.Write(ctx, func(tx store.Tx) error {
			return tx.PutSetting(ctx, regionSetting, strings.Join(regions, "\n"))
		}))
	}, nil
}

// inferRegions returns the regions in which a cloud of an earlier release may have run, the likeliest first.
func (z *Zones) inferRegions(ctx context.Context, rx store.Rx, host string) (regions []string, _ error) {
	if isNew, err := store.Accounts.None(ctx, rx); isNew || err != nil {
		return nil, err
	}
	add := func(region string, ok bool) {
		if ok && !slices.Contains(regions, region) {
			regions = append(regions, region)
		}
	}
	first := config.StoredRegion(z.cfg.Dir)
	if add(first, first != ""); first == "" && len(z.own) == 0 { // the operator has named all zones, freely
		add("eucad-1", z.cfg.Defaulted.Region) // the default of those releases
		return regions, nil
	}
	own, _, err1 := ec2.Nodes.Find(ctx, rx, host)
	add(strings.CutSuffix(own.Zone, "a"))
	subnets, err2 := ec2.Subnets.All(ctx, rx)
	for _, s := range subnets {
		add(strings.CutSuffix(s.Zone, "a"))
	}
	return regions, cmp.Or(err1, err2)
}

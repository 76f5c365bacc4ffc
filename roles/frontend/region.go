package frontend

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

// checkRegion returns a *config.RegionError unless the cloud is new or has the configured region. Call record once the
// start has succeeded.
func (f *FrontEnd) checkRegion(ctx context.Context) (record func() error, err error) {
	var regions []string
	err = f.db.Read(ctx, func(rx store.Rx) error {
		stored, err := rx.Setting(ctx, regionSetting)
		if regions = strings.Split(stored, "\n"); stored == "" && err == nil {
			regions, err = f.inferRegions(ctx, rx)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	if len(regions) > 0 && !slices.Contains(regions, f.cfg.Region) {
		return nil, &config.RegionError{Stored: regions[0], Given: f.cfg.Region}
	}
	regions = slices.Insert(slices.DeleteFunc(regions, func(r string) bool { return r == f.cfg.Region }), 0, f.cfg.Region)
	return func() error {
		return errors.Join(f.cfg.RecordRegion(), f.db.Write(ctx, func(tx store.Tx) error {
			return tx.PutSetting(ctx, regionSetting, strings.Join(regions, "\n"))
		}))
	}, nil
}

// inferRegions returns the regions in which a cloud of an earlier release may have run, the likeliest first.
func (f *FrontEnd) inferRegions(ctx context.Context, rx store.Rx) (regions []string, _ error) {
	if isNew, err := store.Accounts.None(ctx, rx); isNew || err != nil {
		return nil, err
	}
	add := func(region string, ok bool) {
		if ok && !slices.Contains(regions, region) {
			regions = append(regions, region)
		}
	}
	first := config.StoredRegion(f.cfg.Dir)
	if add(first, first != ""); first == "" && len(f.opt.Zones) == 0 { // the operator has named all zones, freely
		add("eucad-1", f.cfg.Defaulted.Region) // the default of those releases
		return regions, nil
	}
	own, _, err1 := ec2.Nodes.Find(ctx, rx, f.opt.Name)
	add(strings.CutSuffix(own.Zone, "a"))
	subnets, err2 := ec2.Subnets.All(ctx, rx)
	for _, s := range subnets {
		add(strings.CutSuffix(s.Zone, "a"))
	}
	return regions, cmp.Or(err1, err2)
}

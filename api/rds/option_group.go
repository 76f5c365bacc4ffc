package rds

import (
	"cmp"
	"context"
	"strings"

	"eucad/api/rds/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

const optionGroupState = "InvalidOptionGroupStateFault"

func (s *server) setOptionGroup(ctx context.Context, rx store.Rx, d *rds.Database, m *rds.Member, r *request) error {
	if r.OptionGroupName == nil {
		return nil
	}
	g, err := open[rds.OptionGroup](ctx, s, rx, rds.TypeOptionGroup, *r.OptionGroupName, r.keys())
	if err != nil {
		return err
	}
	if f := familyOf(&d.Data); g.Engine != f.engine || g.MajorVersion != f.major {
		return conflicting("The option group %s is for %s %s, and your DB instance is %s %s.", g.Name, g.Engine,
			g.MajorVersion, f.engine, f.major)
	}
	record(&m.Settings, recordedOptionGroup, &g.Name)
	return nil
}

func describeOptionGroup(g *rds.OptionGroup) wire.OptionGroup {
	return wire.OptionGroup{OptionGroupName: &g.Name, OptionGroupArn: &g.ARN, OptionGroupDescription: &g.Description,
		EngineName: &g.Engine, MajorEngineVersion: &g.MajorVersion, Options: []wire.Option{},
		AllowsVpcAndNonVpcInstanceMemberships: new(true)}
}

func (s *server) createOptionGroup(
	ctx context.Context, tx store.Tx, in *wire.CreateOptionGroupInput,
) (*wire.CreateOptionGroupOutput, error) {
	group, err := s.newGroup(ctx, tx.Rx, rds.TypeOptionGroup, *in.OptionGroupName, *in.OptionGroupDescription, in.Tags)
	f, familyErr := familyWith(strings.ToLower(*in.EngineName), *in.MajorEngineVersion)
	if err := cmp.Or(err, familyErr); err != nil {
		return nil, err
	}
	g := rds.OptionGroup{Group: group, Engine: f.engine, MajorVersion: f.major}
	return &wire.CreateOptionGroupOutput{OptionGroup: new(describeOptionGroup(&g))}, rds.OptionGroups.Add(ctx, tx, g)
}

func (s *server) deleteOptionGroup(
	ctx context.Context, tx store.Tx, in *wire.DeleteOptionGroupInput,
) (*wire.DeleteOptionGroupOutput, error) {
	g, err := open[rds.OptionGroup](ctx, s, tx.Rx, rds.TypeOptionGroup, *in.OptionGroupName)
	switch {
	case err != nil:
		return nil, err
	case isDefault(g.Name):
		return nil, cloud.Faultf(optionGroupState, "Default option groups cannot be deleted.")
	}
	return nil, cmp.Or(eachSettings(ctx, tx.Rx, func(_ *rds.Database, user ref, settings *rds.Settings) error {
		if settings.Recorded[recordedOptionGroup] != g.Name {
			return nil
		}
		return cloud.Faultf(optionGroupState, "The option group '%s' cannot be deleted because %s uses it.", g.Name,
			user.name)
	}), rds.OptionGroups.Delete(ctx, tx, *g))
}

func (s *server) describeOptionGroups(
	ctx context.Context, rx store.Rx, in *wire.DescribeOptionGroupsInput,
) (*wire.DescribeOptionGroupsOutput, error) {
	page, err := listGroups(ctx, s, rx, rds.OptionGroups, rds.TypeOptionGroup, in.OptionGroupName,
		func(g *rds.OptionGroup) bool {
			return is(in.EngineName, g.Engine) && is(in.MajorEngineVersion, g.MajorVersion)
		})
	return &wire.DescribeOptionGroupsOutput{OptionGroupsList: service.Convert(page, describeOptionGroup)}, err
}

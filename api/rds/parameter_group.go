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

const parameterGroupState = "InvalidDBParameterGroupState"

// defaultGroup returns the parameter group or option group that exists without a row, or nil.
func (s *server) defaultGroup(ctx context.Context, r ref) any {
	g := rds.Group{ARN: r.arn, AccountID: service.Account(ctx), Name: r.name}
	for _, f := range families {
		switch {
		case r.resourceType == rds.TypeOptionGroup && r.name == f.defaultOptionGroup():
			g.Description = "Default option group for " + f.engine + " " + f.major
			return &rds.OptionGroup{Group: g, Engine: f.engine, MajorVersion: f.major}
		case r.name != f.defaultParameterGroup():
		case r.resourceType == rds.TypeParameterGroup,
			r.resourceType == rds.TypeClusterParameterGroup && isAurora(f.engine):
			g.Description = "Default parameter group for " + f.name()
			return &rds.ParameterGroup{Group: g, Family: f.name()}
		}
	}
	return nil
}

func isDefault(name string) bool {
	return strings.HasPrefix(name, "default.") || strings.HasPrefix(name, "default:")
}

// listGroups returns the page of parameter groups or option groups, with the default ones.
func listGroups[T any](
	ctx context.Context, s *server, rx store.Rx, t *store.Table[T], resourceType string, name *string,
	keep func(*T) bool,
) ([]T, error) {
	rows, err := choose(ctx, s, rx, t, resourceType, name)
	if err != nil {
		return nil, err
	}
	rows.Keep(keep)
	all, err := rows.All(ctx, rx)
	if err != nil {
		return nil, err
	}
	for _, f := range families {
		r := s.refer(ctx, resourceType, f.defaultParameterGroup())
		if resourceType == rds.TypeOptionGroup {
			r = s.refer(ctx, resourceType, f.defaultOptionGroup())
		}
		if g, ok := s.defaultGroup(ctx, r).(*T); ok && keep(g) && (name == nil || s.refer(ctx, resourceType, *name) == r) {
			all = append(all, *g)
		}
	}
	return service.PageOf(ctx, all, func(g *T) string {
		arn, _ := store.Key(t, g)
		return arn
	})
}

// chooseParameterGroup sets the name of the group of an instance or a cluster.
func (s *server) chooseParameterGroup(
	ctx context.Context, rx store.Rx, d *rds.Database, resourceType string, to, given *string, r *request,
) error {
	f := familyOf(&d.Data)
	*to = cmp.Or(*to, f.defaultParameterGroup())
	if given == nil {
		return nil
	}
	g, err := open[rds.ParameterGroup](ctx, s, rx, resourceType, *given, r.keys())
	switch {
	case resourceType == rds.TypeClusterParameterGroup && cloud.FaultCode(err) == resourceTypes[resourceType].notFound:
		return cloud.Faultf("DBClusterParameterGroupNotFound", "DBClusterParameterGroup not found: %s", cloud.Clip(*given))
	case err != nil:
		return err
	case g.Family != f.name():
		return conflicting("The parameter group %s with DBParameterGroupFamily %s can't be used for this database. Use a "+
			"parameter group with DBParameterGroupFamily %s.", g.Name, g.Family, f.name())
	}
	*to = g.Name
	return nil
}

// setParameterGroup applies a request to an instance. As on AWS, another group takes effect at the next start.
func (s *server) setParameterGroup(ctx context.Context, rx store.Rx, d *rds.Database, m *rds.Member, r *request) error {
	err := s.chooseParameterGroup(ctx, rx, d, rds.TypeParameterGroup, &m.ParameterGroup, r.DBParameterGroupName, r)
	if err != nil {
		return err
	}
	return s.spread(ctx, rx, d, m, nil)
}

func (s *server) createGroup(
	ctx context.Context, tx store.Tx, resourceType, name, familyName, description string, list []wire.Tag,
) (*rds.ParameterGroup, error) {
	group, err := s.newGroup(ctx, tx.Rx, resourceType, name, description, list)
	f, familyErr := familyNamed(familyName)
	g := &rds.ParameterGroup{Group: group, Family: f.name()}
	if err := cmp.Or(err, familyErr); err != nil {
		return g, err
	}
	return g, rds.ParameterGroups.Add(ctx, tx, *g)
}

// openOwnGroup returns a parameter group that can be changed.
func (s *server) openOwnGroup(
	ctx context.Context, rx store.Rx, resourceType, name string,
) (*rds.ParameterGroup, error) {
	g, err := open[rds.ParameterGroup](ctx, s, rx, resourceType, name)
	if err == nil && isDefault(g.Name) {
		err = cloud.Faultf(parameterGroupState, "Default parameter groups cannot be changed. Create a group of your own.")
	}
	return g, err
}

func (s *server) deleteGroup(ctx context.Context, tx store.Tx, resourceType, userType, name string) error {
	g, err := s.openOwnGroup(ctx, tx.Rx, resourceType, name)
	if err != nil {
		return err
	}
	return cmp.Or(eachSettings(ctx, tx.Rx, func(_ *rds.Database, user ref, settings *rds.Settings) error {
		if user.resourceType != userType || settings.ParameterGroup != g.Name {
			return nil
		}
		return cloud.Faultf(parameterGroupState, "%s is still a member of the parameter group %s, so the group cannot be "+
			"deleted.", user.name, g.Name)
	}), rds.ParameterGroups.Delete(ctx, tx, *g))
}

func describeParameterGroup(g *rds.ParameterGroup) wire.DBParameterGroup {
	return wire.DBParameterGroup{DBParameterGroupName: &g.Name, DBParameterGroupArn: &g.ARN,
		DBParameterGroupFamily: &g.Family, Description: &g.Description}
}

func describeClusterParameterGroup(g *rds.ParameterGroup) wire.DBClusterParameterGroup {
	return wire.DBClusterParameterGroup{DBClusterParameterGroupName: &g.Name, DBClusterParameterGroupArn: &g.ARN,
		DBParameterGroupFamily: &g.Family, Description: &g.Description}
}

func (s *server) createParameterGroup(
	ctx context.Context, tx store.Tx, in *wire.CreateDBParameterGroupInput,
) (*wire.CreateDBParameterGroupOutput, error) {
	g, err := s.createGroup(ctx, tx, rds.TypeParameterGroup, *in.DBParameterGroupName, *in.DBParameterGroupFamily,
		*in.Description, in.Tags)
	return &wire.CreateDBParameterGroupOutput{DBParameterGroup: new(describeParameterGroup(g))}, err
}

func (s *server) createClusterParameterGroup(
	ctx context.Context, tx store.Tx, in *wire.CreateDBClusterParameterGroupInput,
) (*wire.CreateDBClusterParameterGroupOutput, error) {
	g, err := s.createGroup(ctx, tx, rds.TypeClusterParameterGroup, *in.DBClusterParameterGroupName,
		*in.DBParameterGroupFamily, *in.Description, in.Tags)
	return &wire.CreateDBClusterParameterGroupOutput{DBClusterParameterGroup: new(describeClusterParameterGroup(g))}, err
}

func (s *server) deleteParameterGroup(
	ctx context.Context, tx store.Tx, in *wire.DeleteDBParameterGroupInput,
) (*wire.DeleteDBParameterGroupOutput, error) {
	return nil, s.deleteGroup(ctx, tx, rds.TypeParameterGroup, rds.TypeInstance, *in.DBParameterGroupName)
}

func (s *server) deleteClusterParameterGroup(
	ctx context.Context, tx store.Tx, in *wire.DeleteDBClusterParameterGroupInput,
) (*wire.DeleteDBClusterParameterGroupOutput, error) {
	return nil, s.deleteGroup(ctx, tx, rds.TypeClusterParameterGroup, rds.TypeCluster, *in.DBClusterParameterGroupName)
}

func anyGroup(*rds.ParameterGroup) bool { return true }

func (s *server) describeParameterGroups(
	ctx context.Context, rx store.Rx, in *wire.DescribeDBParameterGroupsInput,
) (*wire.DescribeDBParameterGroupsOutput, error) {
	page, err := listGroups(ctx, s, rx, rds.ParameterGroups, rds.TypeParameterGroup, in.DBParameterGroupName, anyGroup)
	return &wire.DescribeDBParameterGroupsOutput{DBParameterGroups: service.Convert(page, describeParameterGroup)}, err
}

func (s *server) describeClusterParameterGroups(
	ctx context.Context, rx store.Rx, in *wire.DescribeDBClusterParameterGroupsInput,
) (*wire.DescribeDBClusterParameterGroupsOutput, error) {
	page, err := listGroups(ctx, s, rx, rds.ParameterGroups, rds.TypeClusterParameterGroup,
		in.DBClusterParameterGroupName, anyGroup)
	return &wire.DescribeDBClusterParameterGroupsOutput{
		DBClusterParameterGroups: service.Convert(page, describeClusterParameterGroup)}, err
}

package rds

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"eucad/api/query"
	"eucad/api/rds/parameter"
	"eucad/api/rds/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

const pendingReboot, immediate = "pending-reboot", "immediate"

func definitionsOf(g *rds.ParameterGroup) ([]parameter.Definition, error) {
	f, err := familyNamed(g.Family)
	return parameter.List(f.engine, f.pack()), err
}

// spread gives a member the parameters of its groups. Those that are named now take effect, and the others wait for the
// next start. The instance's group overrides the cluster's.
func (s *server) spread(ctx context.Context, rx store.Rx, d *rds.Database, m *rds.Member, now []string) error {
	groups := []ref{s.refer(ctx, rds.TypeParameterGroup, m.ParameterGroup)}
	if d.Cluster != nil {
		groups = slices.Insert(groups, 0, s.refer(ctx, rds.TypeClusterParameterGroup, d.Cluster.ParameterGroup))
	}
	want, current := map[string]string{}, map[string]string{}
	for _, r := range groups {
		g, _, err := rds.ParameterGroups.Find(ctx, rx, r.arn)
		if err != nil {
			return err
		}
		for name, p := range g.Parameters {
			want[name] = p.Value
		}
	}
	maps.Copy(current, m.Parameters)
	for _, name := range now {
		delete(current, name)
		if value, ok := want[name]; ok {
			current[name] = value
		}
	}
	m.Parameters, m.NextParameters, m.NeedsReboot = current, nil, !maps.Equal(current, want)
	if m.NeedsReboot {
		m.NextParameters = want
	}
	return nil
}

// changeParameters sets or resets some parameters of a group, or with none resets all. It returns the group's name.
func (s *server) changeParameters(
	ctx context.Context, tx store.Tx, resourceType, name string, list []wire.Parameter, reset bool,
) (*string, error) {
	g, err := s.openOwnGroup(ctx, tx.Rx, resourceType, name)
	if err != nil {
		return nil, err
	}
	known, err := definitionsOf(g)
	if err != nil {
		return nil, err
	}
	set := map[string]rds.Parameter{}
	var now, changed []string
	if reset && len(list) == 0 {
		for _, d := range known {
			if _, ok := g.Parameters[d.Name]; ok && !d.Static {
				now = append(now, d.Name)
			}
		}
	} else {
		maps.Copy(set, g.Parameters)
	}
	for _, p := range list {
		d, method, err := checkParameter(known, g, &p, reset)
		if err != nil {
			return nil, err
		}
		changed = append(changed, d.Name)
		set[d.Name] = rds.Parameter{Value: query.Val(p.ParameterValue), ApplyMethod: method}
		if reset {
			delete(set, d.Name)
		}
		if method == immediate && !d.Static {
			now = append(now, d.Name)
		}
	}
	g.Parameters = set
	if err = rds.ParameterGroups.Put(ctx, tx, *g); err == nil && resourceType == rds.TypeParameterGroup {
		err = rds.Event{AccountID: g.AccountID, ARN: g.ARN, Category: "configuration change", Number: 37,
			Message: "Updated " + cmp.Or(strings.Join(changed, ", "), "all parameters")}.Add(ctx, tx)
	}
	return &g.Name, cmp.Or(err, s.spreadGroup(ctx, tx, resourceType, g, now))
}

func checkParameter(
	known []parameter.Definition, g *rds.ParameterGroup, p *wire.Parameter, reset bool,
) (d parameter.Definition, method string, _ error) {
	d, ok := parameter.Find(known, *p.ParameterName)
	method = cmp.Or(query.Val(p.ApplyMethod), pendingReboot)
	switch {
	case !ok:
		return d, "", invalid("Could not find parameter with name: %s. DescribeEngineDefaultParameters lists those that "+
			"this cloud allows for %s.", cloud.Clip(*p.ParameterName), g.Family)
	case reset:
		return d, method, nil
	case d.Static && method == immediate:
		return d, "", conflicting("cannot use immediate apply method for static parameter %s. Use pending-reboot.", d.Name)
	}
	if err := d.Check(query.Val(p.ParameterValue)); err != nil {
		return d, "", invalid("Invalid parameter value for %s: %v.", d.Name, err)
	}
	return d, method, nil
}

// spreadGroup updates the instances that use a group.
func (s *server) spreadGroup(
	ctx context.Context, tx store.Tx, resourceType string, g *rds.ParameterGroup, now []string,
) error {
	all, err := rds.Databases.List(ctx, tx, g.AccountID)
	for n := range all {
		d, used := &all[n], false
		for _, m := range staying(d) {
			if resourceType == rds.TypeParameterGroup && m.ParameterGroup == g.Name ||
				resourceType == rds.TypeClusterParameterGroup && d.Cluster != nil && d.Cluster.ParameterGroup == g.Name {
				used, err = true, cmp.Or(err, s.spread(ctx, tx.Rx, d, m, now))
			}
		}
		if used {
			err = cmp.Or(err, d.Save(ctx, tx))
		}
	}
	return err
}

func checkReset(all *bool, list []wire.Parameter) error {
	if query.Val(all) == (len(list) > 0) {
		return conflicting("Specify either ResetAllParameters or a list of Parameters.")
	}
	return nil
}

func (s *server) modifyParameterGroup(
	ctx context.Context, tx store.Tx, in *wire.ModifyDBParameterGroupInput,
) (*wire.ModifyDBParameterGroupOutput, error) {
	name, err := s.changeParameters(ctx, tx, rds.TypeParameterGroup, *in.DBParameterGroupName, in.Parameters, false)
	return &wire.ModifyDBParameterGroupOutput{DBParameterGroupName: name}, err
}

func (s *server) modifyClusterParameterGroup(
	ctx context.Context, tx store.Tx, in *wire.ModifyDBClusterParameterGroupInput,
) (*wire.ModifyDBClusterParameterGroupOutput, error) {
	name, err := s.changeParameters(ctx, tx, rds.TypeClusterParameterGroup, *in.DBClusterParameterGroupName,
		in.Parameters, false)
	return &wire.ModifyDBClusterParameterGroupOutput{DBClusterParameterGroupName: name}, err
}

func (s *server) resetParameterGroup(
	ctx context.Context, tx store.Tx, in *wire.ResetDBParameterGroupInput,
) (*wire.ResetDBParameterGroupOutput, error) {
	name, err := s.changeParameters(ctx, tx, rds.TypeParameterGroup, *in.DBParameterGroupName, in.Parameters, true)
	return &wire.ResetDBParameterGroupOutput{DBParameterGroupName: name},
		cmp.Or(err, checkReset(in.ResetAllParameters, in.Parameters))
}

func (s *server) resetClusterParameterGroup(
	ctx context.Context, tx store.Tx, in *wire.ResetDBClusterParameterGroupInput,
) (*wire.ResetDBClusterParameterGroupOutput, error) {
	name, err := s.changeParameters(ctx, tx, rds.TypeClusterParameterGroup, *in.DBClusterParameterGroupName,
		in.Parameters, true)
	return &wire.ResetDBClusterParameterGroupOutput{DBClusterParameterGroupName: name},
		cmp.Or(err, checkReset(in.ResetAllParameters, in.Parameters))
}

// describeValues returns a group's parameters that have a source and pass the filters.
func describeValues(g *rds.ParameterGroup, source *string, list []wire.Filter) ([]wire.Parameter, error) {
	known, err := definitionsOf(g)
	f, filterErr := parseFilters(list, "parameter-name")
	all := []wire.Parameter{}
	for _, d := range known {
		p := wire.Parameter{ParameterName: &d.Name, ParameterValue: service.Optional(d.Default), DataType: &d.Type,
			AllowedValues: service.Optional(d.Allowed), Source: new("engine-default"), ApplyType: new("dynamic"),
			ApplyMethod: new(pendingReboot), IsModifiable: new(true)}
		if own, ok := g.Parameters[d.Name]; ok {
			p.ParameterValue, p.ApplyMethod, p.Source = &own.Value, &own.ApplyMethod, new("user")
		}
		if d.Static {
			p.ApplyType = new("static")
		}
		if is(source, *p.Source) && f.match("parameter-name", d.Name) {
			all = append(all, p)
		}
	}
	return all, cmp.Or(err, filterErr)
}

func (s *server) listParameters(
	ctx context.Context, rx store.Rx, resourceType, name string, source *string, list []wire.Filter,
) ([]wire.Parameter, error) {
	g, err := open[rds.ParameterGroup](ctx, s, rx, resourceType, name)
	if err != nil {
		return nil, err
	}
	all, err := describeValues(g, source, list)
	if err != nil {
		return nil, err
	}
	return service.PageOf(ctx, all, func(p *wire.Parameter) string { return *p.ParameterName })
}

func (s *server) describeParameters(
	ctx context.Context, rx store.Rx, in *wire.DescribeDBParametersInput,
) (*wire.DescribeDBParametersOutput, error) {
	page, err := s.listParameters(ctx, rx, rds.TypeParameterGroup, *in.DBParameterGroupName, in.Source, in.Filters)
	return &wire.DescribeDBParametersOutput{Parameters: page}, err
}

func (s *server) describeClusterParameters(
	ctx context.Context, rx store.Rx, in *wire.DescribeDBClusterParametersInput,
) (*wire.DescribeDBClusterParametersOutput, error) {
	page, err := s.listParameters(ctx, rx, rds.TypeClusterParameterGroup, *in.DBClusterParameterGroupName, in.Source,
		in.Filters)
	return &wire.DescribeDBClusterParametersOutput{Parameters: page}, err
}

func engineDefaults(family *string, list []wire.Filter) (*wire.EngineDefaults, error) {
	all, err := describeValues(&rds.ParameterGroup{Family: *family}, nil, list)
	return &wire.EngineDefaults{DBParameterGroupFamily: family, Parameters: all}, err
}

func (s *server) describeDefaultParameters(
	_ context.Context, in *wire.DescribeEngineDefaultParametersInput,
) (*wire.DescribeEngineDefaultParametersOutput, error) {
	out, err := engineDefaults(in.DBParameterGroupFamily, in.Filters)
	return &wire.DescribeEngineDefaultParametersOutput{EngineDefaults: out}, err
}

func (s *server) describeDefaultClusterParameters(
	_ context.Context, in *wire.DescribeEngineDefaultClusterParametersInput,
) (*wire.DescribeEngineDefaultClusterParametersOutput, error) {
	out, err := engineDefaults(in.DBParameterGroupFamily, in.Filters)
	return &wire.DescribeEngineDefaultClusterParametersOutput{EngineDefaults: out}, err
}

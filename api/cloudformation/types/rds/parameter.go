package rds

import (
	"context"
	"maps"
	"slices"

	"eucad/api/cloudformation/resource"
)

// maxParameters is how many one call can change.
const maxParameters = 20

// A parameterGroup is what the names of its actions begin with: "DB" or "DBCluster".
type parameterGroup string

func (g parameterGroup) noun() string { return string(g) + "ParameterGroup" }
func (g parameterGroup) name() string { return g.noun() + "Name" }

func (g parameterGroup) resourceType(arnKind string) *resource.Type {
	attributes := names{}
	if g == "DB" {
		attributes[g.name()] = "ID"
	}
	return named(g.noun(), g.name(), arnKind, resource.Type{
		Attributes: attributes,
		Create:     operation{Members: names{"Family": "DBParameterGroupFamily"}},
		ID:         g.noun() + "." + g.name(), Item: g.noun() + "s.0",
		Setters: []operation{{Coded: "Parameters", Do: g.set}},
		Actual:  g.actual,
		Check: func(p values) []resource.Problem {
			if v := p["Parameters"]; v != nil && resource.AsValues(v) == nil && !resource.HasUnknown(v) {
				return []resource.Problem{{Path: "Parameters", Message: "must be an object"}}
			}
			return nil
		},
	})
}

// describe returns all parameters of the group, by name.
func (g parameterGroup) describe(ctx context.Context, s *step) (map[string]values, error) {
	all, in := map[string]values{}, values{g.name(): s.ID}
	for {
		out, err := s.Read(ctx, api+"Describe"+string(g)+"Parameters", in)
		for _, p := range out.Maps("Parameters") {
			all[p.String("ParameterName")] = p
		}
		if err != nil || !out.Has("Marker") {
			return all, err
		}
		in["Marker"] = out["Marker"]
	}
}

// parameterChanges are the members Parameters of the calls that reset and modify a group.
type parameterChanges struct{ Reset, Modify []values }

// set leaves the parameters alone that no version of the template has named.
func (g parameterGroup) set(ctx context.Context, s *step) error {
	changes, err := resource.Remember(s, "changes", func() (c parameterChanges, _ error) {
		actual, err := g.describe(ctx, s)
		change := func(name string) values {
			if actual[name].String("ApplyType") == "static" {
				return values{"ParameterName": name, "ApplyMethod": "pending-reboot"}
			}
			return values{"ParameterName": name, "ApplyMethod": "immediate"}
		}
		old, next := s.Old.Map("Parameters"), s.New.Map("Parameters")
		for _, name := range slices.Sorted(maps.Keys(old)) {
			if next[name] == nil && actual[name].String("Source") == "user" {
				c.Reset = append(c.Reset, change(name))
			}
		}
		for _, name := range slices.Sorted(maps.Keys(next)) { // they have dots, so they are no paths
			if p := change(name); next[name] != nil && !resource.Equal(old[name], next[name]) {
				p["ParameterValue"] = next[name]
				c.Modify = append(c.Modify, p)
			}
		}
		return c, err
	})
	if err != nil {
		return err
	}
	if err := g.call(ctx, s, "Modify", changes.Modify); err != nil {
		return err
	}
	return g.call(ctx, s, "Reset", changes.Reset)
}

func (g parameterGroup) call(ctx context.Context, s *step, verb string, parameters []values) error {
	for batch := range slices.Chunk(parameters, maxParameters) {
		if err := s.Do(ctx, api+verb+g.noun(), values{g.name(): s.ID, "Parameters": batch}); err != nil {
			return err
		}
	}
	return nil
}

func (g parameterGroup) actual(ctx context.Context, s *step, item values) error {
	all, err := g.describe(ctx, s)
	parameters := map[string]any{}
	for name, p := range all {
		if p.String("Source") == "user" {
			parameters[name] = p.String("ParameterValue")
		}
	}
	item["Parameters"] = parameters
	return err
}

package scaling

import (
	"cmp"
	"slices"
	"strconv"

	"eucad/api/autoscaling/wire"
	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/service"
)

type templateSpec = wire.LaunchTemplateSpecification

func mainTemplate(plain *templateSpec, mixed *wire.MixedInstancesPolicy) *templateSpec {
	return cmp.Or(plain, query.Val(query.Val(mixed).LaunchTemplate).LaunchTemplateSpecification)
}

// TemplateOf returns the ID and the version of a group's launch template. Both are "" for a launch configuration.
func TemplateOf(g *wire.AutoScalingGroup) (id, version string) {
	t := query.Val(mainTemplate(g.LaunchTemplate, g.MixedInstancesPolicy))
	return query.Val(t.LaunchTemplateId), query.Val(t.Version)
}

// numbered reports whether a group names a version by its number. Only then can a refresh be rolled back.
func numbered(g *group) bool {
	_, version := TemplateOf(g)
	_, err := strconv.Atoi(version)
	return err == nil
}

// withTemplate names a template for a group. A group with a mixed instances policy keeps the rest of that.
func withTemplate(g *group, id, version string) wire.DesiredConfiguration {
	spec := &templateSpec{LaunchTemplateId: &id, Version: service.Optional(version)}
	if g.MixedInstancesPolicy == nil {
		return wire.DesiredConfiguration{LaunchTemplate: spec}
	}
	return wire.DesiredConfiguration{MixedInstancesPolicy: &wire.MixedInstancesPolicy{
		LaunchTemplate: &wire.LaunchTemplate{LaunchTemplateSpecification: spec}}}
}

func templateLink(t *templateSpec) ui.Value {
	v := lookup.VersionLink(query.Val(t.LaunchTemplateId), query.Val(t.Version))
	v.Text, v.Note = query.Val(t.LaunchTemplateName), "Version "+v.Text
	return v
}

// launchSource names a group's launch template or launch configuration.
func launchSource(g *group) ui.Value {
	if t := mainTemplate(g.LaunchTemplate, g.MixedInstancesPolicy); t != nil {
		return templateLink(t)
	}
	return ui.Value{Text: query.Val(g.LaunchConfigurationName), Note: "Launch configuration"}
}

// A Use is a group's reference to a launch template.
type Use struct {
	Group, Version string
	Main           bool // otherwise the template is only for some instance types
}

// UsersOf returns the groups' references to a launch template.
func UsersOf(r *page.Request, id string) ([]Use, error) {
	uses, err := page.Cached(r, "groups that use "+id, cache.Tables("autoscaling_group"),
		func() ([]Use, error) { return findUses(r, id) })
	return slices.Clone(uses), err
}

func findUses(r *page.Request, id string) (uses []Use, _ error) {
	groups, err := List(r)
	for _, g := range groups {
		specs := []*templateSpec{mainTemplate(g.LaunchTemplate, g.MixedInstancesPolicy)}
		for _, o := range query.Val(query.Val(g.MixedInstancesPolicy).LaunchTemplate).Overrides {
			specs = append(specs, o.LaunchTemplateSpecification)
		}
		for n, t := range specs {
			if t != nil && query.Val(t.LaunchTemplateId) == id {
				uses = append(uses, Use{*g.AutoScalingGroupName, query.Val(t.Version), n == 0})
			}
		}
	}
	return uses, err
}

const (
	templateField = "LaunchTemplateId"
	versionField  = "Version"
)

// templateFields offers the launch templates, and the versions of the chosen one. The form must be dynamic. An empty
// version stands for the latest. g is nil for a new group.
func templateFields(r *page.Request, g *group, id, version string) []ui.Field {
	read := func(r *page.Request) (options []ui.Option, _ error) {
		all, err := lookup.AllTemplates(r)
		for _, t := range all {
			options = append(options, ui.Option{Value: *t.LaunchTemplateId, Label: *t.LaunchTemplateName})
		}
		return options, err
	}
	template := lookup.Choice(r, ui.Field{Name: templateField, Label: "Launch template"},
		lookup.CachedChoices("launch templates", cache.Tables("launch_template"), read))
	switch {
	case g != nil && g.LaunchConfigurationName != nil && template.Type == ui.Select:
		template.Options = append([]ui.Option{{Label: "Keep the launch configuration " + *g.LaunchConfigurationName}},
			template.Options...)
	case id == "" && len(template.Options) > 0:
		id = template.Options[0].Value
	}
	if id != "" {
		lookup.Preset(&template, id)
	}
	chosen := lookup.Entered(r, template)
	if chosen == "" && template.Type == ui.Select {
		return []ui.Field{template}
	}
	versions := lookup.Choice(r, ui.Field{Name: versionField, Label: "Version", Required: true,
		Causes: []string{"template version"}, Help: "With a number, the group changes only when you roll out another " +
			"version, and you can roll that back."},
		func(r *page.Request) ([]ui.Option, error) {
			options, err := lookup.VersionOptions(r, chosen)
			return append(options, ui.Option{Value: "$Default", Label: "Always the default"},
				ui.Option{Value: "$Latest", Label: "Always the latest"}), err
		})
	if chosen == id && version != "" {
		lookup.Preset(&versions, version)
	}
	return []ui.Field{template, versions}
}

// postedTemplate returns the form's template and version, or the zero value if the group already has them.
func postedTemplate(r *page.Request, g *group) wire.DesiredConfiguration {
	id, version := r.Value(templateField), r.Value(versionField)
	if oldID, oldVersion := TemplateOf(g); id == "" || id == oldID && version == oldVersion {
		return wire.DesiredConfiguration{}
	}
	return withTemplate(g, id, version)
}

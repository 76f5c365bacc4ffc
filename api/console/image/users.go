package image

import (
	"cmp"
	"fmt"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/scaling"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/cloud"
)

import autoscaling "eucad/api/autoscaling/wire"

// maxLookups limits the calls for the launch settings of groups, because each version or configuration takes one.
const maxLookups = 50

// usersNotice warns of what launches from an image. It is nil if nothing does.
func usersNotice(r *page.Request, id string) ui.Component {
	watch := cache.Tables("launch_template", "launch_template_version", "autoscaling_group")
	users, err := page.Cached(r, "users of "+id, watch,
		func() ([]ui.Value, error) { return findUsers(r, id) })
	switch {
	case err != nil:
		n := ui.Failed(err)
		n.Title = "Launch templates, groups and web services may use this image"
		return n
	case users == nil:
		return nil
	}
	return ui.Notice{Tone: ui.Bad, Title: "These use the image, and could not launch or replace instances any more:",
		Items: users}
}

// A launchSource is what a group launches from: a version of a launch template, or a launch configuration.
type launchSource struct{ template, version, configuration string }

// findUsers returns the templates whose default or latest version has an image, and the groups that launch from it.
func findUsers(r *page.Request, image string) (users []ui.Value, _ error) {
	uses := map[launchSource]bool{}
	for _, alias := range []string{"$Default", "$Latest"} {
		versions, err := r.All(
			&wire.DescribeLaunchTemplateVersionsInput{Versions: []string{alias}, Filters: lookup.Filters("image-id", image)},
			func(out *wire.DescribeLaunchTemplateVersionsOutput) []wire.LaunchTemplateVersion {
				return out.LaunchTemplateVersions
			})
		if err != nil {
			return nil, err
		}
		for _, v := range versions {
			if !uses[launchSource{template: *v.LaunchTemplateId, version: "$Default"}] {
				link := ui.Link(*v.LaunchTemplateName, ui.Resource(*v.LaunchTemplateId).URL)
				link.Note = fmt.Sprint("Launch template, version ", *v.VersionNumber)
				users = append(users, link)
			}
			uses[launchSource{template: *v.LaunchTemplateId, version: alias}] = true
		}
	}
	groups, err := groupsUsing(r, image, uses)
	users = append(groups, users...)
	if more := len(users) - page.PageSize; more > 0 {
		users = append(users[:page.PageSize:page.PageSize], ui.Textf("and %d more", more))
	}
	return users, err
}

// groupsUsing returns the groups and web services that launch from an image. uses has the templates' aliases that do.
func groupsUsing(r *page.Request, image string, uses map[launchSource]bool) (users []ui.Value, _ error) {
	groups, err := scaling.List(r)
	if err != nil {
		return nil, err
	}
	lookups, skipped := 0, false
	for _, g := range groups {
		for _, s := range sourcesOf(&g) {
			switch _, known := uses[s]; {
			case known, strings.HasPrefix(s.version, "$"):
			case lookups == maxLookups:
				skipped = true
			default:
				lookups++
				id, err := s.image(r)
				if err != nil {
					return nil, err
				}
				uses[s] = id == image
			}
			if uses[s] {
				users = append(users, groupLink(&g))
				break
			}
		}
	}
	if skipped {
		users = append(users, ui.Text("Perhaps other Auto Scaling groups: there are too many to check them all."))
	}
	return users, nil
}

func sourcesOf(g *autoscaling.AutoScalingGroup) (sources []launchSource) {
	if g.LaunchConfigurationName != nil {
		return []launchSource{{configuration: *g.LaunchConfigurationName}}
	}
	mixed := query.Val(query.Val(g.MixedInstancesPolicy).LaunchTemplate)
	specs := []*autoscaling.LaunchTemplateSpecification{g.LaunchTemplate, mixed.LaunchTemplateSpecification}
	for _, o := range mixed.Overrides {
		specs = append(specs, o.LaunchTemplateSpecification)
	}
	for _, t := range specs {
		if t != nil {
			sources = append(sources, launchSource{template: query.Val(t.LaunchTemplateId),
				version: cmp.Or(query.Val(t.Version), "$Default")})
		}
	}
	return sources
}

// image returns the ID of the source's image, or "" if the source has been deleted.
func (s launchSource) image(r *page.Request) (string, error) {
	if s.configuration != "" {
		out, err := r.Call[autoscaling.DescribeLaunchConfigurationsOutput](
			&autoscaling.DescribeLaunchConfigurationsInput{LaunchConfigurationNames: []string{s.configuration}})
		if len(out.LaunchConfigurations) == 0 {
			return "", err
		}
		return query.Val(out.LaunchConfigurations[0].ImageId), nil
	}
	v, err := lookup.TemplateVersion(r, s.template, s.version)
	switch {
	case strings.Contains(cloud.FaultCode(err), "NotFound"):
		return "", nil
	case err != nil:
		return "", err
	}
	return query.Val(v.LaunchTemplateData.ImageId), nil
}

// groupLink links to a group, or to the web service that it is a part of.
func groupLink(g *autoscaling.AutoScalingGroup) ui.Value {
	tags := service.Convert(g.Tags, func(t *autoscaling.TagDescription) wire.Tag {
		return wire.Tag{Key: t.Key,
			Value: t.Value}
	})
	link := scaling.Link(*g.AutoScalingGroupName)
	link.Note = "Auto Scaling group"
	if stack := lookup.ServiceOf(tags); stack != "" {
		link = lookup.ServiceLink(stack)
		link.Note = "Web service"
	}
	return link
}

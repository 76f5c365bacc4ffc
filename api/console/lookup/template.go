package lookup

import (
	"cmp"
	"strconv"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
)

// Templates calls DescribeLaunchTemplates.
func Templates(r *page.Request, in wire.DescribeLaunchTemplatesInput) ([]wire.LaunchTemplate, error) {
	return r.All(&in, func(out *wire.DescribeLaunchTemplatesOutput) []wire.LaunchTemplate { return out.LaunchTemplates })
}

// TemplateVersion returns a version of a launch template: a number, $Latest or $Default.
func TemplateVersion(r *page.Request, id, version string) (*wire.LaunchTemplateVersion, error) {
	out, err := r.Call[wire.DescribeLaunchTemplateVersionsOutput](
		&wire.DescribeLaunchTemplateVersionsInput{LaunchTemplateId: &id, Versions: []string{version}})
	if err != nil || len(out.LaunchTemplateVersions) == 0 {
		return nil, cmp.Or(err, page.ErrNotFound)
	}
	return &out.LaunchTemplateVersions[0], nil
}

// VersionOptions offers the newest versions of a launch template, the latest first.
func VersionOptions(r *page.Request, id string) (options []ui.Option, _ error) {
	out, err := r.Call[wire.DescribeLaunchTemplateVersionsOutput](
		&wire.DescribeLaunchTemplateVersionsInput{LaunchTemplateId: &id, MaxResults: new(int64(200))})
	for _, v := range out.LaunchTemplateVersions {
		number := strconv.FormatInt(*v.VersionNumber, 10)
		o := ui.Option{Value: number, Label: number}
		if *v.DefaultVersion {
			o.Label += " (default)"
		}
		if v.VersionDescription != nil {
			o.Label += ": " + *v.VersionDescription
		}
		options = append(options, o)
	}
	return options, err
}

// VersionLink returns a link to one version on the page of a launch template.
func VersionLink(id, version string) ui.Value {
	return ui.Link(version, page.URL(ui.Resource(id).URL, "version", version))
}

package instance

import (
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/service"
)

const createTemplate = "ec2:CreateLaunchTemplate"

var templateField = ui.Field{Name: "LaunchTemplateName", Label: "Also save as the launch template",
	Help: "Enter a name to keep these settings for later launches and for Auto Scaling groups. The template omits the " +
		"number of instances, the subnet and the serial console password."}

// saveTemplate saves the settings of a launch, which have the same parameters in a template.
func (s spec) saveTemplate(r *page.Request) error {
	s.subnet, s.userData = "", s.templateData
	data, err := lookup.Recast[wire.RequestLaunchTemplateData](s.input())
	if err != nil {
		return err
	}
	out, err := r.Call[wire.CreateLaunchTemplateOutput](&wire.CreateLaunchTemplateInput{LaunchTemplateName: &s.template,
		ClientToken: service.Optional(r.ClientToken()), LaunchTemplateData: &data})
	if err != nil {
		return page.InField(templateField.Name, err)
	}
	id := out.LaunchTemplate.LaunchTemplateId
	r.OnFailure(ui.Named(*id, s.template), func() error {
		return r.Exec(&wire.DeleteLaunchTemplateInput{LaunchTemplateId: id})
	})
	return nil
}

package instance

import (
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
)

const createTemplate = "ec2:CreateLaunchTemplate"

var templateField = ui.Field{Name: "LaunchTemplateName", Label: "Also save as the launch template",
	Help: "Enter a name to keep these settings for later launches and for Auto Scaling groups. The template omits the " +
		"number of instances, the subnet and the serial console password."}

// saveTemplate saves the settings of a launch, which have the same parameters in a template.
func (c *created) saveTemplate(r *page.Request, s spec) error {
	s.subnet, s.userData = "", s.templateData
	params := page.Params("LaunchTemplateName", s.template, "ClientToken", r.ClientToken())
	for name, values := range s.request().params {
		if name != "MinCount" && name != "MaxCount" {
			params["LaunchTemplateData."+name] = values
		}
	}
	out, err := page.Call[wire.CreateLaunchTemplateOutput](r, createTemplate, params)
	if err != nil {
		return page.InField(templateField.Name, err)
	}
	*c = append(*c, deletion{"ec2:DeleteLaunchTemplate", "LaunchTemplateId", *out.LaunchTemplate.LaunchTemplateId})
	return nil
}

package instance

import (
	"encoding/base64"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

func userData(r *page.Request, id string) (string, error) {
	out, err := page.Call[wire.DescribeInstanceAttributeOutput](r, "ec2:DescribeInstanceAttribute",
		page.Params("InstanceId", id, "Attribute", "userData"))
	if err != nil {
		return "", err
	}
	data, err := base64.StdEncoding.DecodeString(query.Val(query.Val(out.UserData).Value))
	return string(data), err
}

func userDataSection(r *page.Request, id string) ui.Section {
	data, err := userData(r, id)
	var body ui.Component = lookup.UserData(data)
	switch {
	case err != nil:
		body = ui.Failed(err)
	case data == "":
		body = ui.Paragraph("This instance has no user data.")
	}
	return ui.Box("User data", body)
}

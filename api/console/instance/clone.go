package instance

import (
	"net/http"
	"strconv"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/store/cloud"
)

// A model has the launch form's defaults for "Launch more like this". It has no key pair, which may be a colleague's.
type model struct {
	values map[string]string // by field
	groups []string
	intro  string
}

// readModel reads the instance that the URL names, if any. A posted form already has its values.
func readModel(r *page.Request) (m model, err error) {
	id := r.Value("like")
	if id == "" {
		return m, nil
	}
	m.intro = "The form starts with the settings of " + id +
		". Its key pair, volumes, metadata options and other tags are not copied."
	if r.Method == http.MethodPost {
		return m, nil
	}
	i, err := lookup.Instance(r, id)
	if err != nil {
		return m, err
	}
	m.values = map[string]string{"Name": tag.Name(i.Tags), "ImageId": query.Val(i.ImageId),
		"InstanceType": *i.InstanceType, "SubnetId": query.Val(i.SubnetId), "IamInstanceProfile": profileName(i),
		"Spot":                       strconv.FormatBool(i.SpotInstanceRequestId != nil),
		lookup.HibernationField.Name: strconv.FormatBool(canHibernate(i))}
	if stateOf(i) == cloud.Running { // a stopped instance has released its address
		m.values["AssociatePublicIpAddress"] = strconv.FormatBool(i.PublicIpAddress != nil)
	} else {
		m.intro += " It is not running, so check the choice of a public IP address."
	}
	if data, err := userData(r, id); err == nil && lookup.IsText(data) {
		m.values["UserData"] = data
	} else {
		m.intro += " Its user data could not be copied."
	}
	for _, g := range i.SecurityGroups {
		m.groups = append(m.groups, *g.GroupId)
	}
	return m, nil
}

func (m model) prefill(f *ui.Field) {
	if value := m.values[f.Name]; value != "" {
		if f.Value = value; f.Type == ui.Select && !f.Offers(value) {
			f.Error = value + " is no longer available."
		}
	} else if f.Name == lookup.GroupsName && m.groups != nil {
		lookup.SetGroups(f, m.groups)
	}
}

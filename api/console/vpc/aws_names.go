package vpc

import (
	"cmp"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

func (n *network) tagValue(key string) string {
	for _, t := range n.Tags {
		if query.Val(t.Key) == key {
			return query.Val(t.Value)
		}
	}
	return ""
}

func (n *network) awsNames() string {
	return cmp.Or(n.tagValue(cloud.AWSNamesTag), n.tagValue(cloud.AWSNamesDefaultTag), cloud.AWSNamesOff)
}

func awsNamesForm(r *page.Request) (*ui.Page, error) {
	n, err := load(r, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	return &ui.Page{Title: "Change AWS host names", Parent: n.link(),
		Intro: "Software in instances can reach this cloud at AWS's own host names. The names change at once, but a " +
			"running instance trusts their certificates only after a stop and a start.",
		Form: &ui.Form{Submit: "Save", Permission: "ec2:CreateTags", Fields: []ui.Field{
			{Name: "scope", Label: "Names that lead to this cloud", Type: ui.Select, Value: n.awsNames(),
				Options: []ui.Option{
					{Value: cloud.AWSNamesOff, Label: "None"},
					{Value: cloud.AWSNamesRegional, Label: "Those of this region"},
					{Value: cloud.AWSNamesGlobal, Label: "Also global ones, such as s3.amazonaws.com"},
				}},
			{Name: "exceptions", Label: "Exceptions", Value: n.tagValue(cloud.AWSNamesExceptTag),
				Placeholder: "packages.s3.amazonaws.com", Causes: []string{cloud.AWSNamesExceptTag},
				Help: "Host names that still lead to AWS, with their subdomains. Separate them with spaces."},
		}}}, nil
}

func setAWSNames(r *page.Request) (page.Outcome, error) {
	id := r.PathValue("id")
	return page.Done(ui.Resource(id).URL, "Saved the setting."), r.Exec(&wire.CreateTagsInput{Resources: []string{id},
		Tags: []wire.Tag{{Key: new(cloud.AWSNamesTag), Value: r.Optional("scope")},
			{Key: new(cloud.AWSNamesExceptTag), Value: r.Optional("exceptions")}}})
}

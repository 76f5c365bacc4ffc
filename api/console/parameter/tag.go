package parameter

import (
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

// A tag is one of Systems Manager, whose actions differ from those that package tag calls.
type tag struct{ Key, Value string }

type tagsInput struct {
	ResourceType string
	ResourceID   string   `json:"ResourceId"`
	Tags         []tag    `json:",omitempty"`
	TagKeys      []string `json:",omitempty"`
}

const resourceType = "Parameter"

func tags(r *page.Request, name string) ui.Section {
	var out struct{ TagList []tag }
	err := r.JSON("ssm:ListTagsForResource", tagsInput{ResourceType: resourceType, ResourceID: name}, &out)
	if err != nil {
		return ui.Box("Tags", ui.Failed(err))
	}
	t := ui.Table{Label: "Tags", Columns: []string{"Key", "Value", ""}, Empty: ui.Empty{Text: "No tags."}}
	for _, tag := range out.TagList {
		url := page.URL("/parameters/untag", "name", name, "key", tag.Key)
		t.Add("", ui.Text(tag.Key), ui.Text(tag.Value),
			ui.Buttons(r.Action("Delete tag", url, "ssm:RemoveTagsFromResource").As(ui.Danger)))
	}
	return ui.Section{Title: "Tags", Body: []ui.Component{t},
		Actions: []ui.Action{r.Action("Add tag", page.URL("/parameters/tag", "name", name), "ssm:AddTagsToResource")}}
}

func tagForm(r *page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Add tag", Parent: link(r.Value("name")), Intro: "It replaces a tag that has the same key.",
		Form: &ui.Form{Submit: "Save", Permission: "ssm:AddTagsToResource", Fields: []ui.Field{
			{Name: "Key", Label: "Key", Required: true}, {Name: "Value", Label: "Value"}}}}, nil
}

func addTag(r *page.Request) (page.Outcome, error) {
	name, key := r.Value("name"), r.Value("Key")
	err := r.JSON("ssm:AddTagsToResource",
		tagsInput{ResourceType: resourceType, ResourceID: name, Tags: []tag{{key, r.Value("Value")}}}, nil)
	return page.Done(link(name).URL, "Saved the tag %s.", key), err
}

func untagForm(r *page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Delete the tag " + r.FormValue("key") + "?", Parent: link(r.Value("name")),
		Intro: "Policies and programs that select parameters by this tag will not find this one.",
		Form:  &ui.Form{Submit: "Delete", Danger: true, Permission: "ssm:RemoveTagsFromResource"}}, nil
}

func removeTag(r *page.Request) (page.Outcome, error) {
	name, key := r.Value("name"), r.FormValue("key")
	err := r.JSON("ssm:RemoveTagsFromResource",
		tagsInput{ResourceType: resourceType, ResourceID: name, TagKeys: []string{key}}, nil)
	return page.Done(link(name).URL, "Deleted the tag %s.", key), err
}

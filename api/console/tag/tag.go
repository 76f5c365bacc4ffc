// Package tag shows and edits the tags of any EC2 resource.
package tag

import (
	"cmp"
	"net/url"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// Register adds the pages.
func Register(o page.Router) {
	o.Form("/tags/{id}/edit", editForm, edit)
	o.Form("/tags/{id}/delete", deleteForm, remove)
}

// Name returns the value of the tag Name, or "".
func Name(tags []wire.Tag) string {
	for _, t := range tags {
		if query.Val(t.Key) == "Name" {
			return query.Val(t.Value)
		}
	}
	return ""
}

// Label returns how a choice or a sentence names a resource.
func Label(id string, tags []wire.Tag) string {
	if name := Name(tags); name != "" {
		return name + " (" + id + ")"
	}
	return id
}

// WithName adds a name, unless it is "", to the parameters of an action that creates a resource, and returns them.
func WithName(params url.Values, resourceType, name string) url.Values {
	if name != "" {
		params.Set("TagSpecification.1.ResourceType", resourceType)
		params.Set("TagSpecification.1.Tag.1.Key", "Name")
		params.Set("TagSpecification.1.Tag.1.Value", name)
	}
	return params
}

// Section lists a resource's tags.
func Section(r *page.Request, id string, tags []wire.Tag) ui.Section {
	base := "/tags/" + url.PathEscape(id)
	t := ui.Table{Label: "Tags", Columns: []string{"Key", "Value", ""},
		Empty: ui.Empty{Text: "No tags. Add the tag Name to give this resource a name."}}
	for _, tag := range tags {
		key := query.Val(tag.Key)
		t.Add("", ui.Text(key), ui.Text(query.Val(tag.Value)), ui.Buttons(
			r.Action("Edit tag", page.URL(base+"/edit", "key", key), "ec2:CreateTags"),
			r.Action("Delete tag", page.URL(base+"/delete", "key", key), "ec2:DeleteTags").As(ui.Danger)))
	}
	return ui.Section{Title: "Tags", Body: []ui.Component{t},
		Actions: []ui.Action{r.Action("Add tag", base+"/edit", "ec2:CreateTags")}}
}

func parent(r *page.Request) ui.Value {
	id := r.PathValue("id")
	return ui.Link(id, cmp.Or(ui.Resource(id).URL, "/"))
}

func editForm(r *page.Request) (*ui.Page, error) {
	title := "Add tag"
	key := ui.Field{Name: "Key", Label: "Key", Required: true, Options: ui.Options("Name")}
	value := ui.Field{Name: "Value", Label: "Value"}
	if name := r.URL.Query().Get("key"); name != "" {
		out, err := page.Call[wire.DescribeTagsOutput](r, "ec2:DescribeTags",
			page.Params("Filter.1.Name", "resource-id", "Filter.1.Value.1", r.PathValue("id")))
		if err != nil {
			return nil, err
		}
		for _, t := range out.Tags {
			if query.Val(t.Key) == name {
				value.Value = query.Val(t.Value)
			}
		}
		title, key.Type, key.Value = "Edit tag "+name, ui.Hidden, name
	}
	return &ui.Page{Title: title, Parent: parent(r),
		Form: &ui.Form{Fields: []ui.Field{key, value}, Submit: "Save", Permission: "ec2:CreateTags"}}, nil
}

func edit(r *page.Request) (page.Outcome, error) {
	key := r.FormValue("Key")
	err := r.Do("ec2:CreateTags", "ResourceId.1", r.PathValue("id"), "Tag.1.Key", key, "Tag.1.Value", r.Value("Value"))
	return page.Done(parent(r).URL, "Saved the tag %s.", key), err
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Delete the tag " + r.FormValue("key") + "?", Parent: parent(r),
		Intro: "Policies and programs that select resources by this tag will not find this one.",
		Form:  &ui.Form{Submit: "Delete", Danger: true, Permission: "ec2:DeleteTags"}}, nil
}

func remove(r *page.Request) (page.Outcome, error) {
	key := r.FormValue("key")
	if key == "" { // DeleteTags would delete all tags
		return page.Outcome{}, page.Invalid("key", "The URL does not say which tag to delete.")
	}
	err := r.Do("ec2:DeleteTags", "ResourceId.1", r.PathValue("id"), "Tag.1.Key", key)
	return page.Done(parent(r).URL, "Deleted the tag %s.", key), err
}

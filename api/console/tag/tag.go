// Package tag shows and edits the tags of any EC2 resource.
package tag

import (
	"cmp"
	"net/url"

	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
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

// Named returns the tags that give a new resource a name, or none for "".
func Named(resourceType, name string) []wire.TagSpecification {
	if name == "" {
		return nil
	}
	return []wire.TagSpecification{{ResourceType: &resourceType, Tags: []wire.Tag{{Key: new("Name"), Value: &name}}}}
}

// Section lists a resource's tags.
func Section(r *page.Request, id string, tags []wire.Tag) ui.Section {
	base := "/tags/" + url.PathEscape(id)
	t := ui.Table{Label: "Tags", Columns: []string{"Key", "Value", ""},
		Empty: ui.Empty{Text: "No tags. Add the tag Name to give this resource a name."}}
	for _, tag := range tags {
		key := query.Val(tag.Key)
		if owner.IsSystemTag(key) {
			t.Add("", ui.Text(key), owner.TagValue(key, query.Val(tag.Value)), ui.Value{})
			continue
		}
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

// stored returns the value of a tag of the resource in the URL.
func stored(r *page.Request, key string) (value string, exists bool, err error) {
	out, err := r.Call[wire.DescribeTagsOutput](
		&wire.DescribeTagsInput{Filters: []wire.Filter{{Name: new("resource-id"), Values: []string{r.PathValue("id")}}}})
	for _, t := range out.Tags {
		if query.Val(t.Key) == key {
			return query.Val(t.Value), true, nil
		}
	}
	return "", false, err
}

// editForm edits the tag that the URL names, or adds one.
func editForm(r *page.Request) (*ui.Page, error) {
	p := &ui.Page{Title: "Add tag", Parent: parent(r), Form: &ui.Form{Submit: "Save", Permission: "ec2:CreateTags"}}
	field, key := ui.Field{Name: "Value", Label: "Value"}, r.URL.Query().Get("key")
	value, _, err := stored(r, key)
	if key != "" {
		p.Title, p.Form.Fields = "Edit tag "+key, []ui.Field{textfield.With(field, value)}
		return p, err
	}
	if ui.Denied(err) {
		p.Intro = "It replaces a tag that has the same key."
	}
	p.Form.Fields = []ui.Field{{Name: "Key", Label: "Key", Required: true, Options: ui.Options("Name")}, field}
	return p, nil
}

func edit(r *page.Request) (page.Outcome, error) {
	adding := r.URL.Query().Get("key") == ""
	key := cmp.Or(r.URL.Query().Get("key"), r.FormValue("Key"))
	value, exists, err := stored(r, key)
	switch {
	case err != nil && !ui.Denied(err):
		return page.Outcome{}, err
	case adding && exists:
		return page.Outcome{}, page.Invalid("Key", "The resource already has this tag. Use Edit tag to change its value.")
	}
	err = r.Exec(&wire.CreateTagsInput{Resources: []string{r.PathValue("id")},
		Tags: []wire.Tag{{Key: &key, Value: new(textfield.Value(r, "Value", value))}}})
	return page.Done(parent(r).URL, "Saved the tag %s.", key), err
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	return ui.Confirmation{Verb: "Delete", What: "the tag " + r.FormValue("key"), Parent: parent(r),
		Permission: "ec2:DeleteTags",
		Effect:     "Policies and programs that select resources by this tag will not find this one."}.Page(), nil
}

func remove(r *page.Request) (page.Outcome, error) {
	key := r.FormValue("key")
	if key == "" { // DeleteTags would delete all tags
		return page.Outcome{}, page.Invalid("key", "The URL does not say which tag to delete.")
	}
	err := r.Exec(&wire.DeleteTagsInput{Resources: []string{r.PathValue("id")}, Tags: []wire.Tag{{Key: &key}}})
	return page.Done(parent(r).URL, "Deleted the tag %s.", key), err
}

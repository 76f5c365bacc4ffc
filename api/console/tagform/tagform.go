// Package tagform shows and edits the tags of resources outside EC2, where each service has its own actions.
package tagform

import (
	"cmp"

	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
)

// A Tag is a key with a value.
type Tag struct{ Key, Value string }

// An Editor edits the tags of one type of resource. Its URLs name the resource in the parameter name.
type Editor struct {
	Path string                     // of the list; the forms are below it
	Link func(name string) ui.Value // to the resource's page

	AddAction, RemoveAction string
	AddInput                func(name string, t Tag) any
	RemoveInput             func(name, key string) any

	// Call sends an input. If it is nil, the input is a pointer to a wire type.
	Call func(r *page.Request, action string, in any) error

	// Permission returns what a button for an action requires. If it is nil, that is the action itself.
	Permission func(r *page.Request, name, action string) string
}

// Register adds the forms.
func (e *Editor) Register(o page.Router) {
	o.Form(e.Path+"/tag", e.addForm, e.add)
	o.Form(e.Path+"/untag", e.removeForm, e.remove)
}

func (e *Editor) permission(r *page.Request, name, action string) string {
	if e.Permission == nil {
		return action
	}
	return e.Permission(r, name, action)
}

func (e *Editor) call(r *page.Request, action string, in any) error {
	if e.Call == nil {
		return r.Exec(in)
	}
	return e.Call(r, action, in)
}

// Section shows the tags of a resource, or err if they could not be read.
func (e *Editor) Section(r *page.Request, name string, tags []Tag, err error) ui.Section {
	if err != nil {
		return ui.Box("Tags", ui.Failed(err))
	}
	add, remove := e.permission(r, name, e.AddAction), e.permission(r, name, e.RemoveAction)
	t := ui.Table{Label: "Tags", Columns: []string{"Key", "Value", ""}, Empty: ui.Empty{Text: "No tags."}}
	for _, tag := range tags {
		if owner.IsSystemTag(tag.Key) {
			t.Add("", ui.Text(tag.Key), owner.TagValue(tag.Key, tag.Value), ui.Value{})
			continue
		}
		t.Add("", ui.Text(tag.Key), ui.Text(tag.Value), ui.Buttons(
			r.Action("Edit tag", page.URL(e.Path+"/tag", "name", name, "key", tag.Key, "value", tag.Value), add),
			r.Action("Delete tag", page.URL(e.Path+"/untag", "name", name, "key", tag.Key), remove).As(ui.Danger)))
	}
	return ui.Section{Title: "Tags", Body: []ui.Component{t},
		Actions: []ui.Action{r.Action("Add tag", page.URL(e.Path+"/tag", "name", name), add)}}
}

// addForm adds a tag, or edits the one whose key and value are in the URL.
func (e *Editor) addForm(r *page.Request) (*ui.Page, error) {
	name, q := r.Value("name"), r.URL.Query()
	value := textfield.With(ui.Field{Name: "Value", Label: "Value"}, q.Get("value"))
	p := &ui.Page{Title: "Edit tag " + q.Get("key"), Parent: e.Link(name),
		Form: &ui.Form{Submit: "Save", Permission: e.permission(r, name, e.AddAction), Fields: []ui.Field{value}}}
	if q.Get("key") == "" {
		p.Title, p.Intro = "Add tag", "It replaces a tag that has the same key."
		p.Form.Fields = []ui.Field{{Name: "Key", Label: "Key", Required: true}, value}
	}
	return p, nil
}

func (e *Editor) add(r *page.Request) (page.Outcome, error) {
	name, q := r.Value("name"), r.URL.Query()
	tag := Tag{cmp.Or(q.Get("key"), r.Value("Key")), textfield.Value(r, "Value", q.Get("value"))}
	return page.Done(e.Link(name).URL, "Saved the tag %s.", tag.Key), e.call(r, e.AddAction, e.AddInput(name, tag))
}

func (e *Editor) removeForm(r *page.Request) (*ui.Page, error) {
	name := r.Value("name")
	return &ui.Page{Title: "Delete the tag " + r.FormValue("key") + "?", Parent: e.Link(name),
		Intro: "Policies and programs that select resources by this tag will not find this one.",
		Form:  &ui.Form{Submit: "Delete", Danger: true, Permission: e.permission(r, name, e.RemoveAction)}}, nil
}

func (e *Editor) remove(r *page.Request) (page.Outcome, error) {
	name, key := r.Value("name"), r.FormValue("key")
	return page.Done(e.Link(name).URL, "Deleted the tag %s.", key), e.call(r, e.RemoveAction, e.RemoveInput(name, key))
}

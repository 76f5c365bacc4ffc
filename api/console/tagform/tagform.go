// Package tagform shows and edits the tags of resources outside EC2, where each service has its own actions.
package tagform

import (
	"cmp"
	"reflect"

	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/query"
)

// A Tag is a key with a value.
type Tag struct{ Key, Value string }

// From converts the tags of a wire type.
func From[T any](tags []T) (all []Tag) {
	for _, t := range tags {
		v := reflect.ValueOf(t) // each API declares its own type, with struct tags of its own
		key, value := v.FieldByName("Key").Interface().(*string), v.FieldByName("Value").Interface().(*string)
		all = append(all, Tag{query.Val(key), query.Val(value)})
	}
	return all
}

// An Editor edits the tags of one type of resource. Its URLs name the resource in the parameter name.
type Editor struct {
	Path string                     // of the list; the forms are below it
	Link func(name string) ui.Value // to the resource's page

	AddAction, RemoveAction string
	AddInput                func(name string, t Tag) any // returns a pointer to a wire type
	RemoveInput             func(name, key string) any   // likewise

	// Read returns the current tags, so that the forms notice what another user has changed.
	Read func(r *page.Request, name string) ([]Tag, error)

	// Call sends an input. If it is nil, page.Request.Exec does.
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
			r.Action("Edit tag", page.URL(e.Path+"/tag", "name", name, "key", tag.Key), add),
			r.Action("Delete tag", page.URL(e.Path+"/untag", "name", name, "key", tag.Key), remove).As(ui.Danger)))
	}
	return ui.Section{Title: "Tags", Body: []ui.Component{t},
		Actions: []ui.Action{r.Action("Add tag", page.URL(e.Path+"/tag", "name", name), add)}}
}

// addForm adds a tag, or edits the one whose key is in the URL.
func (e *Editor) addForm(r *page.Request) (*ui.Page, error) {
	name, key := r.Value("name"), r.URL.Query().Get("key")
	value := ui.Field{Name: "Value", Label: "Value"}
	p := &ui.Page{Title: "Add tag", Parent: e.Link(name), Form: &ui.Form{Submit: "Save",
		Permission: e.permission(r, name, e.AddAction),
		Fields:     []ui.Field{{Name: "Key", Label: "Key", Required: true}, value}}}
	if key == "" {
		return p, nil
	}
	stored, err := e.stored(r, name, key)
	p.Title, p.Form.Fields = "Edit tag "+key, []ui.Field{textfield.With(value, stored)}
	return p, err
}

// stored returns the value of a tag, or page.ErrNotFound.
func (e *Editor) stored(r *page.Request, name, key string) (string, error) {
	tags, err := e.Read(r, name)
	for _, t := range tags {
		if t.Key == key {
			return t.Value, nil
		}
	}
	return "", cmp.Or(err, page.ErrNotFound)
}

func (e *Editor) add(r *page.Request) (page.Outcome, error) {
	name, edited := r.Value("name"), r.URL.Query().Get("key")
	key := cmp.Or(edited, r.Value("Key"))
	stored, err := e.stored(r, name, key) // adding a tag needs no permission to read the others
	switch {
	case edited != "" && err != nil:
		return page.Outcome{}, err
	case edited == "" && err == nil:
		return page.Outcome{}, page.Invalid("Key", "A tag with this key already exists. Edit that one instead.")
	}
	tag := Tag{key, textfield.Value(r, "Value", stored)}
	return page.Done(e.Link(name).URL, "Saved the tag %s.", key), e.call(r, e.AddAction, e.AddInput(name, tag))
}

func (e *Editor) removeForm(r *page.Request) (*ui.Page, error) {
	name := r.Value("name")
	return ui.Confirmation{Verb: "Delete", What: "the tag " + r.FormValue("key"), Parent: e.Link(name),
		Effect:     "Policies and programs that select resources by this tag will not find this one.",
		Permission: e.permission(r, name, e.RemoveAction)}.Page(), nil
}

func (e *Editor) remove(r *page.Request) (page.Outcome, error) {
	name, key := r.Value("name"), r.FormValue("key")
	return page.Done(e.Link(name).URL, "Deleted the tag %s.", key), e.call(r, e.RemoveAction, e.RemoveInput(name, key))
}

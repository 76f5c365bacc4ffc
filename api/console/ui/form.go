package ui

import (
	"slices"
	"strings"
)

// A Form posts to the URL of its page; see page.Mux.Form.
type Form struct {
	Fields []Field
	After  []Component // between the fields and the buttons

	Warning Component // stays in view with the buttons

	Submit     string // the button's label, a verb
	Danger     bool
	Permission string // the IAM action without which the button is disabled

	// Dynamic forms are rendered again whenever a field changes, so that other parts can depend on it.
	Dynamic bool

	Edit     bool   // see Edits
	Revision string // of the resource that it Edits, if the API has conditional writes; see page.Request.Revision

	// Set by package page:
	Error    *Notice
	Kept     *Notice // what a failed submission has changed all the same
	Disabled string
	Token    string
	WithFile bool   // it is posted with the content of its File field
	Shown    string // digests of the values that the fields had when the form was first shown
}

// Edits reports whether the fields show a resource's current values, as those of every form with a Save button do.
// Such a form saves only the fields that the user has changed, and refuses to overwrite another user's change.
func (f *Form) Edits() bool { return f.Edit || f.Submit == "Save" }

// A Filter is a form that changes nothing: it loads Path with its fields in the query, which can be bookmarked.
type Filter struct {
	Path   string
	Fields []Field
	Submit string // the button's label
}

func (Filter) templateName() string { return "filter" }

// A Field is one input of a Form.
type Field struct {
	Name  string // preferably that of the API's parameter, because errors that name it are shown here
	Label string
	Type  FieldType // "" is a line of text
	Help  string

	Value  string   // the default; "true" checks a Checkbox
	Values []string // the default of Checkboxes

	// Version changes whenever the stored value does. A form that Edits needs it for a value that it does not show.
	Version string

	Options      []Option // of Select, Radios and Checkboxes; suggestions for a line of text
	More         bool     // a Select or Checkboxes has too many choices to list, so it also takes typed ones
	Typed        string   // in that line of text; set by package page
	Required     bool
	Placeholder  string
	Autocomplete string // an HTML autocomplete token; "off" by default
	Heading      string // starts a group of fields

	// Causes are parts of the error codes or messages that this field causes, beyond its name and its value.
	Causes []string
	Error  string
}

// A FieldType is the kind of an input.
type FieldType string

// The types of fields.
const (
	Integer    FieldType = "number"
	Password   FieldType = "password" // never sent back to the browser
	DateTime   FieldType = "datetime-local"
	File       FieldType = "file" // see page.Router.WithFile; otherwise a script must send it
	Hidden     FieldType = "hidden"
	TextArea   FieldType = "textarea"
	Select     FieldType = "select"
	Radios     FieldType = "radio"
	Checkbox   FieldType = "checkbox"
	Checkboxes FieldType = "checkboxes"
)

// An Option is one choice of a Field.
type Option struct{ Value, Label string }

// Options returns choices that are labelled by their values.
func Options(values ...string) []Option {
	options := make([]Option, len(values))
	for i, v := range values {
		options[i] = Option{v, v}
	}
	return options
}

// One of these and a field's name make the name of its input for Typed.
const (
	TypedPrefix = "typed:" // replaces what a Select has
	AddedPrefix = "added:" // adds to Checkboxes
)

// Offers reports whether value can be chosen.
func (f Field) Offers(value string) bool { return f.More && value != "" || f.lists(value) }

func (f Field) lists(value string) bool {
	return slices.ContainsFunc(f.Options, func(o Option) bool { return o.Value == value })
}

// Unlisted returns the chosen values that no option has, as a user would type them.
func (f Field) Unlisted() string {
	values := slices.Clone(f.Values)
	if f.Type == Select {
		values = []string{f.Value}
	}
	return strings.Join(slices.DeleteFunc(values, f.lists), " ")
}

// Has reports whether value is chosen.
func (f Field) Has(value string) bool {
	return slices.Contains(f.Values, value) || f.Values == nil && f.Value == value
}

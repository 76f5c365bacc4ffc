package page

import (
	"crypto/sha256"
	"encoding/base64"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"eucad/api/console/ui"
	"eucad/api/service"
	"eucad/store/cloud"
)

// AWS's APIs have few conditional writes, so a form that edits a resource merges three states of each field: the one
// that it has shown, the one that the user has posted, and the current one.

// shownInput is the name of the hidden input with ui.Form.Shown.
const shownInput = "shown-values"

// submit runs a form's Submitter, after merging the changes of others into the posted fields.
func (r *Request) submit(build Builder, submit Submitter) (Outcome, error) {
	if r.Session == nil || !r.PostForm.Has(shownInput) {
		return r.run(submit)
	}
	defer r.lockEdits()()
	before, err := r.currentForm(build)
	if err != nil {
		return Outcome{}, err
	}
	if err := r.merge(before); err != nil {
		return Outcome{}, err
	}
	r.revision = before.Revision
	outcome, err := r.run(submit)
	if err == nil {
		return outcome, nil
	}
	after, readErr := r.currentForm(build)
	if readErr != nil {
		return Outcome{}, err
	}
	return Outcome{}, withKept(err, "These changes were saved before the error:", r.noteSaved(before, after))
}

// Revision returns the ui.Form.Revision of the values that the posted ones have been merged with, or nil. As the
// condition of a write, it also keeps API clients from writing between the merge and the save.
func (r *Request) Revision() *string { return service.Optional(r.revision) }

// lockEdits lets one form of an account at a time read the current values and save its own.
func (r *Request) lockEdits() (unlock func()) {
	account := ""
	if !r.Session.Viewer.Operator { // operators edit the same things from different accounts
		account = r.Session.Viewer.Account
	}
	entry, _ := r.mux.editors.LoadOrStore(account, new(sync.Mutex))
	mu := entry.(*sync.Mutex)
	mu.Lock()
	return mu.Unlock
}

// currentForm returns the form as a new visitor would get it.
func (r *Request) currentForm(build Builder) (*ui.Form, error) {
	visit := *r
	visit.Request = r.WithContext(r.Context())
	visit.Method, visit.Form, visit.PostForm = http.MethodGet, r.URL.Query(), url.Values{}
	p, err := build(&visit)
	switch {
	case err != nil:
		return nil, err
	case p.Form == nil:
		return nil, cloud.Faultf("IncorrectState", "The resource has changed, and cannot be edited now. Nothing was saved.")
	}
	return p.Form, nil
}

// merge gives each field that the user has left alone its current value. It fails if somebody else has changed a field
// that the user has changed too. The form then counts as shown again, so a second try overwrites that change.
func (r *Request) merge(current *ui.Form) error {
	shown, _ := url.ParseQuery(r.PostForm.Get(shownInput)) // what is malformed counts as not shown
	var conflicts []ui.Value
	for _, f := range editable(current) {
		was, _, _ := strings.Cut(shown.Get(f.Name), ".")
		posted := digest(normalized(r.PostForm[f.Name]))
		switch {
		case shown.Get(f.Name) == digestOf(f):
		case posted == was, !shown.Has(f.Name) && !r.PostForm.Has(f.Name):
			r.PostForm[f.Name], r.Form[f.Name] = defaults(f), defaults(f)
		case posted != digest(normalized(defaults(f))):
			conflicts = append(conflicts, conflict(f))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(shown)) {
		gone := !slices.ContainsFunc(current.Fields, func(f ui.Field) bool { return f.Name == name })
		if gone && r.PostForm.Has(name) && r.Edited(name) {
			conflicts = append(conflicts, ui.Text(name+" no longer applies. You had entered: "+r.Text(name)))
		}
	}
	r.PostForm.Set(shownInput, digestsOf(current))
	if conflicts == nil {
		return nil
	}
	return AboveForm(ui.Notice{Tone: ui.Bad, Items: conflicts,
		Title: "Nothing was saved, because somebody else has changed the same field",
		Text:  "The form still has your input. Submit it again to overwrite these values:"})
}

func conflict(f ui.Field) ui.Value {
	value := strings.Join(defaults(f), ", ")
	switch {
	case f.Version != "":
		return ui.Text(f.Label + " has a new value.")
	case f.Type == ui.Checkbox && value == "":
		return ui.Text(f.Label + " is now off.")
	case f.Type == ui.Checkbox:
		return ui.Text(f.Label + " is now on.")
	case value == "":
		return ui.Text(f.Label + " is now empty.")
	}
	return ui.Text(f.Label + " is now: " + value)
}

// noteSaved returns the labels of the edited fields that a failed submission has changed, and counts their new values
// as shown.
func (r *Request) noteSaved(before, after *ui.Form) (labels []ui.Value) {
	shown, _ := url.ParseQuery(digestsOf(before))
	for _, f := range editable(after) {
		if shown.Has(f.Name) && r.Edited(f.Name) && shown.Get(f.Name) != digestOf(f) {
			labels = append(labels, ui.Text(f.Label))
			shown.Set(f.Name, digestOf(f))
		}
	}
	r.PostForm.Set(shownInput, shown.Encode())
	return labels
}

// Edited reports whether the user has changed a field of a form that edits a resource. A Submitter needs this
// where saving an unchanged value could fail, or would have an effect.
func (r *Request) Edited(name string) bool {
	shown, _ := url.ParseQuery(r.PostForm.Get(shownInput))
	was, _, _ := strings.Cut(shown.Get(name), ".")
	return digest(normalized(r.PostForm[name])) != was
}

func editable(f *ui.Form) []ui.Field {
	return slices.DeleteFunc(slices.Clone(f.Fields), func(f ui.Field) bool { return f.Type == ui.Hidden })
}

// defaults returns what a browser posts for a field that the user leaves alone, apart from its changes to text.
func defaults(f ui.Field) []string {
	switch {
	case f.Type == ui.Checkboxes && f.Values != nil:
		return f.Values
	case f.Type == ui.Checkbox && f.Value != "true", f.Type == ui.Checkboxes && f.Value == "":
		return nil
	case f.Type == ui.Select && !f.Offers(f.Value) && len(f.Options) > 0:
		return []string{f.Options[0].Value}
	}
	return []string{f.Value}
}

// normalized returns a field's values as one text, without the differences that browsers introduce.
func normalized(values []string) string {
	text := strings.Join(slices.Compact(slices.Sorted(slices.Values(values))), "\n")
	return AsParsed(text)
}

// AsParsed returns text with the changes that an HTML parser makes to it.
var AsParsed = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\x00", "\uFFFD").Replace

func digestsOf(f *ui.Form) string {
	digests := url.Values{}
	for _, field := range editable(f) {
		digests.Set(field.Name, digestOf(field))
	}
	return digests.Encode()
}

// digestOf returns the digests of a field's value and of its Version, with a dot between them.
func digestOf(f ui.Field) string {
	sum := digest(normalized(defaults(f)))
	if f.Version != "" {
		sum += "." + digest(f.Version)
	}
	return sum
}

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return base64.RawURLEncoding.EncodeToString(sum[:9])
}

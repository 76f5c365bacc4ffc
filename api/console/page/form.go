package page

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"eucad/api/console/ui"
	"eucad/store/cloud"
)

// maxForm is the size limit of a posted form in bytes.
const maxForm = 1 << 20

// An Outcome is what follows an action: another URL with a message, or a page.
type Outcome struct {
	URL     string
	Message *ui.Notice
	Page    *ui.Page // for a secret that is shown once, or the result of a check
	Cookie  *http.Cookie
}

// Done returns the Outcome of a successful action.
// Like ui.Details.Add, it is not inlined.
//
//go:noinline
func Done(url, format string, args ...any) Outcome {
	return Outcome{URL: url, Message: &ui.Notice{Tone: ui.Good, Text: fmt.Sprintf(format, args...)}}
}

// Partly returns the Outcome of an action whose first step succeeded, as text says, and whose next one failed.
func Partly(url, text string, err error) Outcome {
	return Outcome{URL: url, Message: &ui.Notice{Tone: ui.Warning, Title: text, Text: ui.Failed(err).Text}}
}

// A Submitter performs the action of a form.
type Submitter func(*Request) (Outcome, error)

// Form registers a page that has a Form. If submit fails, the page is built again and shows
// what the user entered, with the error beside the field that caused it. A form that edits a resource keeps the
// changes that others have made since it was shown; see ui.Form.Edits.
func (o Router) Form(path string, build Builder, submit Submitter) {
	show := func(r *Request, failure error) error {
		p, err := build(r)
		if err != nil {
			return errors.Join(failure, err)
		}
		if p.Form == nil && failure != nil {
			return failure
		}
		r.fill(p.Form)
		if p.Form != nil {
			p.Form.WithFile = o.maxFile > 0
		}
		if failure == nil {
			return r.Render(http.StatusOK, p)
		}
		blame(p.Form, failure)
		p.Form.Kept = keptBy(failure)
		return r.Render(http.StatusUnprocessableEntity, p)
	}
	o.Handle("GET "+path, func(_ http.ResponseWriter, r *Request) error { return show(r, nil) })
	o.Handle("POST "+path, func(_ http.ResponseWriter, r *Request) error {
		done, err := r.parsePosted(o.maxFile)
		defer done()
		if err != nil {
			return err
		}
		if r.partial() { // a field of a Dynamic form has changed
			return show(r, nil)
		}
		outcome, err := r.submit(build, submit)
		if err != nil {
			return show(r, err)
		}
		return r.Follow(outcome)
	})
}

// Action registers the target of a button that acts at once. An error is shown on the button's page.
func (o Router) Action(path string, submit Submitter) {
	o.Handle("POST "+path, func(_ http.ResponseWriter, r *Request) error {
		if err := r.parseForm(); err != nil {
			return err
		}
		outcome, err := r.run(submit)
		if err != nil {
			outcome = Outcome{URL: r.Back(), Message: new(ui.Failed(err))}
		}
		return r.Follow(outcome)
	})
}

func (r *Request) parseForm() error {
	r.Body = http.MaxBytesReader(r.w, r.Body, maxForm)
	r.Form, r.PostForm = nil, nil
	if r.ParseForm() != nil || strings.HasPrefix(r.Header.Get("Content-Type"), "multipart/") {
		return cloud.Faultf("InvalidRequest", "The form is malformed, or larger than %d bytes.", maxForm)
	}
	r.mergeTyped()
	return nil
}

// mergeTyped treats what was typed below an incomplete list as if it had been chosen from it.
func (r *Request) mergeTyped() {
	for _, input := range slices.Collect(maps.Keys(r.PostForm)) {
		text := strings.TrimSpace(r.PostForm.Get(input))
		if name, ok := strings.CutPrefix(input, ui.TypedPrefix); ok && text != "" {
			r.PostForm[name], r.Form[name] = []string{text}, []string{text}
		} else if name, ok := strings.CutPrefix(input, ui.AddedPrefix); ok && text != "" {
			all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.PostForm[name], strings.Fields(text)))))
			r.PostForm[name], r.Form[name] = all, slices.Clone(all)
		}
	}
}

// Follow answers with an Outcome.
func (r *Request) Follow(o Outcome) error {
	if o.Cookie != nil {
		http.SetCookie(r.w, o.Cookie)
	}
	if o.Page != nil {
		r.fill(o.Page.Form)
		return r.Render(http.StatusOK, o.Page)
	}
	if o.Message != nil && r.Session != nil {
		r.mux.messages.put(r.Session.ID, o.Message)
	}
	r.w.Header().Set("Location", o.URL) // http.Redirect would clean the path, in which a key may have ".."
	r.w.WriteHeader(http.StatusSeeOther)
	return nil
}

// Back returns the console's page that the request came from, or the home page.
func (r *Request) Back() string {
	u, err := url.Parse(r.Referer())
	if err != nil {
		return "/"
	}
	return LocalURL(u.RequestURI())
}

// LocalURL returns s if it is a path on the console, and "/" otherwise.
func LocalURL(s string) string {
	control := strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r == '\\' }) // browsers drop or convert them
	if control || !strings.HasPrefix(s, "/") || strings.HasPrefix(s, "//") {
		return "/"
	}
	return s
}

// ClientToken returns the posted form's idempotency token, which makes a second click harmless.
func (r *Request) ClientToken() string { return r.PostFormValue("client-token") }

// fill completes a form, which may be nil. One that was posted keeps the user's input.
func (r *Request) fill(f *ui.Form) {
	if f == nil {
		return
	}
	f.Token, f.Disabled = rand.Text(), r.refusal(f.Permission)
	if f.Edits() {
		f.Shown = cmp.Or(r.PostForm.Get(shownInput), digestsOf(f))
	}
	for i := range f.Fields {
		field := &f.Fields[i]
		values, posted := r.PostForm[field.Name]
		switch {
		case r.Method != http.MethodPost, field.Type == ui.Password, field.Type == ui.Hidden:
		case field.Type == ui.File && r.PostForm.Get(field.Name) != "": // no page can choose a file for its user
			field.Help = "Choose the file again. " + field.Help
		case field.Type == ui.Select && !field.Offers(r.PostForm.Get(field.Name)): // another field has changed its options
		case field.Type == ui.Checkboxes:
			field.Value, field.Values = "", append([]string{}, values...)
		case posted, field.Type == ui.Checkbox: // an unchecked box is not posted
			field.Value = r.PostForm.Get(field.Name)
		}
		if field.More {
			field.Typed = cmp.Or(r.PostForm.Get(ui.TypedPrefix+field.Name), r.PostForm.Get(ui.AddedPrefix+field.Name),
				field.Unlisted())
		}
	}
}

// IDs returns the resources that an action is about: the selected rows of a table, or those in the URL.
// There are at most PageSize, and none is empty or repeated.
func (r *Request) IDs() ([]string, error) {
	var ids []string
	for _, id := range r.Values("id") {
		switch {
		case id == "": // an API may take it to mean all resources, or their parent
			return nil, cloud.Faultf("InvalidParameterValue", "The request has an empty ID.")
		case slices.Contains(ids, id):
		case len(ids) == PageSize:
			return nil, cloud.Faultf("InvalidParameterValue", "Select at most %d rows at a time.", PageSize)
		default:
			ids = append(ids, id)
		}
	}
	if ids == nil {
		return nil, cloud.Faultf("MissingParameter", "Select at least one row first.")
	}
	return ids, nil
}

// Each calls do for each of IDs, and reports which ones failed. done is a past participle, such as "Deleted".
func (r *Request) Each(next, done string, do func(id string) error) (Outcome, error) {
	ids, err := r.IDs()
	if err != nil {
		return Outcome{}, err
	}
	var failures []ui.Value
	for _, id := range ids {
		if err = do(id); err != nil {
			failures = append(failures, ui.Text(cloud.Clip(id)+": "+ui.Failed(err).Text))
		}
	}
	switch {
	case len(ids) == 1 && err != nil:
		return Outcome{}, err
	case len(ids) == 1:
		return Done(next, "%s %s.", done, ids[0]), nil
	case failures == nil:
		return Done(next, "%s all %d.", done, len(ids)), nil
	}
	return Outcome{URL: next, Message: &ui.Notice{Tone: ui.Bad, Items: failures,
		Title: fmt.Sprintf("%s %d of %d. These failed:", done, len(ids)-len(failures), len(ids))}}, nil
}

package consoletest

import (
	"bytes"
	"cmp"
	"mime/multipart"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/html"

	"eucad/api/console/page"
)

func set(n *html.Node, name, value string, present bool) {
	n.Attr = slices.DeleteFunc(n.Attr, func(a html.Attribute) bool { return a.Key == name })
	if present {
		n.Attr = append(n.Attr, html.Attribute{Key: name, Val: value})
	}
}

func (p *Page) byID(id string) *html.Node {
	p.t.Helper()
	for _, n := range find(p.root, "") {
		if attr(n, "id") == id {
			return n
		}
	}
	p.fatalf("there is no element with the ID %q", id)
	return nil
}

// field returns the input, or the group of inputs, that has a label.
func (p *Page) field(label string) *html.Node {
	p.t.Helper()
	for _, n := range find(p.root, "") {
		switch {
		case n.Data != "label" && n.Data != "legend" || strings.TrimSuffix(text(n), " (optional)") != label:
		case n.Data == "legend":
			return n.Parent
		case has(n, "for"):
			return p.byID(attr(n, "for"))
		default:
			return find(n, "input")[0]
		}
	}
	p.fatalf("there is no field %q", label)
	return nil
}

// Fill enters a text in the field with a label, or chooses the option that has it as its value or label.
func (p *Page) Fill(label, value string) *Page {
	p.t.Helper()
	n := p.field(label)
	if n.Data != "select" {
		set(n, "value", value, true)
		return p
	}
	found := false
	for _, o := range find(n, "option") {
		chosen := !found && (attr(o, "value") == value || text(o) == value)
		set(o, "selected", "", chosen)
		found = found || chosen
	}
	if !found {
		p.fatalf("the field %q has no option %q", label, value)
	}
	return p
}

// Check sets the checkbox or the radio button with a label.
func (p *Page) Check(label string, on bool) *Page {
	p.t.Helper()
	n := p.field(label)
	for _, other := range find(p.root, "input") {
		if attr(other, "type") == "radio" && attr(other, "name") == attr(n, "name") {
			set(other, "checked", "", false)
		}
	}
	set(n, "checked", "", on)
	return p
}

// Select selects rows of a table by their IDs.
func (p *Page) Select(ids ...string) *Page {
	p.t.Helper()
	for _, id := range ids {
		set(p.byID("select-"+url.QueryEscape(id)), "checked", "", true)
	}
	return p
}

// Press submits the form of the last button that has a label.
func (p *Page) Press(label string) *Page {
	p.t.Helper()
	for _, button := range slices.Backward(find(p.root, "button")) {
		form := p.formOf(button)
		if text(button) != label || form == nil || has(button, "disabled") {
			continue
		}
		values := p.values(form)
		if name := attr(button, "name"); name != "" {
			values.Add(name, attr(button, "value"))
		}
		action := cmp.Or(attr(button, "formaction"), attr(form, "action"))
		if attr(form, "enctype") == "multipart/form-data" {
			return p.postParts(action, values)
		}
		if cmp.Or(attr(button, "formmethod"), attr(form, "method")) == "post" {
			return p.browser.Post(action, values, "Referer", Origin+p.URL)
		}
		path, _, _ := strings.Cut(action, "?")
		return p.browser.Get(path + "?" + values.Encode())
	}
	p.fatalf("there is no usable button %q", label)
	return nil
}

// Attach chooses a file in the field with a label.
func (p *Page) Attach(label string, content []byte) *Page {
	p.t.Helper()
	p.fileField, p.file = attr(p.field(label), "name"), content
	return p
}

// postParts sends the file first, and line ends as browsers do.
func (p *Page) postParts(action string, values url.Values) *Page {
	p.t.Helper()
	var body bytes.Buffer // which cannot fail
	w := multipart.NewWriter(&body)
	if p.fileField != "" {
		file, _ := w.CreateFormFile(p.fileField, "file")
		file.Write(p.file)
		values.Del(p.fileField)
	}
	for name, all := range values {
		for _, value := range all {
			w.WriteField(name, strings.ReplaceAll(page.AsParsed(value), "\n", "\r\n"))
		}
	}
	w.Close()
	answer := p.browser.Send(http.MethodPost, action, &body, "Content-Type", w.FormDataContentType())
	return p.browser.arrive(action, answer)
}

// Changed returns a dynamic form as it is after its fields have been changed.
func (p *Page) Changed() *Page {
	p.t.Helper()
	form := p.byID("form")
	return p.browser.Post(attr(form, "hx-post"), p.values(form), "Hx-Request", "true")
}

// Refused checks that the form was refused with a message beside the field that has a label.
func (p *Page) Refused(label, message string) *Page {
	p.t.Helper()
	p.Is(http.StatusUnprocessableEntity)
	about := p.byID(attr(p.field(label), "aria-describedby"))
	if !slices.ContainsFunc(find(about, "p"), func(n *html.Node) bool {
		return attr(n, "role") == "alert" && strings.Contains(text(n), message)
	}) {
		p.fatalf("want %q beside the field %q", message, label)
	}
	return p
}

func (p *Page) formOf(n *html.Node) *html.Node {
	if has(n, "form") {
		return p.byID(attr(n, "form"))
	}
	for a := range n.Ancestors() {
		if a.Data == "form" {
			return a
		}
	}
	return nil
}

// values returns what a browser would submit.
func (p *Page) values(form *html.Node) url.Values {
	values := url.Values{}
	for _, n := range find(p.root, "") {
		name, kind := attr(n, "name"), attr(n, "type")
		switch {
		case name == "" || p.formOf(n) != form, (kind == "checkbox" || kind == "radio") && !has(n, "checked"):
		case n.Data == "button": // Press adds the one that is pressed
		case n.Data == "select":
			if options := find(n, "option"); options != nil {
				chosen := slices.IndexFunc(options, func(o *html.Node) bool { return has(o, "selected") })
				values.Add(name, attr(options[max(chosen, 0)], "value"))
			}
		case n.Data == "textarea" && !has(n, "value"):
			values.Add(name, rawText(n, ""))
		default:
			values.Add(name, attr(n, "value"))
		}
	}
	return values
}

// Package ui defines the components of the console's pages, and renders them.
//
// A page is a Go value. Only this package's templates produce HTML, so html/template escapes all
// tenants' text in one place, and all pages look and behave alike.
package ui

import (
	"embed"
	"html/template"
	"io"
	"strings"
	"sync"

	"eucad/api/console/static"
)

// A Page is the content of one URL.
type Page struct {
	Title   string
	Parent  Value // a Link to the page above, which is also where a form's Cancel leads
	Status  Value // beside the title
	Intro   string
	Actions []Action
	Tabs    []Value // of Link; the one with the request's path is marked
	Body    []Component
	Form    *Form // after the Body

	// Live pages update themselves while they are visible.
	Live bool

	// Scripts and Styles name files of package static.
	Scripts, Styles []string

	// InlineStyles relaxes the content security policy for a library that creates style elements.
	InlineStyles bool
}

// A Frame is a Page with what surrounds it.
type Frame struct {
	*Page
	Path, URL string // of the request; URL includes the query
	Viewer    *Viewer
	Message   *Notice // the result of the previous request
	Rendered  int64   // a Live page sends it back to ask whether it is out of date
	Partial   bool    // only the main element is rendered, to replace that of an open page
}

// A Viewer is who is logged in.
type Viewer struct {
	User, Account, AccountName, Region string
	Operator                           bool
}

// A Component is a block of a page.
type Component interface{ templateName() string }

// Custom is a Component with a template of its own, made by Parse.
type Custom struct {
	Template func() *template.Template
	Data     any
}

func (Custom) templateName() string { return "" }

// Parse returns a function that parses a template on first use. The template can render a Component
// with {{render .}} and a Value with {{template "value" .}}.
func Parse(text string) func() *template.Template {
	return sync.OnceValue(func() *template.Template { return template.Must(parse().New("custom").Parse(text)) })
}

//go:embed templates
var files embed.FS

// templates are parsed on first use, because most commands of the binary render no page.
var templates = sync.OnceValue(parse)

func parse() *template.Template {
	t := template.New("")
	render := func(c Component) (template.HTML, error) {
		var b strings.Builder
		var err error
		if custom, ok := c.(Custom); ok {
			err = custom.Template().Execute(&b, custom.Data)
		} else if c != nil {
			err = t.ExecuteTemplate(&b, c.templateName(), c)
		}
		return template.HTML(b.String()), err // it has just been escaped
	}
	t.Funcs(template.FuncMap{"render": render, "static": static.URL})
	return template.Must(t.ParseFS(files, "templates/*.html"))
}

// Render writes the frame as HTML.
func (f *Frame) Render(w io.Writer) error {
	if f.Partial {
		return templates().ExecuteTemplate(w, "main", f)
	}
	return templates().ExecuteTemplate(w, "page", f)
}

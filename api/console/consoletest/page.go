package consoletest

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/html"
)

// A Page is a loaded page. Its methods end the test if the page is not as they expect.
type Page struct {
	URL    string
	Status int

	t       testing.TB
	browser *Browser
	root    *html.Node

	fileField string // see Attach
	file      []byte
}

func newPage(b *Browser, url string, w *httptest.ResponseRecorder) *Page {
	b.site.t.Helper()
	root, err := html.Parse(w.Body)
	b.site.Must(err)
	p := &Page{URL: url, Status: w.Code, t: b.site.t, browser: b, root: root}
	if w.Code >= http.StatusInternalServerError {
		p.fatalf("the server has failed")
	}
	ids := map[string]bool{}
	for _, n := range find(root, "") {
		if n.Data == "hostile" || n.Data == "style" || n.Data == "script" && n.FirstChild != nil {
			p.fatalf("it has the element %s", n.Data)
		}
		for _, a := range n.Attr {
			foreign := (a.Key == "href" || a.Key == "src" || strings.HasSuffix(a.Key, "action")) &&
				(strings.Contains(a.Val, "ZgotmplZ") || strings.HasPrefix(a.Val, "//"))
			if strings.HasPrefix(a.Key, "on") || a.Key == "style" || foreign || a.Key == "id" && ids[a.Val] {
				p.fatalf("%s has the unsafe or duplicate attribute %s=%q", n.Data, a.Key, a.Val)
			}
		}
		ids[attr(n, "id")] = true
	}
	return p
}

func (p *Page) fatalf(format string, args ...any) {
	p.t.Helper()
	p.t.Fatalf("%s (status %d): "+format+"\nThe page says: %s",
		slices.Concat([]any{p.URL, p.Status}, args, []any{p.content()})...)
}

// find returns the elements below n that have a name, or all for "".
func find(n *html.Node, name string) (found []*html.Node) {
	for d := range n.Descendants() {
		if d.Type == html.ElementNode && (name == "" || d.Data == name) {
			found = append(found, d)
		}
	}
	return found
}

func attr(n *html.Node, name string) string {
	for _, a := range n.Attr {
		if a.Key == name {
			return a.Val
		}
	}
	return ""
}

func has(n *html.Node, name string) bool {
	return slices.ContainsFunc(n.Attr, func(a html.Attribute) bool { return a.Key == name })
}

func rawText(n *html.Node, separator string) string {
	var parts []string
	for d := range n.Descendants() {
		if d.Type == html.TextNode {
			parts = append(parts, d.Data)
		}
	}
	return strings.Join(parts, separator)
}

func text(n *html.Node) string { return strings.Join(strings.Fields(rawText(n, " ")), " ") }

// content returns the text of the page without its frame.
func (p *Page) content() string {
	var parts []string
	for _, n := range slices.Concat(find(p.root, "aside"), find(p.root, "main")) {
		parts = append(parts, text(n))
	}
	if parts == nil {
		return text(p.root)
	}
	return strings.Join(parts, " ")
}

// Text returns the exact text of the first element of a name, such as "pre".
func (p *Page) Text(element string) string {
	p.t.Helper()
	found := find(p.root, element)
	if found == nil {
		p.fatalf("there is no %s", element)
	}
	return rawText(found[0], "")
}

// HTML returns the page's markup, which includes the values of its fields.
func (p *Page) HTML() string {
	var b strings.Builder
	p.browser.site.Must(html.Render(&b, p.root))
	return b.String()
}

// Is checks the HTTP status.
func (p *Page) Is(status int) *Page {
	p.t.Helper()
	if p.Status != status {
		p.fatalf("want status %d", status)
	}
	return p
}

// Has checks that the page has these texts. The texts of adjacent elements are joined by one space.
func (p *Page) Has(texts ...string) *Page {
	p.t.Helper()
	for _, want := range texts {
		if !strings.Contains(p.content(), want) {
			p.fatalf("want the text %q", want)
		}
	}
	return p
}

// Lacks checks that the page has none of these texts.
func (p *Page) Lacks(texts ...string) *Page {
	p.t.Helper()
	for _, unwanted := range texts {
		if strings.Contains(p.content(), unwanted) {
			p.fatalf("it has the text %q", unwanted)
		}
	}
	return p
}

// Links returns the targets of all links.
func (p *Page) Links() (urls []string) {
	for _, a := range find(p.root, "a") {
		urls = append(urls, attr(a, "href"))
	}
	return urls
}

// Click follows the last link that has this text.
func (p *Page) Click(label string) *Page {
	p.t.Helper()
	for _, a := range slices.Backward(find(p.root, "a")) {
		if text(a) == label {
			return p.browser.Get(attr(a, "href"))
		}
	}
	p.fatalf("there is no link %q", label)
	return nil
}

// Disabled checks that the buttons with these labels are shown, and cannot be used.
func (p *Page) Disabled(labels ...string) *Page {
	p.t.Helper()
	for _, label := range labels {
		if !slices.ContainsFunc(find(p.root, "button"), func(b *html.Node) bool {
			return b.FirstChild != nil && b.FirstChild.Data == label && (has(b, "disabled") || has(b, "aria-disabled"))
		}) {
			p.fatalf("there is no disabled button %q", label)
		}
	}
	return p
}

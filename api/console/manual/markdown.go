package manual

import (
	"fmt"
	"html/template"
	"io"
	"io/fs"
	"net/url"
	"path"
	"strings"
	"unicode"

	"github.com/yuin/goldmark/v2/ast"
	"github.com/yuin/goldmark/v2/extension"
	table "github.com/yuin/goldmark/v2/extension/ast"
	"github.com/yuin/goldmark/v2/parser"
	"github.com/yuin/goldmark/v2/renderer"
	"github.com/yuin/goldmark/v2/renderer/html"
	"github.com/yuin/goldmark/v2/text"

	"eucad/api/console/ui"
)

var (
	styles  = []string{"manual.css"}
	article = ui.Parse(`<article class="manual">{{.}}</article>`)
)

// newRenderer returns one that leaves out HTML, and so the comments that are meant for the manual's tests. It aligns
// columns without the attribute style, which the content security policy forbids.
func newRenderer() html.Renderer {
	tables := extension.NewTableHTMLRenderer(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute))
	return html.New(html.WithExtensions(tables), html.WithNodeRendererDecorator(ast.KindCodeBlock,
		func(html.NodeRenderer) html.NodeRenderer { return html.NodeRendererFunc(renderCode) }))
}

func parse(source []byte) ast.Node {
	return parser.New(parser.WithExtensions(extension.NewTableParser())).Parse(source)
}

// render returns the page for a Markdown file. Its first heading becomes the title.
func render(files fs.FS, name string, source []byte) (*ui.Page, error) {
	p := &ui.Page{Title: path.Base(name), Styles: styles}
	document := parse(source)
	seen := anchors{}
	for _, n := range descendants(document) {
		switch n := n.(type) {
		case *ast.Heading:
			heading := plain(n, source)
			n.SetAttribute("id", literal(seen.add(heading)))
			if n.Level == 1 && n.Parent() == document {
				p.Title = heading
				document.RemoveChild(n)
			}
		case *ast.Link:
			if isMissing(files, name, n.Destination.Value(source)) {
				unwrap(n)
			}
		case *table.Table:
			n.SetAttribute("tabindex", literal("0")) // the keyboard must be able to scroll a wide one
		}
	}
	var b strings.Builder
	if err := newRenderer().Render(&b, source, document); err != nil {
		return nil, fmt.Errorf("render %s: %w", name, err)
	}
	p.Body = []ui.Component{ui.Custom{Template: article, Data: template.HTML(b.String())}} // goldmark has escaped it
	return p, nil
}

func literal(s string) text.MultiLineValue { return text.NewMultiLineValue(s, text.IdentityDecoder) }

// descendants returns the nodes below n in the order of the text. Unlike ast.Walk, it lets the caller move them.
func descendants(n ast.Node) (all []ast.Node) {
	for child := range n.Children() {
		all = append(append(all, child), descendants(child)...)
	}
	return all
}

// plain returns the text of a heading without its markup.
func plain(heading ast.Node, source []byte) string {
	var b strings.Builder
	for _, n := range descendants(heading) {
		switch n := n.(type) {
		case *ast.Text:
			b.WriteString(n.Value.Value(source))
		case *ast.CodeSpan:
			b.WriteString(n.Value.Value(source))
		}
	}
	return b.String()
}

// anchors names the headings of a page as GitHub does. It counts the uses of each name.
type anchors map[string]int

func (a anchors) add(heading string) string {
	name := strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-', r == '_', unicode.IsLetter(r), unicode.IsNumber(r):
			return unicode.ToLower(r)
		}
		return -1
	}, heading)
	if a[name]++; a[name] > 1 {
		return fmt.Sprintf("%s-%d", name, a[name]-1)
	}
	return name
}

// isMissing reports whether a link in a file leads to a part of the repository that the manual lacks, such as source.
func isMissing(files fs.FS, from, link string) bool {
	u, err := url.Parse(link)
	if err != nil || u.IsAbs() || u.Path == "" {
		return err != nil
	}
	_, err = fs.Stat(files, path.Join(path.Dir(from), u.Path))
	return err != nil
}

// unwrap replaces a node by its children.
func unwrap(n ast.Node) {
	parent := n.Parent()
	for n.HasChildren() {
		parent.InsertBefore(n, n.FirstChild())
	}
	parent.RemoveChild(n)
}

// renderCode gives commands the console's button that copies them, and labels their sample output.
func renderCode(w io.Writer, source []byte, n ast.Node, entering bool, _ renderer.Context) (ast.WalkStatus, error) {
	if !entering {
		return ast.WalkContinue, nil
	}
	block := n.(*ast.CodeBlock)
	caption := `<button type="button" data-copy>Copy</button>`
	if strings.HasSuffix(block.Info.Value(source), " output") {
		caption = "<small>Output</small>"
	}
	_, err := fmt.Fprintf(w, `<figure><figcaption>%s</figcaption><pre tabindex="0"><code>%s</code></pre></figure>`,
		caption, template.HTMLEscapeString(block.Value.Str(source)))
	return ast.WalkContinue, err
}

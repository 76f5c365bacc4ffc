package manual

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/yuin/goldmark/v2/ast"

	"eucad/api/console/ui"
	"eucad/store/base/fold"
)

const (
	searchPath = ui.ManualPath + "/search"
	maxResults = 50
	maxExcerpt = 240 // characters
)

// A section is the text from one heading to the next.
type section struct {
	link          ui.Value // has the heading, and the page's title as its note
	source        string
	heading, text string // folded; both include the page's title
}

// readSections returns those of all Markdown files.
func readSections(files fs.FS) (all []section, _ error) {
	err := fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".md" {
			return err
		}
		source, err := fs.ReadFile(files, name)
		all = append(all, split(name, source)...)
		return err
	})
	return all, err
}

// split cuts a file at its headings, and gives them the anchors that render does.
func split(name string, source []byte) (all []section) {
	var title string
	var starts []int
	seen := anchors{}
	for _, n := range descendants(parse(source)) {
		h, ok := n.(*ast.Heading)
		if !ok {
			continue
		}
		heading := plain(h, source)
		link := ui.Link(heading, path.Join(ui.ManualPath, name))
		if anchor := seen.add(heading); all == nil {
			title = heading
		} else {
			link.URL, link.Note = link.URL+"#"+anchor, title
		}
		all, starts = append(all, section{link: link, heading: fold.Text(title + " " + heading)}), append(starts, h.Pos())
	}
	starts = append(starts, len(source))
	for i := range all {
		_, all[i].source, _ = strings.Cut(string(source[starts[i]:starts[i+1]]), "\n")
		all[i].text = all[i].heading + "\n" + fold.Text(all[i].source)
	}
	return all
}

// search lists the sections that have all words, starting with those that have them in their headings.
func search(all []section, words string) *ui.Page {
	p := &ui.Page{Title: "Search the manual", Parent: ui.Link("Manual", index), Body: []ui.Component{
		ui.Filter{Path: searchPath, Submit: "Search", Fields: []ui.Field{{Name: "q", Label: "Words", Value: words}}}}}
	wanted := fold.NewQuery(words)
	if len(wanted) == 0 {
		return p
	}
	var best, others []section
	for _, s := range all {
		if wanted.Matches(s.heading) {
			best = append(best, s)
		} else if wanted.Matches(s.text) {
			others = append(others, s)
		}
	}
	found := slices.Concat(best, others)
	t := ui.Table{Label: "Results", Columns: []string{"Section", "Text"}, Empty: ui.Empty{Text: "Nothing matches."}}
	for _, s := range found[:min(len(found), maxResults)] {
		t.Add("", s.link, ui.Text(excerpt(s.source, wanted[0])))
	}
	title := fmt.Sprint("Results: ", len(found))
	if len(found) > maxResults {
		title = fmt.Sprintf("Results: the first %d of %d", maxResults, len(found))
	}
	p.Body = append(p.Body, ui.Box(title, t))
	return p
}

var markup = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?s)<!--.*?-->|\]\([^)]*\)|[\[*|` + "`]")
})

// excerpt returns the text from the first line that has a folded word, or else from the start.
func excerpt(source, word string) string {
	lines := strings.Split(markup().ReplaceAllString(source, ""), "\n")
	at := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(fold.Text(line), word) })
	text := []rune(strings.Join(strings.Fields(strings.Join(lines[max(at, 0):], " ")), " "))
	if len(text) > maxExcerpt {
		return string(text[:maxExcerpt]) + "…"
	}
	return string(text)
}

// Package search has the console's search over all resources.
//
// There is no index. A search lists each type of resource through its public API as the user, so it finds exactly
// what IAM lets that user list. The page names every type that was left out or searched only in part.
package search

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/base/fold"
)

// Limits of one search.
const (
	maxResults  = 200
	maxTagCalls = 200 // for each type whose list has no tags
	maxPages    = 200 // of each list
)

// A Resource is something that a search can find.
type Resource struct {
	ID, Name string
	URL      string   // "" if it has no page
	Account  string   // the owner's name, if that is another account
	Texts    []string // tags as key=value, addresses, and whatever else it can be found by
}

// A Source lists one type of resource.
type Source struct {
	Type string

	// List may return some resources together with an error.
	List func(*page.Request) ([]Resource, error)

	permission string                                             // of List
	tags       func(r *page.Request, id string) ([]string, error) // nil if List returns the tags
}

// Register adds the page. Only operators' sessions search forOperators.
func Register(o page.Router, forOperators []Source) {
	o.Page("/search", func(r *page.Request) (*ui.Page, error) {
		if r.Session.Viewer.Operator {
			return show(r, slices.Insert(sources(), 1, forOperators...))
		}
		return show(r, sources())
	})
}

// show does not search while the user types, as lists do: one search makes dozens of calls.
func show(r *page.Request, all []Source) (*ui.Page, error) {
	types := ui.Field{Name: "type", Label: "Type", Type: ui.Select, Value: r.Value("type"),
		Options: []ui.Option{{Label: "All types"}}}
	for _, source := range all {
		types.Options = append(types.Options, ui.Options(source.Type)...)
	}
	if !types.Offers(types.Value) {
		return nil, page.ErrNotFound
	}
	p := &ui.Page{Title: "Search", Intro: "Finds the resources that have all your words in their IDs, names, tags or " +
		"addresses. It does not search objects in buckets, or the values of parameters and secrets.",
		Body: []ui.Component{ui.Filter{Path: "/search", Submit: "Search",
			Fields: []ui.Field{{Name: "q", Label: "Words", Value: r.Value("q")}, types}}}}
	s := search{query: fold.NewQuery(r.Value("q"))}
	if len(s.query) == 0 {
		return p, nil
	}
	for _, source := range all {
		if err := r.Context().Err(); err != nil {
			return nil, err
		}
		if types.Value == "" || types.Value == source.Type {
			s.scan(r, source)
		}
	}
	p.Body = append(p.Body, s.omissions(), s.results())
	return p, nil
}

// A search collects matches, and what it could not look at.
type search struct {
	query    fold.Query
	matches  []match
	denied   []string // types
	problems []ui.Value
}

type match struct {
	Resource
	kind string
	rank int // 0 for the exact ID or name, 1 for a part of them, 2 for other texts
}

func (s *search) scan(r *page.Request, source Source) {
	if !r.May(source.permission) { // the call would only add a denial to the audit trail
		s.denied = append(s.denied, source.Type)
		return
	}
	all, err := source.List(r)
	if ui.Denied(err) && all == nil {
		s.denied = append(s.denied, source.Type)
	} else if err != nil {
		s.problems = append(s.problems, ui.Text(source.Type+": "+ui.Failed(err).Text))
	}
	var calls, unread int
	why := fmt.Sprintf("A search reads those of the first %d.", maxTagCalls)
	for _, resource := range all {
		if s.add(source.Type, resource) || source.tags == nil {
			continue
		}
		if calls++; calls > maxTagCalls || r.Context().Err() != nil {
			unread++
		} else if tags, err := source.tags(r, resource.ID); err != nil {
			unread, why = unread+1, ui.Failed(err).Text
		} else {
			resource.Texts = append(resource.Texts, tags...)
			s.add(source.Type, resource)
		}
	}
	if unread > 0 {
		s.problems = append(s.problems, ui.Textf("%s: the tags of %d were not searched. %s", source.Type, unread, why))
	}
}

// add records a resource if it matches, and reports whether it does.
func (s *search) add(kind string, resource Resource) bool {
	id, name := fold.Text(resource.ID), fold.Text(resource.Name)
	m := match{Resource: resource, kind: kind}
	switch phrase := strings.Join(s.query, " "); {
	case phrase == id || phrase == name:
	case s.query.Matches(id + "\n" + name):
		m.rank = 1
	case s.query.Matches(id + "\n" + name + "\n" + fold.Text(strings.Join(resource.Texts, "\n"))):
		m.rank = 2
	default:
		return false
	}
	s.matches = append(s.matches, m)
	return true
}

// omissions returns nil if everything was searched.
func (s *search) omissions() ui.Component {
	if s.denied == nil && s.problems == nil {
		return nil
	}
	notice := ui.Notice{Tone: ui.Warning, Title: "Not everything was searched", Items: s.problems}
	if s.denied != nil {
		notice.Text = "You are not allowed to list these types: " + strings.Join(s.denied, ", ") + "."
	}
	return notice
}

func (s *search) results() ui.Section {
	ui.SortFunc(s.matches, func(a, b match) int { return cmp.Compare(a.rank, b.rank) })
	t := ui.Table{Label: "Results", Columns: []string{"Resource", "Type", "Found by"},
		Empty: ui.Empty{Text: "Nothing matches."}}
	for _, m := range s.matches[:min(len(s.matches), maxResults)] {
		name := ui.Link(cmp.Or(m.Name, m.ID), m.URL)
		if name.Text != m.ID {
			name.Note = m.ID
		}
		t.Add("", name, ui.Value{Text: m.kind, Note: m.Account}, s.evidence(m))
	}
	if len(s.matches) > maxResults {
		return ui.Box(fmt.Sprintf("Results: the first %d of %d", maxResults, len(s.matches)),
			ui.Paragraph("Add a word or choose a type to see the others."), t)
	}
	return ui.Box(fmt.Sprint("Results: ", len(s.matches)), t)
}

// evidence returns the first text that has each word of the query.
func (s *search) evidence(m match) ui.Value {
	var shown []string
	texts := append([]string{m.Name, m.ID}, m.Texts...)
	for _, word := range s.query {
		at := slices.IndexFunc(texts, func(text string) bool { return strings.Contains(fold.Text(text), word) })
		if at >= 0 && !slices.Contains(shown, texts[at]) {
			shown = append(shown, texts[at])
		}
	}
	return ui.Text(strings.Join(shown, ", "))
}

// Package search has the console's search over all resources.
//
// A session's first search lists each type of resource through its public API as the user, so it finds exactly what
// IAM lets that user list. Later ones read only what has changed; see package cache. The page names every type that
// was left out or searched only in part.
package search

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/base/fold"
)

// Limits of one search.
const (
	maxResults = 200
	maxListed  = 10_000 // of each type that is read in pages
)

// A Resource is something that a search can find.
type Resource struct {
	ID, Name string
	URL      string   // "" if it has no page
	Account  string   // the owner's name, if that is another account
	Texts    []string // tags as key=value, addresses, and whatever else it can be found by
	Uses     []string // see cache.Entry; nil stands for the IDs in Texts

	row string // the ID of its row in the store, if that differs
	arn string // required if its source has a tagType
}

func (r *Resource) key() string { return cmp.Or(r.row, r.ID) }

// A Source lists one type of resource.
type Source struct {
	Type string

	// List may return some resources together with an error.
	List func(*page.Request) ([]Resource, error)

	// Watch names what List is made from. The first of its Tables has the tags. With the zero Watch, each search lists.
	Watch cache.Watch

	permission string // of List
	tagType    string // in the tagging API; "" if List returns the tags

	// One of these may take the place of List:
	filtered func(r *page.Request, ids []string) ([]Resource, error) // all for nil; Watch has Rows
	scan     func(*page.Request, *search, *Source) error
}

// Filtered returns a source whose list can select resources by ID, and returns all for nil. w has Rows. A search then
// reads only the resources that have changed, and those that it shows.
func Filtered(kind string, w cache.Watch, list func(r *page.Request, ids []string) ([]Resource, error)) Source {
	return Source{Type: kind, Watch: w, filtered: list}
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
	p := &ui.Page{Title: "Search", Intro: "Finds the resources that have all your words in their IDs, ARNs, names, " +
		"tags or addresses. It does not search objects in buckets, the values of parameters and secrets, or the parts of " +
		"other resources, such as listeners and subscriptions.",
		Body: []ui.Component{ui.Filter{Path: "/search", Submit: "Search",
			Fields: []ui.Field{{Name: "q", Label: "Words", Value: r.Value("q")}, types}}}}
	s := search{query: fold.NewQuery(r.Value("q"))}
	if len(s.query) == 0 {
		return p, nil
	}
	for i, word := range s.query { // EC2's listings have no ARNs, but the ID at the end of one is unique
		if at := strings.LastIndexByte(word, '/'); strings.HasPrefix(word, "arn:aws:ec2:") && at < len(word)-1 {
			s.query[i] = word[at+1:]
		}
	}
	s.phrase = strings.Join(s.query, " ")
	for _, source := range all {
		if err := r.Context().Err(); err != nil {
			return nil, err
		}
		if types.Value == "" || types.Value == source.Type {
			s.scan(r, &source)
		}
	}
	results := s.results(r)
	p.Body = append(p.Body, s.omissions(), results)
	return p, nil
}

// A search collects matches, and what it could not look at.
type search struct {
	query    fold.Query
	phrase   string         // all of its words
	matches  [ranks][]match // the first maxResults of each rank
	total    int
	denied   []string // types
	untagged []string // types whose tags the user may not read
	problems []ui.Value
}

// The ranks of matches.
const (
	exact   = iota // the ID or the name
	partial        // a part of them
	other
	ranks
)

type match struct {
	*Resource // has only its ID if the source has a filter
	source    *Source
}

func (s *search) scan(r *page.Request, source *Source) {
	if !r.May(source.permission) { // the call would only add a denial to the audit trail
		s.denied = append(s.denied, source.Type)
		return
	}
	var all cache.Index[document]
	var err error
	if source.scan != nil {
		err = source.scan(r, s, source)
	} else {
		all, err = source.documents(r)
	}
	switch {
	case ui.Denied(err) && len(all.Entries) == 0:
		s.denied = append(s.denied, source.Type)
	case errors.Is(err, page.ErrMore):
		s.problems = append(s.problems, ui.Textf("%s: Only the first %d were searched.", source.Type, len(all.Entries)))
	case err != nil:
		s.report(source, err)
	}
	if source.tagType != "" && len(all.Entries) > 0 && !r.May(tagPermission) {
		s.untagged = append(s.untagged, source.Type)
	}
	for _, e := range all.Entries {
		if d := &e.Value; s.query.Matches(d.text) {
			s.add(source, d.id, d.name, func() *Resource { return cmp.Or(d.resource, &Resource{ID: e.ID}) })
		}
	}
}

func (s *search) report(source *Source, err error) {
	s.problems = append(s.problems, ui.Text(source.Type+": "+ui.Failed(err).Text))
}

// matchesEither reports whether each word is in one of two folded texts.
func (s *search) matchesEither(a, b string) bool {
	return !slices.ContainsFunc(s.query, func(w string) bool {
		return !strings.Contains(a, w) && !strings.Contains(b, w)
	})
}

// add records a match by its folded ID and name.
func (s *search) add(source *Source, id, name string, resource func() *Resource) {
	rank := other
	if s.phrase == id || s.phrase == name {
		rank = exact
	} else if s.matchesEither(id, name) {
		rank = partial
	}
	if s.total++; len(s.matches[rank]) < maxResults {
		s.matches[rank] = append(s.matches[rank], match{resource(), source})
	}
}

// shown returns the best matches, complete and without those that have just disappeared.
func (s *search) shown(r *page.Request) (shown []match) {
	best := slices.Concat(s.matches[:]...)
	best = best[:min(len(best), maxResults)]
	ids := map[*Source][]string{}
	for _, m := range best {
		if m.source.filtered != nil {
			ids[m.source] = append(ids[m.source], m.ID)
		}
	}
	current := map[string]*Resource{} // EC2's IDs are unique
	for source, all := range ids {
		found, err := lookup.Among(all, func(ids []string) ([]Resource, error) { return source.filtered(r, ids) })
		if err != nil {
			s.report(source, err)
		}
		for i := range found {
			current[found[i].ID] = &found[i]
		}
	}
	for _, m := range best {
		if m.source.filtered != nil {
			m.Resource = current[m.ID]
		}
		if m.Resource == nil {
			s.total--
		} else {
			shown = append(shown, m)
		}
	}
	return shown
}

// omissions returns nil if everything was searched.
func (s *search) omissions() ui.Component {
	if s.untagged != nil {
		s.problems = append(s.problems, ui.Textf("The tags of these types need the permission %s: %s.", tagPermission,
			strings.Join(s.untagged, ", ")))
	}
	if s.denied == nil && s.problems == nil {
		return nil
	}
	notice := ui.Notice{Tone: ui.Warning, Title: "Not everything was searched", Items: s.problems}
	if s.denied != nil {
		notice.Text = "You are not allowed to list these types: " + strings.Join(s.denied, ", ") + "."
	}
	return notice
}

func (s *search) results(r *page.Request) ui.Section {
	t := ui.Table{Label: "Results", Columns: []string{"Resource", "Type", "Found by"},
		Empty: ui.Empty{Text: "Nothing matches."}}
	for _, m := range s.shown(r) {
		name := ui.Link(cmp.Or(m.Name, m.ID), m.URL)
		if name.Text != m.ID {
			name.Note = m.ID
		}
		t.Add("", name, ui.Value{Text: m.source.Type, Note: m.Account}, s.evidence(m))
	}
	if s.total > maxResults {
		return ui.Box(fmt.Sprintf("Results: the first %d of %d", len(t.Rows), s.total),
			ui.Paragraph("Add a word or choose a type to see the others."), t)
	}
	return ui.Box(fmt.Sprint("Results: ", s.total), t)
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

package search

import (
	"cmp"
	"slices"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/page"
	"eucad/store/base/fold"
	"eucad/store/cloud"
)

// A document is what a session keeps of a resource. Its texts are folded.
type document struct {
	id, name string
	text     string // includes both

	resource *Resource // nil if the source has a filter
}

func newDocument(r *Resource) document {
	lines := slices.Compact(slices.Sorted(slices.Values(append([]string{r.ID, r.Name}, r.Texts...))))
	return document{id: fold.Text(r.ID), name: fold.Text(r.Name), text: fold.Text(strings.Join(lines, "\n"))}
}

// documents returns those of a source's resources, and possibly an error too.
func (s *Source) documents(r *page.Request) (cache.Index[document], error) {
	if s.filtered == nil {
		return page.Indexed(r, "search "+s.Type, s.Watch, func([]string) ([]cache.Entry[document], error) {
			return s.readAll(r)
		})
	}
	return page.Indexed(r, "search "+s.Type, s.Watch, func(ids []string) (entries []cache.Entry[document], _ error) {
		all, err := s.filtered(r, ids)
		for i := range all {
			e := cache.Entry[document]{ID: all[i].ID, Uses: all[i].Uses, Value: newDocument(&all[i])}
			if s.Watch.Uses != nil && e.Uses == nil {
				e.Uses = slices.DeleteFunc(slices.Clone(all[i].Texts), func(t string) bool { return cloud.ResourceType(t) == "" })
			}
			entries = append(entries, e)
		}
		return entries, err
	})
}

func (s *Source) readAll(r *page.Request) (entries []cache.Entry[document], _ error) {
	all, err := s.List(r)
	if len(all) == 0 {
		return nil, err
	}
	tags, tagsErr := s.readTags(r)
	for _, resource := range all {
		resource.Texts = slices.Concat(resource.Texts, tags[resource.key()], []string{resource.arn})
		d := newDocument(&resource)
		d.resource = &resource
		entries = append(entries, cache.Entry[document]{ID: resource.ID, Value: d})
	}
	return entries, cmp.Or(err, tagsErr)
}

package search

import (
	"maps"
	"slices"

	"eucad/api/console/cache"
	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/tagging/wire"
)

const (
	tagPermission = "tag:GetResources"
	tagPage       = 100 // the most resources in a request or an answer
)

// readTags returns the tags of a source whose list has none, by Resource.key. After a session's first search, it asks
// the tagging API only about the resources that have changed.
func (s *Source) readTags(r *page.Request) (map[string][]string, error) {
	if s.tagType == "" || !r.May(tagPermission) { // search.scan reports the latter
		return nil, nil
	}
	w := s.Watch
	if w.Tables != nil {
		w = cache.Watch{Rows: w.Tables[0]}
	}
	x, err := page.Indexed(r, "search tags of "+s.Type, w, func(ids []string) (all []cache.Entry[[]string], _ error) {
		resources, _ := s.List(r) // readAll reports an error
		keys := map[string]string{}
		for _, resource := range resources {
			if ids == nil || slices.Contains(ids, resource.key()) {
				keys[resource.arn] = resource.key()
			}
		}
		tagged, err := s.tagged(r, slices.Sorted(maps.Keys(keys)))
		for _, m := range tagged {
			if key, ok := keys[*m.ResourceARN]; ok {
				all = append(all, cache.Entry[[]string]{ID: key, Value: tagTexts(tagform.From(m.Tags))})
			}
		}
		return all, err
	})
	byKey := make(map[string][]string, len(x.Entries))
	for _, e := range x.Entries {
		byKey[e.ID] = e.Value
	}
	return byKey, err
}

// tagged returns those of some resources that have tags. It may also return others of the source's type.
func (s *Source) tagged(r *page.Request, arns []string) ([]wire.ResourceTagMapping, error) {
	in := &wire.GetResourcesInput{ResourceARNList: arns}
	if len(arns) == 0 {
		return nil, nil
	} else if len(arns) > tagPage {
		in = &wire.GetResourcesInput{ResourceTypeFilters: []string{s.tagType}, ResourcesPerPage: new(int64(tagPage))}
	}
	return r.All(in, func(out *wire.GetResourcesOutput) []wire.ResourceTagMapping { return out.ResourceTagMappingList })
}

func tagTexts(tags []tagform.Tag) (texts []string) {
	for _, t := range tags {
		texts = append(texts, t.Key+"="+t.Value)
	}
	return texts
}

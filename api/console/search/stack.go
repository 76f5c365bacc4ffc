package search

import (
	"eucad/api/console/page"
	"eucad/api/console/stack"
	"eucad/api/query"
)

func stacks(r *page.Request) (found []Resource, err error) {
	all, err := stack.List(r)
	for _, s := range all {
		texts := []string{query.Val(s.Description)}
		for _, t := range s.Tags {
			texts = append(texts, *t.Key+"="+query.Val(t.Value))
		}
		found = append(found, Resource{ID: *s.StackId, Name: *s.StackName, URL: stack.Link(*s.StackId).URL, Texts: texts})
	}
	return found, err
}

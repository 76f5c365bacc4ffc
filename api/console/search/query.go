package search

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/store/cloud"
)

// A listing is an action of EC2 or IAM that lists resources. Their wire types follow the same conventions, so
// reflection reads all of them.
type listing struct {
	service  string
	in       any                    // the action's input, not a pointer to it
	id, name string                 // members of an item; name may be ""
	table    string                 // of the store
	row      string                 // the member with the ID of its row there, if that is not id
	filter   string                 // selects by id; or ""
	url      func(id string) string // nil: see ec2URL
}

func (l listing) action() string {
	return l.service + ":" + strings.TrimSuffix(reflect.TypeOf(l.in).Name(), "Input")
}

// source watches the listing's table. shared says that it can have other accounts' resources.
func (l listing) source(kind string, shared bool) Source {
	s := Source{Type: kind, permission: l.action()}
	if l.filter != "" {
		s.filtered, s.Watch = l.list, cache.Watch{Rows: l.table, Shared: shared}
		return s
	}
	s.Watch, s.List = cache.Tables(l.table), func(r *page.Request) ([]Resource, error) {
		return collection(r, kind, l.table, func() ([]Resource, error) { return l.list(r, nil) })
	}
	return s
}

// list turns the pages itself, because page.Request.All needs the output's type.
func (l listing) list(r *page.Request, ids []string) (found []Resource, _ error) {
	in := reflect.New(reflect.TypeOf(l.in))
	in.Elem().Set(reflect.ValueOf(l.in))
	if len(ids) > 0 {
		isFilters := func(name string) bool { return name == "Filters" || name == "Filter" } // AWS has both
		in.Elem().FieldByNameFunc(isFilters).Set(reflect.ValueOf(lookup.Only(l.filter, ids)))
	}
	for len(found) < maxListed {
		out, err := r.Call[any](in.Interface())
		if err != nil {
			return found, err
		}
		if lazy, ok := (*out).(query.Lazy); ok {
			*out = lazy.Wire()
		}
		answer := reflect.ValueOf(*out).Elem()
		for _, items := range answer.Fields() {
			if items.Kind() != reflect.Slice {
				continue
			}
			if _, ok := items.Type().Elem().FieldByName(l.id); !ok {
				return nil, fmt.Errorf("%s: the items have no %s", l.action(), l.id)
			}
			for i := range items.Len() {
				found = append(found, l.resource(items.Index(i)))
			}
		}
		marker := member(answer, "Marker") // EC2 returns everything unless it is asked for pages
		if marker == "" {
			return found, nil
		}
		in.Elem().FieldByName("Marker").Set(reflect.ValueOf(&marker))
	}
	return found, page.ErrMore
}

func (l listing) resource(item reflect.Value) Resource {
	found := Resource{ID: member(item, l.id), Name: member(item, l.name), Texts: appendTexts(nil, "", item),
		row: member(item, l.row), arn: cmp.Or(member(item, "Arn"), member(item, "SerialNumber"))}
	if l.url != nil {
		found.URL = l.url(found.ID)
		return found
	}
	for _, text := range found.Texts {
		if name, ok := strings.CutPrefix(text, "Name="); ok {
			found.Name = cmp.Or(name, found.Name)
		}
	}
	found.URL = ec2URL(found)
	return found
}

// ec2URL returns the page of a resource, or else that of the VPC which shows it.
func ec2URL(r Resource) string {
	url := ui.Resource(r.ID).URL
	for _, text := range r.Texts {
		if url == "" && cloud.CheckID("vpc", text) == nil && !strings.HasPrefix(r.ID, "pcx-") { // it may be the peer's
			url = ui.Resource(text).URL
		}
	}
	return url
}

// member returns a struct's text member, or "" if it has none.
func member(v reflect.Value, name string) string {
	if m := reflect.Indirect(v.FieldByName(name)); m.Kind() == reflect.String {
		return m.String()
	}
	return ""
}

// searched has the endings of the names of the members that a search looks at.
var searched = []string{"Id", "Arn", "Name", "Description", "Ip", "Ipv6", "Address", "CidrBlock", "State", "Zone"}

// appendTexts appends the tags and the searched members in v, which is the member of that name.
func appendTexts(texts []string, name string, v reflect.Value) []string {
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.String:
		if slices.ContainsFunc(searched, func(ending string) bool { return strings.HasSuffix(name, ending) }) {
			return append(texts, v.String())
		}
	case reflect.Slice:
		for i := range v.Len() {
			texts = appendTexts(texts, name, v.Index(i))
		}
	case reflect.Struct:
		if v.Type().Name() == "Tag" {
			return append(texts, member(v, "Key")+"="+member(v, "Value"))
		}
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.IsExported() {
				texts = appendTexts(texts, field.Name, v.Field(i))
			}
		}
	}
	return texts
}

// tagged returns the source of a listing of IAM, which leaves out the tags.
func (l listing) tagged(kind, tagType string) Source {
	s := l.source(kind, false)
	s.tagType = tagType
	return s
}

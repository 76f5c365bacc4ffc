package store

import (
	"context"
	"maps"
	"reflect"
	"regexp"
	"strings"

	"eucad/store/cloud"
)

// Tags go back with their resources, except access tags: those whose keys a stored policy tests. Changing such a tag
// grants or revokes access, so it keeps its newest value.
var tagCondition = regexp.MustCompile(`(?i):ResourceTag\\*/([^"\\}]+)`)

// findAccessTags notes the tag keys that the policies in a row's body test. Condition keys ignore case.
func (r *Restoration) findAccessTags(body string) {
	if strings.Contains(body, "Statement") {
		for _, match := range tagCondition.FindAllStringSubmatch(body, -1) {
			r.accessTags[strings.ToLower(match[1])] = true
		}
	}
}

func (r *Restoration) isAccessTag(key string) bool { return r.accessTags[strings.ToLower(key)] }

// mergeAccessTags merges the tags of a row that holds its own.
func (r *Restoration) mergeAccessTags(restored, newest any) {
	field, from := reflect.ValueOf(restored).Elem().FieldByName("Tags"), reflect.ValueOf(newest).Elem()
	if !field.IsValid() || field.Type() != reflect.TypeFor[map[string]string]() || from.IsZero() {
		return
	}
	own, tags := field.Interface().(map[string]string), map[string]string{}
	maps.Copy(tags, own)
	maps.DeleteFunc(tags, func(key, _ string) bool { return r.isAccessTag(key) })
	for key, value := range from.FieldByName("Tags").Interface().(map[string]string) {
		if r.isAccessTag(key) {
			tags[key] = value
		}
	}
	if !maps.Equal(tags, own) {
		field.Set(reflect.ValueOf(tags))
	}
}

// keepAccessTags is mergeAccessTags for the table of tags.
func keepAccessTags(ctx context.Context, r *Restoration) error {
	for c := range r.ValueChanges(KindTag) {
		resource, key, _ := strings.Cut(strings.TrimPrefix(c.ID, c.Account+"/"), "/")
		if !r.isAccessTag(key) || !r.existsThroughout(resource) {
			continue
		}
		_, hasAccount, err := Accounts.Find(ctx, r, c.Account)
		if c.Deleted() {
			err = r.DeleteTag(ctx, c.Account, resource, key)
		} else if hasAccount {
			err = r.PutTag(ctx, c.Account, cloud.Tag{ResourceID: resource, Key: key, Value: *c.Newest})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// existsThroughout reports whether the backup has a resource that was neither deleted nor brought back.
func (r *Restoration) existsThroughout(id string) bool {
	for _, c := range r.comparisons {
		if _, known := c.asOf[id]; known && c.table != nil && len(c.table.Prefixes) > 0 {
			d := c.differences[id]
			return d == nil || d.backup != "" && d.newest != "" && !d.broughtBack
		}
	}
	return false
}

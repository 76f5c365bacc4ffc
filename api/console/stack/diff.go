package stack

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"eucad/api/cloudformation/resource"
)

// The API's placeholders. It masks secrets, and all that is derived from them, before the console gets a value.
const (
	masked  = "****"
	unknown = "{{changeSet:KNOWN_AFTER_APPLY}}"
)

// A leaf is the smallest part of a property that differs.
type leaf struct {
	path    string // such as LaunchTemplateData.InstanceType
	summary string
	lines   string // the diff of a text that has several lines
}

// leaves compares a property's values, as a change set has them: an object or a list as JSON, and nil for none.
func leaves(path string, before, after *string) []leaf {
	if before == nil && after == nil {
		return []leaf{{path: path}}
	}
	if found := compare(path, parse(before), parse(after)); found != nil {
		return found
	}
	if before == nil || after == nil { // the other is an empty object or list
		return []leaf{{path: path, summary: show(parse(before)) + " → " + show(parse(after))}}
	}
	return []leaf{scalar(path, *before, *after)} // only the order, the layout or a secret differs
}

func parse(text *string) (v any) {
	if text == nil {
		return nil
	}
	if !strings.HasPrefix(*text, "{") && !strings.HasPrefix(*text, "[") || !json.Valid([]byte(*text)) ||
		resource.Unmarshal([]byte(*text), &v) != nil {
		return *text
	}
	return v
}

// both returns two values as a T, if each is a T or absent.
func both[T any](before, after any) (a, b T, ok bool) {
	a, isA := before.(T)
	b, isB := after.(T)
	return a, b, (isA || before == nil) && (isB || after == nil)
}

func compare(path string, before, after any) (found []leaf) {
	if a, b, ok := both[map[string]any](before, after); ok {
		names := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
		slices.Sort(names)
		for _, name := range slices.Compact(names) {
			found = append(found, compare(path+"."+name, a[name], b[name])...)
		}
		return found
	}
	if a, b, ok := both[[]any](before, after); ok {
		return compareLists(path, a, b)
	}
	if text := resource.JSON(before); before != nil && after != nil && text == resource.JSON(after) &&
		!strings.Contains(text, masked) {
		return nil
	}
	return []leaf{scalar(path, before, after)}
}

// compareLists leaves out the items that both lists have, so that an insertion does not change all items after it.
func compareLists(path string, before, after []any) (found []leaf) {
	type item struct {
		label string
		value any
	}
	without := func(list, other []any) (rest []item) {
		count := map[string]int{}
		for _, v := range other {
			count[resource.JSON(v)]++
		}
		for i, v := range list {
			text := resource.JSON(v)
			if count[text]--; count[text] < 0 || strings.Contains(text, masked) {
				members, _ := v.(map[string]any)
				key, _ := members["Key"].(string) // of a tag or an attribute
				rest = append(rest, item{path + "[" + cmp.Or(key, strconv.Itoa(i)) + "]", v})
			}
		}
		return rest
	}
	removed, added := without(before, after), without(after, before)
	for _, next := range added {
		if i := slices.IndexFunc(removed, func(old item) bool { return old.label == next.label }); i >= 0 {
			found = append(found, compare(next.label, removed[i].value, next.value)...)
			removed = slices.Delete(removed, i, i+1)
		} else {
			found = append(found, scalar(next.label, nil, next.value))
		}
	}
	for _, old := range removed {
		found = append(found, scalar(old.label, old.value, nil))
	}
	return found
}

func scalar(path string, before, after any) leaf {
	// If only one side is masked, the other can have the same secret, from before its parameter had NoEcho.
	userData := strings.HasSuffix(path, "UserData")
	if reflect.DeepEqual(before, after) || userData && (before == masked || after == masked) {
		return leaf{path: path, summary: "It has a secret, so its change cannot be shown."}
	}
	if userData {
		before, after = decode(before), decode(after)
	}
	a, b, texts := both[string](before, after)
	switch {
	case !texts || !strings.Contains(a+b, "\n"):
		return leaf{path: path, summary: show(before) + " → " + show(after)}
	case b == unknown:
		return leaf{path: path, summary: "The new text is " + show(b) + "."}
	}
	return leaf{path: path, summary: "The lines that change are below.", lines: lineDiff(a, b)}
}

// decode returns user data as text, if it is base64.
func decode(v any) any {
	text, ok := v.(string)
	data, err := base64.StdEncoding.DecodeString(text)
	switch {
	case !ok || err != nil:
		return v
	case !utf8.Valid(data) || slices.Contains(data, 0):
		return fmt.Sprintf("%d bytes of binary data", len(data))
	}
	return string(data)
}

func show(v any) string {
	switch v {
	case nil:
		return "none"
	case "":
		return "empty"
	}
	return strings.ReplaceAll(resource.JSON(v), unknown, "known after the update")
}

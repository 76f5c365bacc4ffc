package resource

import (
	"context"
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"eucad/store/cloud"
)

// A Drift compares a resource with its template. Both sides have only the properties that could be compared.
type Drift struct {
	Status           string // IN_SYNC, MODIFIED, DELETED or NOT_CHECKED
	Expected, Actual Values
	Differences      []Difference
}

// A Difference is a property that has drifted.
type Difference struct {
	Path             string // "/Tags/0/Value"
	Type             string // ADD, REMOVE or NOT_EQUAL
	Expected, Actual any
}

// RunDrift reads the resource, and compares it with s.New.
func (t *Type) RunDrift(ctx context.Context, s *Step) (Drift, error) {
	if !t.readable() || s.ID == "" {
		return Drift{Status: "NOT_CHECKED"}, nil
	}
	declared := s.New
	t.begin(s)
	item, err := t.read(ctx, s)
	if err != nil || item == nil {
		return Drift{Status: "DELETED", Expected: declared}, err
	}
	if t.Actual != nil {
		if err := t.Actual(ctx, s, item); err != nil {
			return Drift{}, err
		}
	}
	d := Drift{Status: "IN_SYNC", Expected: Values{}, Actual: Values{}}
	for _, name := range slices.Sorted(maps.Keys(declared)) {
		if actual, known := memberOf(item, name); known && name != t.Tags.property() && s.New[name] != nil {
			d.add(name, s.New[name], actual)
		}
	}
	if name := t.Tags.property(); declared[name] != nil {
		actual := item["Tags"]
		if t.Tags.List != nil {
			if actual, err = t.Tags.List(ctx, s); err != nil {
				return Drift{}, err
			}
		}
		d.add(name, userTags(s.Tags(t.Tags)), userTags(actual))
	}
	return d, nil
}

func (d *Drift) add(name string, expected, actual any) {
	actual = document(expected, actual)
	if d.Expected[name] = expected; actual != nil {
		d.Actual[name] = actual
	}
	if found := compare("/"+name, expected, actual); len(found) > 0 {
		d.Status, d.Differences = "MODIFIED", append(d.Differences, found...)
	}
}

func memberOf(m Values, name string) (any, bool) {
	if v, ok := m[name]; ok {
		return v, true
	}
	for key, v := range m {
		if strings.EqualFold(key, name) {
			return v, true
		}
	}
	return nil, false
}

// document parses an API's JSON text, which IAM escapes as in a URL, if the template has an object for it.
func document(expected, actual any) any {
	s, ok := actual.(string)
	if !ok || AsValues(expected) == nil {
		return actual
	}
	if plain, err := url.PathUnescape(s); err == nil && strings.HasPrefix(s, "%") {
		s = plain
	}
	var parsed any
	if Unmarshal([]byte(s), &parsed) != nil {
		return actual
	}
	return parsed
}

// compare ignores the order of lists, and members that only actual has, because services add defaults.
func compare(path string, expected, actual any) (found []Difference) {
	actual = document(expected, actual)
	_, expectsList := expected.([]any)
	_, hasList := actual.([]any)
	switch members := AsValues(expected); {
	case actual == nil && isOff(expected):
		return nil
	case actual == nil:
		return []Difference{{path, "REMOVE", expected, nil}}
	case expectsList || hasList:
		return compareLists(path, asList(expected), asList(actual))
	case members != nil && AsValues(actual) != nil:
		for _, name := range slices.Sorted(maps.Keys(members)) {
			member, _ := memberOf(AsValues(actual), name)
			found = append(found, compare(path+"/"+name, members[name], member)...)
		}
		return found
	case members == nil && sameScalar(text(expected), text(actual)):
		return nil
	}
	return []Difference{{path, "NOT_EQUAL", expected, actual}}
}

func sameScalar(a, b string) bool {
	if a == b || strings.EqualFold(a, b) && listed("true false", strings.ToLower(a)) {
		return true
	}
	if b == cloud.RootARN(a) { // how policies show an account
		return true
	}
	var x, y any // numbers and documents
	return json.Unmarshal([]byte(a), &x) == nil && json.Unmarshal([]byte(b), &y) == nil && JSON(x) == JSON(y)
}

func compareLists(path string, expected, actual []any) (found []Difference) {
	rest := slices.Clone(actual)
	var unmatched []int
	for i, item := range expected {
		if j := slices.IndexFunc(rest, func(a any) bool { return compare("", item, a) == nil }); j >= 0 {
			rest = slices.Delete(rest, j, j+1)
		} else {
			unmatched = append(unmatched, i)
		}
	}
	for _, i := range unmatched {
		var other any
		if len(rest) > 0 {
			other, rest = rest[0], rest[1:]
		}
		found = append(found, compare(path+"/"+strconv.Itoa(i), expected[i], other)...)
	}
	for i, item := range rest {
		found = append(found, Difference{path + "/" + strconv.Itoa(len(expected)+i), "ADD", nil, item})
	}
	return found
}

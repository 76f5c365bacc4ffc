package resource

import (
	"context"
	"strconv"
	"strings"

	"eucad/store/cloud"
)

// Walk calls f with each value at a path, which passes through lists, and with that value's path with list indexes.
func (v Values) Walk(path string, f func(path string, value any)) { walk(v, "", path, f) }

func walk(value any, done, rest string, f func(string, any)) {
	switch list, isList := value.([]any); {
	case value == nil:
	case isList:
		for i, item := range list {
			walk(item, done+"."+strconv.Itoa(i), rest, f)
		}
	case rest == "":
		f(done[1:], value)
	default:
		name, rest, _ := strings.Cut(rest, ".")
		walk(AsValues(value)[name], done+"."+name, rest, f)
	}
}

// Known returns the scalar at a path, or "" if it is not known yet.
func (v Values) Known(path string) string {
	if s := v.String(path); !strings.Contains(s, "{{resolve:") {
		return s
	}
	return ""
}

// Unless returns a Problem for each known scalar at a path, as in Walk, that is not served.
func (v Values) Unless(path string, served func(string) bool) (problems []Problem) {
	v.Walk(path, func(path string, _ any) {
		if s := v.Known(path); s != "" && !served(s) {
			problems = append(problems, Unsupported(path, cloud.Clip(s)))
		}
	})
	return problems
}

// Explain is Unless for values that have an alternative, which instead returns. For a served value, it returns "".
func (v Values) Explain(path string, instead func(string) string) []Problem {
	problems := v.Unless(path, func(s string) bool { return instead(s) == "" })
	for i, p := range problems {
		problems[i].Message += ". " + strings.TrimSuffix(instead(v.Known(p.Path)), ".")
	}
	return problems
}

// Only is Unless for a list of the served values.
func (v Values) Only(path, served string) []Problem {
	return v.Unless(path, func(s string) bool { return listed(served, s) })
}

// Complete is the Actual of a type whose description has all properties, so that a missing member is a removed one.
func Complete(_ context.Context, s *Step, item Values) error {
	for name := range s.New {
		if _, ok := memberOf(item, name); !ok {
			item[name] = nil
		}
	}
	return nil
}

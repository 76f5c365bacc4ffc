package policy

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"eucad/store/base/textfile"
)

// The versions of the language. Only the current one has variables.
const (
	currentVersion = "2012-10-17"
	firstVersion   = "2008-10-17"
)

// Parse reads and validates a new policy. Its errors are for the policy's author and say where
// the mistake is. The caller checks what depends on the service: see Statement.Errorf.
func Parse(text string) (*Policy, error) {
	var fields struct{ Version, Id, Statement any }
	positions, err := textfile.File{Text: text}.JSON(&fields)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", "Invalid policy document", err)
	}
	p, err := decode(text, func(index int) string {
		return fmt.Sprintf("statement %d, line %d", index+1, positions.At("Statement", index).Line)
	})
	switch {
	case err != nil:
		return nil, err
	case p.version != "" && p.version != currentVersion && p.version != firstVersion:
		return nil, invalid(fmt.Sprint("line ", positions.At("Version").Line),
			"The policy must contain a valid version string: %s or %s", currentVersion, firstVersion)
	case len(p.Statements) == 0:
		return nil, invalid("line 1", "Missing required field Statement")
	}
	for i := range p.Statements {
		if err := p.Statements[i].validate(p.version); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// Load reads a stored policy. It accepts whatever an earlier release may have stored.
func Load(text string) (*Policy, error) {
	return decode(text, func(int) string { return "stored policy" })
}

// Errorf returns an error that names the statement and its line.
func (s *Statement) Errorf(format string, args ...any) error {
	return invalid(s.location, format, args...)
}

func invalid(location, format string, args ...any) error {
	return fmt.Errorf("%s (%s)", fmt.Sprintf(format, args...), location)
}

func decode(text string, locate func(index int) string) (*Policy, error) {
	var document struct {
		Version, Id string
		Statement   json.RawMessage
	}
	if err := json.Unmarshal([]byte(text), &document); err != nil {
		return nil, invalid("line 1", "%s", describe(err))
	}
	p := &Policy{version: document.Version, excludes: math.MaxUint64}
	for i, raw := range elements(document.Statement) {
		var in struct {
			Sid, Effect             string
			Principal, NotPrincipal *Principals
			Action, NotAction       Values
			Resource, NotResource   Values
			Condition               map[string]map[string]json.RawMessage
		}
		if err := decodeStrictly(raw, &in); err != nil {
			return nil, invalid(locate(i), "%s", describe(err))
		}
		s := Statement{Effect: in.Effect, Principal: in.Principal, NotPrincipal: in.NotPrincipal, Action: in.Action,
			NotAction: in.NotAction, Resource: in.Resource, NotResource: in.NotResource, sid: in.Sid, location: locate(i)}
		s.actions, s.notActions = compileActions(s.Action), compileActions(s.NotAction)
		s.excludes = s.excluded()
		p.excludes &= s.excludes
		for _, operator := range slices.Sorted(maps.Keys(in.Condition)) {
			for _, key := range slices.Sorted(maps.Keys(in.Condition[operator])) {
				s.Conditions = append(s.Conditions, newCondition(operator, key, in.Condition[operator][key]))
			}
		}
		p.Statements = append(p.Statements, s)
	}
	return p, nil
}

// describe words an error of encoding/json without Go's type names.
func describe(err error) string {
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return fmt.Sprintf("Invalid policy syntax: %.100s cannot be a JSON %s", cmp.Or(e.Field, "this element"), e.Value)
	}
	return fmt.Sprintf("Invalid policy syntax: %.150s", strings.TrimPrefix(err.Error(), "json: "))
}

func decodeStrictly(b []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	return d.Decode(v)
}

// elements returns the elements of a list, or a single value as a list. b is valid JSON or empty.
func elements(b json.RawMessage) (list []json.RawMessage) {
	if len(b) > 0 && (b[0] != '[' || json.Unmarshal(b, &list) != nil) {
		return []json.RawMessage{b}
	}
	return list
}

// UnmarshalJSON reads a value or a list. Numbers and booleans become their JSON text.
func (v *Values) UnmarshalJSON(b []byte) error {
	v.add(b)
	return nil
}

func (v *Values) add(b json.RawMessage) {
	for _, raw := range elements(b) {
		var text string
		if raw[0] != '"' || json.Unmarshal(raw, &text) != nil {
			text = string(raw)
		}
		*v = append(*v, text)
	}
}

// UnmarshalJSON reads "*" or an object.
func (p *Principals) UnmarshalJSON(b []byte) error {
	if string(b) == `"*"` {
		p.AWS, p.Untyped = Values{"*"}, true
		return nil
	}
	if b[0] != '{' {
		return errors.New(`a principal is "*" or an object such as {"AWS": "111122223333"}`)
	}
	type plain Principals
	return decodeStrictly(b, (*plain)(p))
}

func (s *Statement) validate(version string) error {
	switch {
	case s.Effect == "":
		return s.Errorf("Missing required field Effect")
	case s.Effect != "Allow" && s.Effect != "Deny":
		return s.Errorf("Invalid effect: %.100s", s.Effect)
	case s.Action == nil && s.NotAction == nil:
		return s.Errorf("Missing required field Action")
	case s.Action != nil && s.NotAction != nil, s.Resource != nil && s.NotResource != nil,
		s.Principal != nil && s.NotPrincipal != nil:
		return s.Errorf("A statement cannot have both an element and its Not form")
	}
	if p := cmp.Or(s.Principal, s.NotPrincipal); p != nil {
		if len(p.AWS)+len(p.CanonicalUser)+len(p.Federated)+len(p.Service) == 0 {
			return s.Errorf("Missing required field Principal cannot be empty")
		}
		for _, name := range p.Service {
			if !strings.HasSuffix(name, ".amazonaws.com") || !isFixed(name) {
				return s.Errorf("Invalid principal in policy: %.100q is not a service", name)
			}
		}
	}
	for i := range s.Conditions {
		if problem := s.Conditions[i].problem(); problem != "" {
			return s.Errorf("%s", problem)
		}
	}
	for _, text := range s.templates() {
		_, ok := variablesIn(text)
		switch {
		case !ok:
			return s.Errorf("Invalid policy variable in %.100q", text)
		case strings.Contains(text, "${") && version != currentVersion: // it would be matched as literal text
			return s.Errorf(`Policy variables require "Version": %q`, currentVersion)
		}
	}
	return nil
}

// templates returns the texts in which variables may stand.
func (s *Statement) templates() []string {
	texts := slices.Concat(s.Resource, s.NotResource)
	for _, c := range s.Conditions {
		texts = append(texts, c.Values...)
	}
	return texts
}

// Keys returns the condition keys that the statement's conditions and variables read.
func (s *Statement) Keys() (keys []string) {
	for _, c := range s.Conditions {
		keys = append(keys, c.Key)
	}
	for _, text := range s.templates() {
		names, _ := variablesIn(text)
		keys = append(keys, names...)
	}
	return keys
}

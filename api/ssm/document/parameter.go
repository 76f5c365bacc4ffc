package document

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"eucad/api/protocol"
	"eucad/store/base/textfile"
	"eucad/store/cloud"
)

// A Parameter is declared by a document. One without a Default is required.
type Parameter struct {
	Type, Description string
	Default           any
	AllowedValues     []any
	AllowedPattern    string

	MinChars, MaxChars, MinItems, MaxItems json.Number
}

const parameterTypes = "String StringList Integer Boolean StringMap MapList"

// ParameterNames returns the names in the document's order.
func (c *Content) ParameterNames() (names []string) {
	var raw struct{ Parameters json.RawMessage }
	if textfile.Unmarshal(c.JSON, &raw) != nil { // Load has read it
		return nil
	}
	d := jsontext.NewDecoder(bytes.NewReader(raw.Parameters), jsontext.AllowDuplicateNames(true))
	for _, err := d.ReadToken(); err == nil && d.PeekKind() == '"'; err = d.SkipValue() {
		if name, _ := d.ReadToken(); !slices.Contains(names, name.String()) {
			names = append(names, name.String())
		}
	}
	return names
}

// ForAgent returns the document with all allowedValues as strings. With any other, the agent cannot read its job.
func (c *Content) ForAgent() []byte {
	var tree map[string]any
	for name, p := range c.Parameters {
		if !slices.ContainsFunc(p.AllowedValues, func(v any) bool { return v != any(Text(v)) }) {
			continue
		}
		if tree == nil && textfile.Unmarshal(c.JSON, &tree, textfile.ExactNumbers) != nil { // Load has read it
			break
		}
		all, _ := tree["parameters"].(map[string]any)
		if declared, ok := all[name].(map[string]any); ok {
			declared["allowedValues"] = texts(p.AllowedValues)
		}
	}
	if tree == nil {
		return []byte(c.JSON)
	}
	return []byte(Text(tree))
}

func (c *Content) checkParameters() error {
	var m matcher
	for _, name := range slices.Sorted(maps.Keys(c.Parameters)) {
		p := c.Parameters[name]
		switch _, err := m.match(p.AllowedPattern, ""); {
		case !protocol.Matches(`[a-zA-Z0-9]+`, name):
			return invalid("The parameter name '%s' is not alphanumeric.", cloud.Clip(name))
		case !isAmong(parameterTypes, p.Type):
			return invalid("The type of the parameter %s must be one of: %s.", cloud.Clip(name), parameterTypes)
		case err != nil:
			return invalid("The allowedPattern of the parameter %s %v.", cloud.Clip(name), err)
		}
	}
	return nil
}

// Bind checks a request's parameters, and returns all values in the types that agents expect. Its errors quote no
// value, because that may be a secret.
func (c *Content) Bind(given map[string][]string) (map[string]any, error) {
	for name := range given {
		if _, ok := c.Parameters[name]; !ok {
			return nil, cloud.Faultf("InvalidParameters", "The document has no parameter '%s'.", cloud.Clip(name))
		}
	}
	var m matcher
	values := map[string]any{}
	for _, name := range slices.Sorted(maps.Keys(c.Parameters)) {
		value, err := c.Parameters[name].bind(&m, given[name])
		if err != nil {
			return nil, cloud.Faultf("InvalidParameters", "The parameter %s %v.", cloud.Clip(name), err)
		}
		values[name] = value
	}
	return values, nil
}

func (p Parameter) bind(m *matcher, given []string) (any, error) {
	isList := strings.HasSuffix(p.Type, "List")
	switch {
	case len(given) == 0 && p.Default == nil:
		return nil, errors.New("is required")
	case len(given) == 0:
		return p.defaultValue(), nil
	case !isList && len(given) > 1:
		return nil, errors.New("takes one value")
	case isList && !within(len(given), p.MinItems, p.MaxItems):
		return nil, errors.New("has too few or too many items")
	}
	items := make([]any, len(given))
	for n, text := range given {
		err := p.check(m, text)
		if err != nil {
			return nil, err
		}
		if items[n], err = p.convert(text); err != nil {
			return nil, fmt.Errorf("is not a valid %s", p.Type)
		}
	}
	if isList {
		return items, nil
	}
	return items[0], nil
}

// defaultValue returns as text what YAML has read as a number or a Boolean, where the type asks for text.
func (p Parameter) defaultValue() any {
	switch list, isList := p.Default.([]any); {
	case p.Type == "String":
		return Text(p.Default)
	case p.Type == "StringList" && isList:
		return texts(list)
	}
	return p.Default
}

func texts(values []any) []string {
	all := make([]string, len(values))
	for i, value := range values {
		all[i] = Text(value)
	}
	return all
}

func (p Parameter) check(m *matcher, text string) error {
	switch matches, err := m.match(p.AllowedPattern, text); {
	case err != nil:
		return errors.New("is too long for its allowedPattern")
	case !matches:
		return fmt.Errorf("must match %s", cloud.Clip(p.AllowedPattern))
	case len(p.AllowedValues) > 0 && !slices.ContainsFunc(p.AllowedValues, func(v any) bool { return Text(v) == text }):
		return fmt.Errorf("must be one of %s", cloud.Clip(Text(p.AllowedValues)))
	case !within(utf8.RuneCountInString(text), p.MinChars, p.MaxChars):
		return errors.New("is too short or too long")
	}
	return nil
}

func (p Parameter) convert(text string) (any, error) {
	switch p.Type {
	case "Integer":
		return strconv.ParseInt(text, 10, 64)
	case "Boolean":
		return strconv.ParseBool(text)
	case "StringMap": // agents take it as text
		return text, textfile.Unmarshal(text, new(map[string]any))
	case "MapList":
		return json.RawMessage(text), textfile.Unmarshal(text, new(map[string]any))
	}
	return text, nil
}

func within(n int, least, most json.Number) bool {
	low, _ := least.Int64()
	high, err := most.Int64()
	return int64(n) >= low && (err != nil || int64(n) <= high)
}

// Text returns a value of a document as the API shows it.
func Text(value any) string {
	if text, ok := value.(string); ok {
		return text
	}
	text, _ := json.Marshal(value) // it was decoded from JSON
	return string(text)
}

package template

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
	"golang.org/x/text/encoding/charmap"

	"eucad/store/base/textfile"
	"eucad/store/base/textfile/yamltext"
	"eucad/store/cloud"
)

// Source returns a template as UTF-8.
func Source(body []byte) (string, error) {
	if len(body) > maxBody {
		return "", faultf(0, "Template may not exceed %d bytes in size.", maxBody)
	}
	if bytes.HasPrefix(body, []byte{0xff, 0xfe}) || bytes.HasPrefix(body, []byte{0xfe, 0xff}) {
		body = body[:len(body)&^1] // a stored template in UTF-16 may have a stray last byte
	} else if !utf8.Valid(body) {
		body = fromWindows1252(body)
	}
	text, err := textfile.ToUTF8(body)
	if err != nil {
		return "", formatError(0, "%v.", err)
	}
	return text, nil
}

// fromWindows1252 converts the bytes that are not UTF-8. Stacks store templates as sent, and must load them.
func fromWindows1252(b []byte) (text []byte) {
	for len(b) > 0 {
		r, size := utf8.DecodeRune(b)
		if size == 1 {
			r = charmap.Windows1252.DecodeByte(b[0])
		}
		text, b = utf8.AppendRune(text, r), b[size:]
	}
	return text
}

// decode reads a template or an included snippet. As on AWS, only a snippet may have aliases.
func decode(body []byte, snippet bool) (*Node, error) {
	text, err := Source(body)
	if err != nil {
		return nil, err
	}
	if yamltext.IsJSON(text) {
		return decodeJSON(text)
	}
	root, err := yamltext.Parse(text)
	if root != nil && snippet {
		root, err = yamltext.Expand(root)
	}
	if e, ok := errors.AsType[*textfile.Error](err); ok {
		return nil, formatError(e.Line, "YAML not well-formed: %v.", e.Cause)
	}
	if root == nil {
		return &Node{}, err
	}
	return fromYAML(root, 0)
}

// explain adds to an error the stray character in or just below its line, if there is one. In YAML such a character
// is text, so the mistake shows only later, as a wrong structure.
func explain(body []byte, err error) error {
	f, ok := errors.AsType[*cloud.Fault](err)
	if !ok || f.Code != validationError {
		return err
	}
	var line int
	if _, noLine := fmt.Sscanf(f.Msg[strings.LastIndexByte(f.Msg, '(')+1:], "line %d)", &line); noLine != nil {
		return err
	}
	text, _ := Source(body) // it has been read, or there would be no line
	if stray := (textfile.File{Text: text}).Stray(line, line+1); stray != nil {
		return faultf(0, "%s Check %v.", verbatim(f.Msg), stray)
	}
	return err
}

func tooDeep(line int) error {
	return formatError(line, "the template is nested more than %d levels deep.", maxDepth)
}

func fromYAML(y *yaml.Node, depth int) (*Node, error) {
	if depth > maxDepth {
		return nil, tooDeep(y.Line)
	}
	n := &Node{line: y.Line}
	switch y.Kind {
	case yaml.AliasNode:
		return nil, aliasError(y)
	case yaml.ScalarNode:
		n.value = yamlScalar(y)
	case yaml.SequenceNode:
		n.kind, n.items = listNode, make([]*Node, len(y.Content))
		for i, item := range y.Content {
			var err error
			if n.items[i], err = fromYAML(item, depth+1); err != nil {
				return nil, err
			}
		}
	case yaml.MappingNode:
		size := len(y.Content) / 2
		n.kind, n.keys, n.items = mapNode, make([]string, 0, size), make([]*Node, 0, size)
		for i := range size {
			key := y.Content[2*i]
			switch {
			case key.Kind == yaml.AliasNode, key.Tag == "!!merge":
				return nil, aliasError(key)
			case key.Kind != yaml.ScalarNode, key.Style&yaml.TaggedStyle != 0 && key.Tag != "!!str":
				return nil, formatError(key.Line, "map keys must be strings.")
			}
			value, err := fromYAML(y.Content[2*i+1], depth+1)
			if err != nil {
				return nil, err
			}
			value.line = key.Line
			n.add(key.Value, value)
		}
	}
	if y.Style&yaml.TaggedStyle == 0 {
		return n, nil
	}
	return applyTag(y.Tag, n)
}

func aliasError(y *yaml.Node) error {
	return templateError(y.Line, "YAML aliases are not allowed in CloudFormation templates")
}

func applyTag(tag string, n *Node) (*Node, error) {
	switch tag {
	case "!!str", "!!int", "!!float", "!!bool", "!!null", "!!map", "!!seq":
		return n, nil
	case "!Ref", "!Condition":
		return newCall(tag[1:], n), nil
	}
	name := "Fn::" + strings.TrimPrefix(tag, "!")
	if name != transformKey && functionNamed(name) == fnUnsupported {
		return nil, formatError(n.line, "YAML not well-formed: unknown tag %s.", tag)
	}
	if resource, attribute, ok := strings.Cut(n.text(), "."); ok && tag == "!GetAtt" {
		n = &Node{kind: listNode, line: n.line,
			items: []*Node{{line: n.line, value: resource}, {line: n.line, value: attribute}}}
	}
	return newCall(name, n), nil
}

// yamlScalar types a scalar. Only what JSON would accept is a number, so dates, file modes and account IDs with leading
// zeros remain strings.
func yamlScalar(y *yaml.Node) any {
	typed := y.Tag == "!!int" || y.Tag == "!!float" || y.Tag == "!!bool" || y.Tag == "!!null"
	if y.Style != 0 && !typed {
		return y.Value
	}
	switch {
	case slices.Contains(yamlBools[true], y.Value):
		return true
	case slices.Contains(yamlBools[false], y.Value):
		return false
	case y.Tag == "!!null":
		return nil
	case y.Value != "" && numberLength(y.Value) == len(y.Value):
		return json.Number(y.Value)
	}
	return y.Value
}

// yamlBools are the booleans of YAML 1.1, which AWS follows.
var yamlBools = map[bool][]string{
	true:  {"true", "True", "TRUE", "yes", "Yes", "YES", "on", "On", "ON"},
	false: {"false", "False", "FALSE", "no", "No", "NO", "off", "Off", "OFF"},
}

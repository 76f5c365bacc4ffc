package template

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// decode reads a template or an included snippet.
func decode(body []byte) (*Node, error) {
	if len(body) > maxBody {
		return nil, faultf(0, "Template may not exceed %d bytes in size.", maxBody)
	}
	body = toUTF8(body)
	if !utf8.Valid(body) {
		return nil, formatError(firstInvalidLine(body), "the template is not valid UTF-8.")
	}
	if bytes.HasPrefix(bytes.TrimLeft(body, " \t\r\n"), []byte("{")) {
		return decodeJSON(string(body))
	}
	return decodeYAML(body)
}

// toUTF8 removes a byte order mark. Windows PowerShell redirects output as UTF-16.
func toUTF8(body []byte) []byte {
	var order binary.ByteOrder
	switch {
	case bytes.HasPrefix(body, []byte{0xff, 0xfe}):
		order = binary.LittleEndian
	case bytes.HasPrefix(body, []byte{0xfe, 0xff}):
		order = binary.BigEndian
	default:
		return bytes.TrimPrefix(body, []byte("\ufeff"))
	}
	units := make([]uint16, len(body)/2-1)
	for i := range units {
		units[i] = order.Uint16(body[2+2*i:])
	}
	return []byte(string(utf16.Decode(units)))
}

func firstInvalidLine(body []byte) int {
	n := 0
	for line := range bytes.Lines(body) {
		if n++; !utf8.Valid(line) {
			break
		}
	}
	return n
}

func tooDeep(line int) error {
	return formatError(line, "the template is nested more than %d levels deep.", maxDepth)
}

func decodeYAML(body []byte) (*Node, error) {
	decoder := yaml.NewDecoder(bytes.NewReader(body))
	var root *Node
	for {
		var doc yaml.Node
		switch err := decoder.Decode(&doc); {
		case err == io.EOF && root == nil:
			return &Node{}, nil
		case err == io.EOF:
			return root, nil
		case err != nil:
			return nil, yamlError(body, err)
		}
		n, err := fromYAML(doc.Content[0], 0)
		switch {
		case err != nil:
			return nil, err
		case n.isNull():
		case root != nil:
			return nil, formatError(doc.Line, "YAML not well-formed. A template must be a single document.")
		default:
			root = n
		}
	}
}

// yamlError moves the library's line number to where our other messages have it.
func yamlError(body []byte, err error) error {
	reason, line := strings.TrimPrefix(err.Error(), "yaml: "), 0
	if rest, ok := strings.CutPrefix(reason, "line "); ok {
		var number string
		number, reason, _ = strings.Cut(rest, ": ")
		line, _ = strconv.Atoi(number)
	}
	n := 0
	for text := range bytes.Lines(body) {
		if n++; n == line && bytes.HasPrefix(bytes.TrimLeft(text, " "), []byte("\t")) {
			reason = "indent with spaces, not tabs"
		}
	}
	return formatError(line, "YAML not well-formed: %s.", reason)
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
			n.set(key.Value, value)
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

package yamltext

import (
	"bytes"
	"encoding/json"
	"strings"

	"go.yaml.in/yaml/v3"

	"eucad/store/base/textfile"
)

// ToJSON returns a document as valid JSON, for textfile.Unmarshal. Values stay on their lines, so that
// later errors name the right one. A value with a custom tag becomes an object, such as {"!Ref": "x"}.
func ToJSON(document string) (string, error) {
	text, err := textfile.ToUTF8([]byte(document))
	if err != nil {
		return "", err
	}
	if IsJSON(text) {
		return text, textfile.CheckJSON(text)
	}
	root, err := Parse(text)
	if root == nil {
		return "null", err
	}
	if root, err = Expand(root); err != nil {
		return "", err
	}
	w := jsonWriter{line: 1}
	err = w.node(root)
	return w.String(), err
}

type jsonWriter struct {
	bytes.Buffer
	line int
}

func (w *jsonWriter) moveTo(n *yaml.Node) {
	for ; w.line < n.Line; w.line++ {
		w.WriteByte('\n')
	}
}

func (w *jsonWriter) quote(s string) {
	b, _ := json.Marshal(s) // a string cannot fail
	w.Write(b)
}

func (w *jsonWriter) node(n *yaml.Node) error {
	if w.moveTo(n); !strings.HasPrefix(n.ShortTag(), "!!") {
		w.WriteByte('{')
		w.quote(n.Tag)
		w.WriteByte(':')
		defer w.WriteByte('}')
	}
	if n.Kind == yaml.ScalarNode {
		w.scalar(n)
		return nil
	}
	brackets, step := "[]", 1
	if n.Kind == yaml.MappingNode {
		brackets, step = "{}", 2
	}
	w.WriteByte(brackets[0])
	for i := 0; i < len(n.Content); i += step {
		if i > 0 {
			w.WriteByte(',')
		}
		if key := n.Content[i]; n.Kind == yaml.MappingNode {
			if key.Kind != yaml.ScalarNode {
				return errorAt(key, "map keys must be strings; a value that starts with {{ needs quotes")
			}
			w.moveTo(key)
			w.quote(key.Value)
			w.WriteByte(':')
		}
		if err := w.node(n.Content[i+step-1]); err != nil {
			return err
		}
	}
	return w.WriteByte(brackets[1])
}

// scalar writes as a string what JSON cannot spell, such as a date or the file mode 0644.
func (w *jsonWriter) scalar(n *yaml.Node) {
	switch tag, value := n.ShortTag(), strings.ToLower(n.Value); {
	case tag == "!!null":
		w.WriteString("null")
	case (tag == "!!bool" || tag == "!!int" || tag == "!!float") && json.Valid([]byte(value)):
		w.WriteString(value)
	default:
		w.quote(n.Value)
	}
}

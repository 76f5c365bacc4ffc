// Package yamltext reads documents that may be JSON or YAML.
//
// A library parses the YAML. This package adds what textfile gives JSON: errors of the type *textfile.Error, with the
// line of the mistake and its likely cause. It also bounds the growth that aliases cause. Most callers need ToJSON.
package yamltext

import (
	"cmp"
	"io"
	"reflect"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"eucad/store/base/lazy"
	"eucad/store/base/textfile"
)

// IsJSON reports whether a text is meant to be a JSON object, even if it is malformed. A YAML map in flow style differs
// in the quotes of its first key.
func IsJSON(text string) bool {
	text = textfile.Trim(text)
	if strings.HasPrefix(text, "//") || strings.HasPrefix(text, "/*") {
		return strings.HasSuffix(text, "}") && strings.Contains(text, "\n{")
	}
	return strings.HasPrefix(text, "{") && !flowMap.MatchString(text)
}

var (
	flowMap = lazy.Regexp(`\A\{\s*(#.*\s+)*['\w]`)

	// The library refuses these two, though they are valid and change nothing.
	version12 = lazy.Regexp(`\A((?:\s|#.*\n)*%YAML +1\.)2\b`)
	tabLine   = lazy.Regexp(`(?m)^\t[ \t]*(\r?)$`)
)

// Parse returns the root of the only YAML document of a text, or nil if it has none that is not empty.
func Parse(text string) (root *yaml.Node, _ error) {
	if strings.Contains(text, "%YAML") {
		text = version12().ReplaceAllString(text, "${1}1")
	}
	if strings.HasPrefix(text, "\t") || strings.Contains(text, "\n\t") {
		text = tabLine().ReplaceAllString(text, "$1")
	}
	for d := yaml.NewDecoder(strings.NewReader(text)); ; {
		var doc yaml.Node
		switch err := d.Decode(&doc); {
		case err == io.EOF:
			return root, nil
		case err != nil:
			return nil, syntaxError(text, d, err)
		case doc.Content[0].Tag == "!!null" && doc.Content[0].Kind == yaml.ScalarNode:
		case root != nil:
			return nil, errorAt(&doc, "the text must be a single document")
		default:
			root = doc.Content[0]
		}
	}
}

func errorAt(n *yaml.Node, cause string) error {
	return textfile.Position{Line: n.Line}.Errorf("%s", cause)
}

func syntaxError(text string, d *yaml.Decoder, err error) error {
	cause, start := strings.TrimPrefix(err.Error(), "yaml: "), 0
	if rest, ok := strings.CutPrefix(cause, "line "); ok {
		var number string
		number, cause, _ = strings.Cut(rest, ": ")
		start, _ = strconv.Atoi(number)
	}
	at, line, n := stoppedAt(d), "", 0
	for l := range strings.Lines(text) {
		if n++; n == at.Line {
			line = l
		}
	}
	found := []rune(line)
	switch {
	case strings.Contains(cause, "control characters"):
		i := strings.IndexFunc(text, isControl)
		at.Line = 1 + strings.Count(text[:max(i, 0)], "\n")
	case strings.Contains(cause, "expected ':'"), strings.Contains(cause, "end of stream"),
		strings.Contains(cause, "anchor"), line == "":
		at.Line = start // the mistake is where the key or the quote begins
	case strings.HasPrefix(strings.TrimLeft(line, " "), "\t"):
		cause = "indent with spaces, not tabs"
	case at.Column <= len(found) && found[at.Column-1] == '?':
		cause = "a value with ? needs quotes inside [ ] or { }"
	case strings.HasPrefix(cause, "mapping values"):
		// A no-break space after a colon makes the line a scalar, which continues up to the next key.
		if stray := (textfile.File{Text: text}).Stray(max(at.Line-3, 1), at.Line-1); stray != nil {
			cause += "; check " + stray.Error()
		}
	case strings.HasSuffix(cause, "expected key"), strings.HasSuffix(cause, "'-' indicator"):
		cause += "; check the indentation and the quotes"
	}
	return textfile.Position{Line: cmp.Or(at.Line, start)}.Errorf("%.200s", cause)
}

func isControl(r rune) bool {
	return r < ' ' && !strings.ContainsRune("\t\r\n", r) || r >= 0x7f && r < 0xa0 && r != 0x85
}

// stoppedAt returns where a decoder has failed. The library keeps that private, and reports the start of the enclosing
// block, which is often line 1. The result is zero if the library's fields change.
func stoppedAt(d *yaml.Decoder) textfile.Position {
	read := func(last string) int {
		v := reflect.ValueOf(d)
		for _, name := range []string{"parser", "parser", "problem_mark", last} {
			if v = reflect.Indirect(v); v.Kind() != reflect.Struct {
				return 0
			}
			v = v.FieldByName(name)
		}
		if !v.CanInt() {
			return 0
		}
		return int(v.Int()) + 1
	}
	return textfile.Position{Line: read("line"), Column: max(read("column"), 1)}
}

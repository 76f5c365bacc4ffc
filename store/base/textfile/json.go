package textfile

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// A Document locates the values of a decoded JSON file.
type Document struct {
	name  string
	lines map[jsontext.Pointer]int // in lower case, because fields match in any case
}

// At returns the line of the value at a path of keys and indexes, such as At("Prices", 2, "Type").
// If the file has no such value, it returns the line of the nearest enclosing one.
func (d *Document) At(path ...any) Position {
	at := Position{File: d.name}
	var p jsontext.Pointer
	for _, step := range path {
		p = p.AppendToken(strings.ToLower(fmt.Sprint(step)))
		at.Line = cmp.Or(d.lines[p], at.Line)
	}
	return at
}

// These limits keep the cost of locate linear in the size of the file.
const (
	maxPathSteps = 3
	maxPathBytes = 256
)

// locate notes the lines of the valid value that in is about to read, and of the values inside it.
func (d *Document) locate(in *jsontext.Decoder, at jsontext.Pointer, line func() int) {
	kind := in.PeekKind()
	if kind != '{' && kind != '[' || in.StackDepth() == maxPathSteps || len(at) > maxPathBytes {
		in.SkipValue()
		d.lines[at] = line()
		return
	}
	in.ReadToken()
	d.lines[at] = line()
	for i := 0; !slices.Contains([]jsontext.Kind{'}', ']', 0}, in.PeekKind()); i++ {
		step := strconv.Itoa(i)
		if kind == '{' {
			key, _ := in.ReadToken()
			step = strings.ToLower(key.String())
		}
		d.locate(in, at.AppendToken(step), line)
	}
	in.ReadToken()
}

// JSON decodes the file into v. It refuses unknown fields, repeated keys and text after the value.
func (f File) JSON(v any) (*Document, error) {
	d, rest, err := f.NextJSON(v)
	if err == nil {
		err = rest.checkEnd(0)
	}
	return d, err
}

// NextJSON is JSON for a file of several values. It returns the text after the first, whose lines keep their numbers.
func (f File) NextJSON(v any) (_ *Document, rest File, _ error) {
	in := jsontext.NewDecoder(strings.NewReader(f.Text))
	err := json.UnmarshalDecode(in, v, json.RejectUnknownMembers(true), json.MatchCaseInsensitiveNames(true))
	if e, ok := errors.AsType[*json.SemanticError](err); ok {
		at, name := f.position(int(e.ByteOffset)), e.JSONPointer.LastToken()
		if errors.Is(err, json.ErrUnknownName) {
			return nil, rest, at.Errorf("unknown field %.60q", name)
		}
		return nil, rest, wrongType(at, name, e.GoType)
	} else if err != nil {
		return nil, rest, f.syntaxError(err)
	}
	end := f.position(int(in.InputOffset()))
	rest = File{f.Name, strings.Repeat("\n", end.Line-1) + strings.Repeat(" ", end.Column-1) + f.Text[in.InputOffset():]}
	d, line, counted := &Document{f.Name, map[jsontext.Pointer]int{}}, 1, int64(0)
	in.Reset(strings.NewReader(f.Text))
	d.locate(in, "", func() int {
		line, counted = line+strings.Count(f.Text[counted:in.InputOffset()], "\n"), in.InputOffset()
		return line
	})
	return d, rest, nil
}

// checkEnd refuses anything but white space after an offset.
func (f File) checkEnd(offset int) error {
	rest := strings.TrimLeft(f.Text[offset:], " \t\r\n")
	if rest == "" {
		return nil
	}
	return f.position(len(f.Text)-len(rest)).Errorf("unexpected text after the end of the JSON value: %.1q", rest)
}

// wrongType words an error about valid JSON without Go's type names.
func wrongType(at Position, name string, t reflect.Type) error {
	want := "an object in { }"
	switch k := t.Kind(); {
	case k == reflect.Bool:
		want = "true or false"
	case k == reflect.String:
		want = "a string in double quotes"
	case k == reflect.Float32 || k == reflect.Float64:
		want = "a number without quotes"
	case k >= reflect.Int && k <= reflect.Uint64:
		want = "a whole number without quotes, point or exponent"
	case k == reflect.Slice || k == reflect.Array:
		want = "a list in [ ]"
	}
	return Position{File: at.File, Line: at.Line}.Errorf("%.60s must be %s", cmp.Or(name, "the value"), want)
}

// syntaxError adds the position to an error of jsontext.
func (f File) syntaxError(err error) error {
	whole := Position{File: f.Name}
	e, ok := errors.AsType[*jsontext.SyntacticError](err)
	switch text := strings.TrimRight(f.Text, " \t\r\n"); {
	case CheckUTF8(text) != nil:
		return whole.Errorf("%w", CheckUTF8(text))
	case text == "":
		return whole.Errorf("empty; expected JSON")
	case !ok || errors.Is(err, io.ErrUnexpectedEOF):
		return f.position(len(text)).Errorf("the JSON ends too early; check for a missing }, ] or quote")
	}
	at, cause := f.position(int(e.ByteOffset)), e.Err.Error()
	switch {
	case errors.Is(err, jsontext.ErrDuplicateName):
		cause = fmt.Sprintf("%.60q appears twice in one object", e.JSONPointer.LastToken())
	case cause == "invalid character ',' at start of value": // the commonest mistake
		cause = "extra or trailing comma; remove it"
	}
	return at.Errorf("%s", cause)
}

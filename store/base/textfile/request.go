package textfile

import (
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"io"
	"slices"
	"strings"
)

// An Option changes how Unmarshal decodes.
type Option int

// The options of Unmarshal.
const (
	ExactNumbers Option = iota // an interface gets a json.Number, not a float64
	KnownFields                // a struct must have a field for each key
)

// Unmarshal decodes the JSON document of an API request. It accepts what json.Unmarshal does, including repeated keys.
// Its errors name the cause and the place, as those of File.JSON do.
func Unmarshal(text string, v any, options ...Option) error {
	f, d := File{Text: text}, json.NewDecoder(strings.NewReader(text))
	if slices.Contains(options, ExactNumbers) {
		d.UseNumber()
	}
	if slices.Contains(options, KnownFields) {
		d.DisallowUnknownFields()
	}
	err := d.Decode(v)
	if _, syntax := errors.AsType[*json.SyntaxError](err); syntax || err == io.EOF || err == io.ErrUnexpectedEOF {
		// encoding/json would name only the first byte of a character such as “.
		in := jsontext.NewDecoder(strings.NewReader(text), jsontext.AllowDuplicateNames(true),
			jsontext.AllowInvalidUTF8(true))
		return f.syntaxError(in.SkipValue())
	}
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return wrongType(f.position(int(e.Offset)-1), e.Field[strings.LastIndexByte(e.Field, '.')+1:], e.Type)
	} else if err != nil {
		return Position{}.Errorf("%.300s", strings.TrimPrefix(err.Error(), "json: "))
	}
	return f.checkEnd(int(d.InputOffset()))
}

// CheckJSON is Unmarshal for a document whose content does not matter.
func CheckJSON(text string) error {
	if json.Valid([]byte(text)) {
		return nil
	}
	return Unmarshal(text, new(json.RawMessage))
}

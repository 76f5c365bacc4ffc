// Package textfile reads the text that people give eucad: operators' files, and the documents and pasted values of
// API requests.
//
// It accepts what editors and shells save: UTF-8, UTF-16 with a byte order mark, and LF, CRLF or CR line endings.
// Errors name the file and the line.
//
// An API stores and returns a JSON document as it was sent, so Unmarshal repairs nothing, and only names the mistake.
// Package yamltext reads documents that may also be YAML.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"
)

// MaxSize is the size limit of a file, in bytes. It keeps a disk image named by mistake out of memory.
const MaxSize = 4 << 20

// A File is a decoded text file.
type File struct {
	Name string // for messages
	Text string // UTF-8 with LF line endings and no byte order mark
}

// Read reads and decodes the file at path, which may be a pipe.
func Read(path string) (File, error) {
	f, err := os.Open(path)
	if err != nil {
		return File{}, err
	}
	defer f.Close()
	return Decode(path, f)
}

// ReadRegular is Read for files that a server reads repeatedly. It refuses pipes and devices, which could block.
func ReadRegular(path string) (File, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return File{}, Position{File: path}.Errorf("not a regular file")
	}
	return Read(path)
}

// Decode reads at most MaxSize bytes from r and decodes them. name identifies the input in errors.
func Decode(name string, r io.Reader) (File, error) {
	whole := Position{File: name}
	b, err := io.ReadAll(io.LimitReader(r, MaxSize+1))
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathErr.Err
	}
	if err != nil {
		return File{}, whole.Errorf("%w", err)
	}
	if len(b) > MaxSize {
		return File{}, whole.Errorf("larger than %d MiB, the limit for a text file", MaxSize>>20)
	}
	text, err := decode(b)
	if err != nil {
		return File{}, whole.Errorf("%w", err)
	}
	return File{Name: name, Text: text}, nil
}

// ReadFirstLine returns the first line of r that is neither blank nor a comment, or "" if there is none.
// It does not wait for the end of the input, so that a person can paste a line into a terminal.
func ReadFirstLine(name string, r io.Reader) (string, error) {
	const limit = 64 << 10
	buf := make([]byte, 0, limit)
	for {
		n, readErr := r.Read(buf[len(buf):limit])
		if buf = buf[:len(buf)+n]; readErr != nil && readErr != io.EOF {
			return "", Position{File: name}.Errorf("%w", readErr)
		}
		f, err := Decode(name, bytes.NewReader(buf))
		if readErr == nil { // the last line may be incomplete
			f.Text = f.Text[:strings.LastIndexByte(f.Text, '\n')+1]
		}
		switch lines := f.Lines(); {
		case len(buf) == limit:
			return "", Position{File: name}.Errorf("larger than %d KiB; expected a single line", limit>>10)
		case len(lines) > 0:
			return lines[0].Text, nil
		case readErr != nil:
			return "", err
		}
	}
}

// A Position is a place in a file. Line and Column start at 1, and are 0 if unknown.
type Position struct {
	File         string
	Line, Column int
}

// An Error is a mistake at a place in a text.
type Error struct {
	Position
	Cause error
}

// Errorf returns an *Error such as "hosts.txt: line 3: " followed by the formatted text.
func (p Position) Errorf(format string, args ...any) error {
	return &Error{p, fmt.Errorf(format, args...)}
}

func (e *Error) Unwrap() error { return e.Cause }

func (e *Error) Error() string {
	where := ""
	if e.File != "" {
		where = e.File + ": "
	}
	switch {
	case e.Column > 0:
		where += fmt.Sprintf("line %d, column %d: ", e.Line, e.Column)
	case e.Line > 0:
		where += fmt.Sprintf("line %d: ", e.Line)
	}
	return where + e.Cause.Error()
}

// position returns the position of a byte offset in the text.
func (f File) position(offset int) Position {
	before := f.Text[:max(0, min(offset, len(f.Text)))]
	start := strings.LastIndexByte(before, '\n') + 1
	return Position{f.Name, strings.Count(before, "\n") + 1, utf8.RuneCountInString(before[start:]) + 1}
}

// A Line is one line of a file, without surrounding white space.
type Line struct {
	Position
	Text string
}

// Lines returns the lines that are neither blank nor start with #.
func (f File) Lines() (lines []Line) {
	n := 0
	for text := range strings.Lines(f.Text) {
		n++
		if text = strings.TrimSpace(text); text != "" && text[0] != '#' {
			lines = append(lines, Line{Position{File: f.Name, Line: n}, text})
		}
	}
	return lines
}

// Fields splits a line at white space, up to the first #. It refuses invisible characters, which make a
// name differ from what the operator sees.
func (l Line) Fields() ([]string, error) {
	text, _, _ := strings.Cut(l.Text, "#")
	for _, r := range text {
		if !unicode.IsGraphic(r) && !unicode.IsSpace(r) {
			return nil, l.Errorf("invisible character %U; type the line again", r)
		}
	}
	return strings.Fields(text), nil
}

package trace

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"

	"golang.org/x/text/transform"

	"eucad/hyper/disk"
	"eucad/store/base/textfile"
)

const (
	maxLine = 64 << 10

	// spreadsheetRows is where Excel and LibreOffice stop loading a file.
	spreadsheetRows = 1 << 20

	sqliteMagic = "SQLite format 3\x00"
)

// A text is a file that is read line by line. Unlike a textfile.File it has no size limit and may be compressed.
type text struct {
	textfile.Position // of the last line read
	numbers

	lines   *bufio.Scanner
	packing string // the name of the compression, if any
	stopped func() error

	onComment func(line string) // optional; words calls it
	again     string            // if not empty, the last line, which next returns once more
}

// fromText adapts the parser of a text format.
func fromText(parse func(*text, *Reader) error) func(context.Context, string, *Reader) error {
	return func(ctx context.Context, path string, r *Reader) (err error) {
		r.SHA256, err = readFile(ctx, path, func(t *text) error {
			err := parse(t, r)
			if t.Line == spreadsheetRows {
				r.note(0, "the file has exactly 1,048,576 lines; a spreadsheet may have cut it off")
			}
			if t.exponentLine > 0 {
				r.note(0, fmt.Sprintf("line %d has a number such as 1.2E+07; a spreadsheet may have rounded it",
					t.exponentLine))
			}
			return err
		})
		return err
	}
}

// readFile hashes the file as it parses it, because a pipe can be read only once.
func readFile(ctx context.Context, path string, parse func(*text) error) (sum []byte, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	defer context.AfterFunc(ctx, func() { f.Close() })() // a pipe may block
	hash := sha256.New()
	if err := readText(ctx, path, io.TeeReader(f, hash), parse); err != nil {
		return nil, err
	}
	_, err = io.Copy(hash, f) // whatever follows a compressed stream
	return hash.Sum(nil), err
}

// readText decodes in and passes it to parse, which returns io.EOF or nil at the end.
func readText(ctx context.Context, name string, in io.Reader, parse func(*text) error) error {
	t := &text{Position: textfile.Position{File: name}, stopped: ctx.Err}
	t.usualMark = '.'
	content, packing, err := disk.Decompress(ctx, in)
	if t.packing = packing; err != nil {
		return t.readError(err)
	}
	defer content.Close()
	buffered := bufio.NewReaderSize(content, maxLine)
	start, err := buffered.Peek(512)
	if err != nil && err != io.EOF {
		return t.readError(err)
	}
	decoded, err := decode(buffered, string(start))
	if err != nil {
		return t.Errorf("%w", err)
	}
	t.lines = bufio.NewScanner(decoded)
	t.lines.Buffer(make([]byte, maxLine), maxLine)
	t.lines.Split(splitLines)
	if err := parse(t); err != nil && err != io.EOF {
		return err
	}
	return t.checkMarks()
}

// decode returns r as UTF-8, or says what the file is instead of text.
func decode(r io.Reader, start string) (io.Reader, error) {
	has := func(prefix string) bool { return strings.HasPrefix(start, prefix) }
	switch {
	case has("PK\x03\x04"):
		return nil, errors.New("this is a spreadsheet (.xlsx, .ods) or a zip archive; save it as CSV, or unzip it")
	case has("\xd0\xcf\x11\xe0"):
		return nil, errors.New("this is an Excel workbook (.xls); save it as CSV")
	case has(sqliteMagic):
		return nil, errors.New("this is an SQLite database; Azure's packing trace needs --format azure-packing")
	case len(start) > 262 && start[257:262] == "ustar":
		return nil, errors.New("this is a tar archive; extract the trace from it")
	}
	return transform.NewReader(r, textfile.Decoder()), nil
}

// splitLines splits at LF, CRLF and CR.
func splitLines(data []byte, atEOF bool) (advance int, line []byte, err error) {
	n := bytes.IndexAny(data, "\r\n")
	switch {
	case n < 0 && atEOF && len(data) > 0:
		return len(data), data, nil
	case n < 0, data[n] == '\r' && n+1 == len(data) && !atEOF:
		return 0, nil, nil
	case bytes.HasPrefix(data[n:], []byte("\r\n")):
		return n + 2, data[:n], nil
	}
	return n + 1, data[:n], nil
}

// next returns the next line, or io.EOF.
func (t *text) next() (string, error) {
	if line := t.again; line != "" {
		t.again = ""
		return line, nil
	}
	more := t.lines.Scan()
	// The error comes first, because the last line before it may be incomplete.
	if err := t.lines.Err(); err != nil || t.stopped() != nil {
		return "", t.readError(err)
	}
	if !more {
		return "", io.EOF
	}
	t.Line++
	line := t.lines.Text()
	// Nothing depends on the letters of a comment, and published traces name their authors in any encoding.
	isComment := strings.HasPrefix(line, "#") || t.onComment != nil && strings.HasPrefix(line, ";")
	if at := textfile.IndexMisread(line); at >= 0 && (line[at] == 0 || !isComment) {
		return "", t.Errorf("%w", textfile.ErrNotUTF8)
	}
	// Concatenated files have byte order marks in the middle. DOS tools end a file with Ctrl-Z.
	return strings.TrimSuffix(strings.TrimPrefix(line, "\ufeff"), "\x1a"), nil
}

func (t *text) readError(err error) error {
	whole := textfile.Position{File: t.File}
	switch {
	case t.stopped() != nil:
		return t.stopped()
	case errors.Is(err, bufio.ErrTooLong):
		t.Line++
		return t.Errorf("longer than %d KiB", maxLine>>10)
	case t.packing != "":
		return whole.Errorf("the %s stream is truncated or damaged (%v)", t.packing, err)
	}
	if path, ok := errors.AsType[*os.PathError](err); ok {
		err = path.Err
	}
	return whole.Errorf("%w", err)
}

// words returns the next line that has any, split at white space. It skips lines that start with comment.
func (t *text) words(comment string) ([]string, error) {
	for {
		line, err := t.next()
		if err != nil {
			return nil, err
		}
		switch {
		case isBlank(line):
		case !strings.HasPrefix(strings.TrimLeft(line, " \t\""), comment):
			return strings.Fields(line), nil
		case t.onComment != nil:
			t.onComment(line)
		}
	}
}

// isBlank reports whether a line is empty, or an empty row of a spreadsheet.
func isBlank(line string) bool {
	blank := func(r rune) bool { return unicode.IsSpace(r) || r == ',' || r == ';' || r == '"' }
	return strings.TrimLeftFunc(line, blank) == ""
}

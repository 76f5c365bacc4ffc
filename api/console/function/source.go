package function

import (
	"archive/zip"
	"bytes"
	"cmp"
	"io"
	"path"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"eucad/api/console/ui"
	"eucad/store/cloud"
)

const (
	maxEditedZip  = 3 << 20   // as in AWS's console
	maxEditedFile = 128 << 10 // so that it fits a posted form, also if every byte is escaped
)

// A source is the handler's file in a ZIP file.
type source struct {
	archive *zip.Reader
	file    *zip.File
	text    string // with LF at the ends of lines
	crlf    bool   // the file has CRLF there
}

// newSource returns that of an archive with one empty file.
func newSource(name string) *source {
	file := &zip.File{FileHeader: zip.FileHeader{Name: name}}
	file.SetMode(0o644)
	return &source{archive: &zip.Reader{File: []*zip.File{file}}, file: file}
}

// notEditable is the code of the errors that say why a function's code needs another editor.
const notEditable = "UnsupportedOperation"

// handlerFiles returns the files in which a runtime looks for a handler, in its order.
func handlerFiles(runtime, handler string) []string {
	dir, base := path.Split(handler)
	base, _, _ = strings.Cut(base, ".")
	switch module := path.Join(dir, base); {
	case strings.HasPrefix(runtime, "python"):
		module, _, _ = strings.CutLast(handler, ".")
		module = path.Clean(strings.ReplaceAll(module, ".", "/"))
		return []string{module + "/__init__.py", module + ".py"}
	case strings.HasPrefix(runtime, "nodejs"):
		return []string{module, module + ".js", module + ".mjs", module + ".cjs"}
	default:
		return []string{module + ".sh", "bootstrap"}
	}
}

// find returns the first of some files that an archive has, or nil. Of entries with one name, the last one counts.
func find(archive *zip.Reader, names []string) *zip.File {
	for _, name := range names {
		for _, f := range slices.Backward(archive.File) {
			if path.Clean(strings.ReplaceAll(f.Name, `\`, "/")) == name && !f.Mode().IsDir() {
				return f
			}
		}
	}
	return nil
}

func openSource(data []byte, runtime, handler string) (*source, error) {
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return nil, err
	}
	left := uint64(len(data))
	for _, f := range archive.File {
		if f.CompressedSize64 > left { // a copy could be thousands of times as large
			return nil, cloud.Faultf(notEditable, "The entries of the ZIP file overlap.")
		}
		left -= f.CompressedSize64
	}
	s := &source{archive: archive, file: find(archive, handlerFiles(runtime, handler))}
	switch {
	case s.file == nil:
		return nil, cloud.Faultf(notEditable, "The ZIP file has no file for the handler %s.", handler)
	case s.file.UncompressedSize64 > maxEditedFile:
		return nil, cloud.Faultf(notEditable, "%s is larger than %s.", s.file.Name, ui.Bytes(maxEditedFile).Text)
	}
	return s, s.read()
}

// read refuses a file that a text area would change.
func (s *source) read() error {
	r, err := s.file.Open()
	var content []byte
	if err == nil {
		content, err = io.ReadAll(r) // package zip stops at the stated size
		r.Close()
	}
	s.text, s.crlf = strings.ReplaceAll(string(content), "\r\n", "\n"), bytes.Contains(content, []byte("\r\n"))
	switch {
	case err != nil:
		return cloud.Faultf(notEditable, "%s cannot be unzipped.", s.file.Name)
	case !s.file.Mode().IsRegular() || !utf8.Valid(content) || bytes.IndexByte(content, 0) >= 0:
		return cloud.Faultf(notEditable, "%s is not a text file in UTF-8.", s.file.Name)
	case strings.Contains(s.text, "\r") || s.encode(s.text) != string(content):
		return cloud.Faultf(notEditable, "%s has several kinds of line ends, which a browser would change.", s.file.Name)
	}
	return nil
}

// encode gives a text the file's line ends.
func (s *source) encode(text string) string {
	if s.crlf {
		return strings.ReplaceAll(text, "\n", "\r\n")
	}
	return text
}

// with returns the ZIP file with another text in the handler's file. Every entry keeps its place and its mode.
func (s *source) with(text string, now time.Time) ([]byte, error) {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	err := w.SetComment(s.archive.Comment)
	for _, f := range s.archive.File {
		switch {
		case f == s.file:
			err = cmp.Or(err, rewrite(w, f, s.encode(text), now))
		case strings.HasSuffix(f.Name, "/"): // Copy refuses a directory that its tool has compressed
			err = cmp.Or(err, rewrite(w, f, "", f.Modified))
		default:
			err = cmp.Or(err, w.Copy(f))
		}
	}
	err = cmp.Or(err, w.Close())
	return b.Bytes(), err
}

func rewrite(w *zip.Writer, f *zip.File, content string, modified time.Time) error {
	to, err := w.CreateHeader(&zip.FileHeader{Name: f.Name, Comment: f.Comment, NonUTF8: f.NonUTF8, Method: zip.Deflate,
		CreatorVersion: f.CreatorVersion, ExternalAttrs: f.ExternalAttrs, Modified: modified})
	if err == nil {
		_, err = io.WriteString(to, content)
	}
	return err
}

package textfile

import (
	"bytes"
	"errors"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const (
	byteOrderMark = "\ufeff"
	misreadMark   = "ï»¿" // as a client sends it that has read the file as Windows-1252
)

// CR CR LF results when a CRLF file is converted to CRLF a second time.
var lineEndings = strings.NewReplacer("\r\r\n", "\n", "\r\n", "\n", "\r", "\n")

// ErrNotUTF8 is the cause of the error for a text in another encoding.
var ErrNotUTF8 = errors.New("not UTF-8 text; save it as UTF-8")

// Decoder converts UTF-16 that starts with a byte order mark to UTF-8, and removes any leading mark. Other bytes pass
// unchanged, so the result needs IndexMisread.
func Decoder() transform.Transformer { return unicode.BOMOverride(transform.Nop) }

// IndexMisread returns the offset of the first character that shows a wrong encoding, or -1. Windows-1252 leaves
// invalid bytes, damaged UTF-16 leaves U+FFFD, and UTF-32 or UTF-16 without a mark leaves NUL.
func IndexMisread(text string) int { return strings.IndexAny(text, "\x00\ufffd") }

// ToUTF8 converts the encoding of a file, and removes a leading byte order mark. Unlike Decode, it changes nothing
// else.
func ToUTF8(b []byte) (string, error) {
	text, _, err := transform.String(Decoder(), string(b))
	if err != nil {
		return "", err
	}
	at := IndexMisread(text)
	if utf8.Valid(b) { // it can have U+FFFD like any other character
		at = bytes.IndexByte(b, 0)
	}
	// "echo x >> file" appends UTF-8, which reads as CJK characters in UTF-16.
	if at < 0 && bytes.HasSuffix(b, []byte("\n")) && !strings.HasSuffix(text, "\n") {
		at = len(text)
	}
	if at >= 0 {
		return "", &Error{Position{Line: File{Text: text}.position(at).Line}, ErrNotUTF8}
	}
	return strings.TrimPrefix(text, misreadMark), nil
}

// decode converts the bytes of a file to the form of File.Text.
func decode(b []byte) (string, error) {
	text, err := ToUTF8(b)
	switch {
	case err != nil:
		return "", err
	case strings.HasPrefix(text, `{\rtf`):
		return "", errors.New("this is a rich text (RTF) document; save it as plain text")
	}
	// Concatenated files have byte order marks in the middle. DOS tools end a file with Ctrl-Z.
	text = strings.TrimRight(strings.ReplaceAll(text, byteOrderMark, ""), "\x1a")
	return lineEndings.Replace(text), nil
}

// CheckUTF8 names the cause if a file that was sent to an API has a byte order mark or is in UTF-16. It is for
// documents that are stored and returned as sent, and so cannot be decoded.
func CheckUTF8(text string) error {
	switch {
	case strings.HasPrefix(text, byteOrderMark), strings.HasPrefix(text, misreadMark):
		return errors.New("the text starts with a byte order mark; save it as UTF-8 without one")
	case strings.Contains(text[:min(len(text), 8)], "\x00"):
		return errors.New("the text is in UTF-16 or is binary; save it as UTF-8 without a byte order mark")
	}
	return nil
}

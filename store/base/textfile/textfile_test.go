package textfile

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
	"unicode/utf16"
	"unicode/utf8"
)

func encode(order binary.ByteOrder, units any) string {
	b, _ := binary.Append(nil, order, units)
	return string(b)
}

func inUTF16(order binary.ByteOrder, s string) string { return encode(order, utf16.Encode([]rune(s))) }

func TestEncodingsAndLineEndings(t *testing.T) {
	t.Parallel()
	const want = "# Zürich €\nnode1 😀\n\nnode2\n"
	for _, ending := range []string{"\n", "\r\n", "\r", "\r\r\n"} {
		for _, mark := range []string{"", byteOrderMark} {
			text := mark + strings.ReplaceAll(want, "\n", ending)
			for name, in := range map[string]string{
				"UTF-8":        text,
				"Ctrl-Z":       text + "\x1a",
				"concatenated": strings.Replace(text, "node2", byteOrderMark+"node2", 1),
				"UTF-16LE":     inUTF16(binary.LittleEndian, byteOrderMark+text),
				"UTF-16BE":     inUTF16(binary.BigEndian, byteOrderMark+text),
			} {
				if f, err := Decode("f", strings.NewReader(in)); err != nil || f.Text != want {
					t.Errorf("%s, mark %q, ending %q: got %q, %v", name, mark, ending, f.Text, err)
				}
			}
		}
	}
}

func TestRefusedContent(t *testing.T) {
	t.Parallel()
	saved := inUTF16(binary.LittleEndian, byteOrderMark+"node1\r\n")
	for in, want := range map[string]string{
		"\x7fELF\x02\x01\x01\x00\x00": "f: line 1: not UTF-8 text",
		`{\rtf1\ansi node1}`:          "rich text",
		"node1\n# Z\xfcrich\n":        "f: line 2: not UTF-8 text; save it as UTF-8",
		saved[2:]:                     "not UTF-8",
		saved[:len(saved)-1]:          "not UTF-8",
		saved + "node2\n":             "line 2: not UTF-8",
		encode(binary.LittleEndian, []rune(byteOrderMark+"node1")): "not UTF-8",
	} {
		if _, err := Decode("f", strings.NewReader(in)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %s", in, err, want)
		}
	}
}

func TestRefusedFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	huge, pipe := filepath.Join(dir, "huge"), filepath.Join(dir, "pipe")
	if err := errors.Join(os.WriteFile(huge, nil, 0o600), os.Truncate(huge, 1<<40),
		syscall.Mkfifo(pipe, 0o600)); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{huge: "larger than 4 MiB", "/dev/zero": "larger than", dir: "directory"} {
		if _, err := Read(path); !strings.Contains(fmt.Sprint(err), want) || !strings.Contains(err.Error(), path) {
			t.Errorf("%s: got %v, want %s", path, err, want)
		}
	}
	if _, err := ReadRegular(pipe); !strings.Contains(fmt.Sprint(err), "not a regular file") {
		t.Errorf("a pipe without a writer: %v", err)
	}
	if _, err := ReadRegular(filepath.Join(dir, "missing")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
}

func TestLinesAndFields(t *testing.T) {
	t.Parallel()
	var got []string
	for _, line := range (File{"f", "\n # title\na\u00a0b\tc # d\u200b\n\ne\u200bf"}).Lines() {
		fields, err := line.Fields()
		got = append(got, fmt.Sprint(line.Line, fields, err))
	}
	want := "3 [a b c] <nil>|5 [] f: line 5: invisible character U+200B; type the line again"
	if strings.Join(got, "|") != want {
		t.Errorf("got %q", got)
	}
}

func TestReadFirstLine(t *testing.T) {
	t.Parallel()
	waiting := iotest.ErrReader(errors.New("read past the line"))
	for name, r := range map[string]io.Reader{
		"no line ending": strings.NewReader("\n\n token"),
		"pasted":         io.MultiReader(strings.NewReader("\n# note\nto"), strings.NewReader("ken\n"), waiting),
		"UTF-16":         iotest.OneByteReader(strings.NewReader(inUTF16(binary.LittleEndian, "\ufeff\r\ntoken\r\n"))),
	} {
		if got, err := ReadFirstLine("f", r); got != "token" || err != nil {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
	if _, err := ReadFirstLine("f", rand.Reader); !strings.Contains(fmt.Sprint(err), "larger than 64 KiB") {
		t.Errorf("endless input: %v", err)
	}
}

func FuzzDecode(f *testing.F) {
	for _, seed := range []string{"a b\r\n# c", "\xff\xfea\x00\n\x00", "\x00a", "a\x00\x00\x00", "\xef\xbb\xbf\x81\x1a"} {
		f.Add(seed)
	}
	f.Add(misreadMark + misreadMark) // each decoding removes one
	f.Fuzz(func(t *testing.T, in string) {
		file, err := Decode("f", strings.NewReader(in))
		if err != nil || strings.Contains(file.Text, "\ufffd") { // in UTF-16 it is a sign of damage
			return
		}
		if !utf8.ValidString(file.Text) || strings.ContainsAny(file.Text, "\r\x00"+byteOrderMark) {
			t.Fatalf("%q decodes to %q", in, file.Text)
		}
		again, err := Decode("f", strings.NewReader(inUTF16(binary.BigEndian, byteOrderMark+file.Text+"\n")))
		if err != nil || again.Text != strings.TrimPrefix(file.Text, misreadMark)+"\n" {
			t.Fatalf("%q as UTF-16 decodes to %q, %v", file.Text, again.Text, err)
		}
	})
}

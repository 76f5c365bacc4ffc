package worker

import (
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// archive zips pairs of names and contents. Content that starts with "->" makes a link. Names without a dot are
// executable.
func archive(files ...string) []byte {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for i := 0; i < len(files); i += 2 {
		h := &zip.FileHeader{Name: files[i]}
		content, isLink := strings.CutPrefix(files[i+1], "->")
		switch {
		case isLink:
			h.SetMode(fs.ModeSymlink | 0o777)
		case strings.Contains(h.Name, "."):
			h.SetMode(0o600)
		default:
			h.SetMode(fs.ModeSetuid | 0o700)
		}
		w, _ := z.CreateHeader(h)
		io.WriteString(w, content)
	}
	z.Close()
	return b.Bytes()
}

// claiming returns an archive whose one file has 100 bytes, but claims to have size.
func claiming(size uint64) []byte {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	w, _ := z.CreateRaw(&zip.FileHeader{Name: "bomb", CompressedSize64: 100, UncompressedSize64: size})
	w.Write(make([]byte, 100))
	z.Close()
	return b.Bytes()
}

func unpackBytes(u *unpacker, dir string, b []byte) error {
	return u.unpack(dir, bytes.NewReader(b), int64(len(b)))
}

func TestCheckArchive(t *testing.T) {
	t.Parallel()
	elf := "\x7fELF" + strings.Repeat("\x00", 14)
	for _, tt := range []struct {
		name            string
		in              []byte
		size            int64
		native, refused bool
	}{
		{"plain", archive("./a.py", "12", `dir\b.py`, "345"), 5, false, false},
		{"x86-64", archive("a.so", elf+"\x3e\x00"), 20, false, false},
		{"arm64", archive("a.so", elf+"\xb7\x00", "b.py", ""), 20, true, false},
		{"large", claiming(1 << 40), 1 << 40, false, false},
		{"no ZIP", []byte("print(1)"), 0, false, true},
		{"parent", archive("a/../../b", ""), 0, false, true},
		{"parent on Windows", archive(`..\b`, ""), 0, false, true},
		{"absolute", archive("/etc/passwd", ""), 0, false, true},
	} {
		size, native, err := CheckArchive(bytes.NewReader(tt.in), int64(len(tt.in)))
		if size != tt.size || native != tt.native || (err != nil) != tt.refused {
			t.Errorf("%s: got %d, %v, %v; want %d, %v, refused: %v", tt.name, size, native, err, tt.size, tt.native,
				tt.refused)
		}
	}
}

func TestUnpack(t *testing.T) {
	t.Parallel()
	dir, u := t.TempDir(), new(unpacker)
	err := errors.Join(unpackBytes(u, dir, archive("bin/tool", "old", "lib/a.txt", "a", "link", "->lib/a.txt")),
		unpackBytes(u, dir, archive("bin/", "", "bin/tool", "new")))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"bin/tool": "-rwx new", "link": "-rw- a"} {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		info, _ := os.Stat(filepath.Join(dir, name))
		if got := info.Mode().String()[:4] + " " + string(content); got != want {
			t.Errorf("%s = %q, want %q", name, got, want)
		}
	}
}

func TestUnpackLimits(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		u  *unpacker
		in []byte
	}{
		"too large":             {&unpacker{}, claiming(1 << 63)},
		"larger than it claims": {&unpacker{}, claiming(10)},
		"too large with layers": {&unpacker{bytes: maxUnzipped}, archive("a", "1")},
		"implied directories":   {&unpacker{files: maxFiles - 3}, archive("a/b/c/d", "")},
		"through a link":        {&unpacker{}, archive("up", "->..", "up/file", "")},
	} {
		if unpackBytes(tt.u, t.TempDir(), tt.in) == nil {
			t.Errorf("%s: unpacked", name)
		}
	}
}

func FuzzUnpack(f *testing.F) {
	f.Add(archive("a/b.py", "print(1)", "c", "->a", "c/d", ""))
	f.Add(archive("out", "->../outside", "out", "overwritten", "up", "->..", "up/outside", "overwritten"))
	f.Add(claiming(10))
	f.Fuzz(func(t *testing.T, in []byte) {
		parent := t.TempDir()
		dir := filepath.Join(parent, "task")
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		CheckArchive(bytes.NewReader(in), int64(len(in)))
		unpackBytes(&unpacker{bytes: maxUnzipped - 1<<20, files: maxFiles - 100}, dir, in)
		if entries, _ := os.ReadDir(parent); len(entries) != 1 {
			t.Errorf("files were written outside the directory: %v", entries)
		}
	})
}

package function

import (
	"archive/zip"
	"bytes"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/store/cloud"
)

type entry struct {
	name    string
	mode    fs.FileMode // 0 as from a system without modes
	content string
}

func archiveOf(entries ...entry) []byte {
	var b bytes.Buffer // which cannot fail
	w := zip.NewWriter(&b)
	for _, e := range entries {
		h := &zip.FileHeader{Name: e.name, Method: zip.Deflate}
		if e.mode != 0 {
			h.SetMode(e.mode)
		}
		to, _ := w.CreateHeader(h)
		io.WriteString(to, e.content)
	}
	w.Close()
	return b.Bytes()
}

func entriesOf(t *testing.T, data []byte) (all []entry) {
	t.Helper()
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range archive.File {
		e := entry{name: f.Name}
		if f.ExternalAttrs != 0 {
			e.mode = f.Mode()
		}
		r, _ := f.Open()
		content, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		e.content = string(content)
		all = append(all, e)
	}
	return all
}

func TestEditKeepsTheRest(t *testing.T) {
	t.Parallel()
	others := []entry{{"bin/", fs.ModeDir | 0o750, ""}, {"bin/tool", 0o755, "\x00\xff"}, {"plain", 0, "ü"},
		{"link", fs.ModeSymlink | 0o777, "bin/tool"}, {"app/main.py", 0o600, "an earlier entry with this name"}}
	for _, tt := range []struct {
		runtime, handler string
		file             entry
		want             string
	}{
		{"python3.13", "app.main.run", entry{"app/main.py", 0o640, "old\n"}, "\tnew é\n"},
		{"python3.13", "app/main.run", entry{`app\main.py`, 0, "old\r\nlines"}, "\tnew é\r\n"},
		{"nodejs26.x", "v1.2/index.api.get", entry{"./v1.2/index.mjs", 0o644, ""}, "\tnew é\n"},
		{"provided.al2023", "unused", entry{"bootstrap", 0o755, "#!/bin/sh\n"}, "\tnew é\n"},
	} {
		all := append(slices.Clone(others), tt.file)
		s, err := openSource(archiveOf(all...), tt.runtime, tt.handler)
		if err != nil {
			t.Fatalf("%s: %v", tt.handler, err)
		}
		data, err := s.with("\tnew é\n", time.Now())
		all[len(others)].content = tt.want
		if got := entriesOf(t, data); err != nil || !slices.Equal(got, all) {
			t.Errorf("%s: got %#v, %v, want %#v", tt.handler, got, err, all)
		}
	}
}

func TestFilesThatCannotBeEdited(t *testing.T) {
	t.Parallel()
	overlapping := archiveOf(entry{"index.py", 0, "a"})
	overlapping[bytes.Index(overlapping, []byte("PK\x01\x02"))+22] = 1 // adds 64 KiB to its compressed size
	for want, data := range map[string][]byte{
		"no file for":     archiveOf(entry{"other.py", 0, ""}),
		"larger than":     archiveOf(entry{"index.py", 0, strings.Repeat("a", maxEditedFile+1)}),
		"not a text file": archiveOf(entry{"index.py", fs.ModeSymlink, "other.py"}),
		"in UTF-8":        archiveOf(entry{"index.py", 0, "caf\xe9"}),
		"line ends":       archiveOf(entry{"index.py", 0, "a\r\nb\n"}),
		"overlap":         overlapping,
	} {
		_, err := openSource(data, "python3.13", "index.handler")
		if cloud.FaultCode(err) != notEditable || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a refusal with %q", err, want)
		}
	}
}

func TestVariablesSurviveTheForm(t *testing.T) {
	t.Parallel()
	want := map[string]string{"EMPTY": "", "BLANKS": " a\t", "LINES": "a\r\nB=b", "QUOTED": `"a"`, "RUNE": "'a'",
		"JSON": `{"a": "é\n"}`, "OPEN": `"a`}
	if got, err := parseVariables(formatVariables(want)); err != nil || !maps.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

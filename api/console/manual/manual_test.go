package manual

import (
	"html"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"eucad/api/console/page"
	"eucad/api/console/ui"
)

// serve returns a function that requests a path from a console that has only the manual.
func serve(files fs.FS) func(path string) *httptest.ResponseRecorder {
	m := &page.Mux{Authenticate: func(*http.Request) (*page.Session, error) { return &page.Session{}, nil }}
	Register(m.Tenant(), files)
	return func(path string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		m.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		return w
	}
}

func TestPages(t *testing.T) {
	t.Parallel()
	get := serve(fstest.MapFS{"README.md": {}, "docs/a.svg": {Data: []byte("<svg/>")},
		"docs/examples/main.tf": {Data: []byte("a <b>")},
		"docs/a_guide.md": {Data: []byte("# Use `it`\n\n<!-- not run here -->\n\n<script>alert(1)</script>\n\n" +
			"## What's [new](../README.md), in `--x_y`?\n\n## Limits\n\n### Limits\n\n" +
			"[the *source*](../main.go) [AWS](https://example.com/a)\n\n| N |\n| ---: |\n| 1 |\n\n" +
			"1. Run:\n\n   ```sh real\n   cat <<END\n   ```\n\n   ```text output\n   done\n   ```\n")}})
	for _, tt := range []struct {
		path       string
		status     int
		has, lacks []string
	}{
		{"/manual/docs/a_guide.md", http.StatusOK,
			[]string{"<h1>Use it</h1>", `id="whats-new-in---x_y"`, `id="limits"`, `id="limits-1"`, `href="../README.md"`,
				"<p>the <em>source</em> <a", `href="https://example.com/a"`, `<td align="right">`,
				`Copy</button></figcaption><pre tabindex="0"><code>cat &lt;&lt;END` + "\n<", "Output</small>"},
			[]string{"not run here", "alert(1)", "main.go", "style=", `id="use-it"`}},
		{"/manual/search?q=CAT+limits", http.StatusOK,
			[]string{"Results: 1", `href="/manual/docs/a_guide.md#limits-1"`, "cat &lt;&lt;END"}, nil},
		{"/manual/search?q=script", http.StatusOK, []string{"&lt;script&gt;alert"}, []string{"not run here"}},
		{"/manual/search?q=absent", http.StatusOK, []string{"Nothing matches"}, nil},
		{"/manual/docs/examples/", http.StatusOK, []string{`href="/manual/docs/examples/main.tf"`}, nil},
		{"/manual/docs/examples/main.tf", http.StatusOK, []string{"a &lt;b&gt;", `data-save="main.tf"`}, nil},
		{"/manual/docs/a.svg", http.StatusOK, []string{"<svg/>"}, []string{"<html"}},
		{"/manual/docs/b.svg", http.StatusNotFound, nil, nil},
		{"/manual/docs/no_guide.md", http.StatusNotFound, nil, nil},
		{"/manual/%2e%2e/README.md", http.StatusNotFound, nil, nil},
		{"/manual", http.StatusSeeOther, nil, nil},
	} {
		w := get(tt.path)
		if w.Code != tt.status {
			t.Errorf("%s: status %d, want %d", tt.path, w.Code, tt.status)
		}
		for _, want := range tt.has {
			if !strings.Contains(w.Body.String(), want) {
				t.Errorf("%s lacks %q: %s", tt.path, want, w.Body)
			}
		}
		for _, unwanted := range tt.lacks {
			if strings.Contains(w.Body.String(), unwanted) {
				t.Errorf("%s has %q", tt.path, unwanted)
			}
		}
	}
}

const root = "../../.."

// embedded returns the files that the binary has. Linking it would take too long.
func embedded(t *testing.T) fstest.MapFS {
	t.Helper()
	if _, err := os.Stat(root + "/main.go"); err != nil { // also tells go test that the result depends on it
		t.Fatal(err)
	}
	out, err := exec.Command("go", "list", "-find", "-f", `{{join .EmbedFiles "\n"}}`, root).Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	files := fstest.MapFS{}
	for name := range strings.FieldsSeq(string(out)) {
		content, err := os.ReadFile(path.Join(root, name))
		if err != nil {
			t.Fatal(err)
		}
		files[name] = &fstest.MapFile{Data: content}
	}
	return files
}

func TestBinaryHasTheManual(t *testing.T) {
	t.Parallel()
	out, err := exec.Command("git", "-C", root, "ls-files", "docs", ":(glob)*.md", ":!*/.gitignore").Output()
	if err != nil {
		t.Skipf("not in a git checkout: %v", err)
	}
	files := embedded(t)
	for name := range strings.FieldsSeq(string(out)) {
		if files[name] == nil {
			t.Errorf("the binary lacks %s: add a pattern for it in main.go", name)
		}
	}
}

var (
	reference = regexp.MustCompile(`<(?:a href|img src)="([^"]*)"`)
	id        = regexp.MustCompile(`<\w+ id="([^"]*)"`)
)

// TestLinksAndHelp follows each Help link of the console, and each link of the rendered pages.
func TestLinksAndHelp(t *testing.T) {
	t.Parallel()
	files := embedded(t)
	get := serve(files)
	links, ids := map[string][]string{}, map[string]bool{}
	for name := range files {
		from := ui.ManualPath + "/" + name
		if path.Ext(name) != ".md" {
			continue
		}
		body := get(from).Body.String()
		for _, m := range id.FindAllStringSubmatch(body, -1) {
			if ids[from+"#"+m[1]] {
				t.Errorf("the console uses the ID %q of a heading in %s", m[1], name)
			}
			ids[from+"#"+m[1]] = true
		}
		_, content, _ := strings.Cut(body, "<main")
		for _, m := range reference.FindAllStringSubmatch(content, -1) {
			links[from] = append(links[from], html.UnescapeString(m[1]))
		}
	}
	links["/"] = []string{(&ui.Frame{Path: "/"}).Help()}
	for _, menu := range (&ui.Viewer{Operator: true}).Menus() {
		for _, e := range menu.Entries {
			help := (&ui.Frame{Path: e.Path + "/detail"}).Help()
			if links[e.Path] = []string{help}; !strings.HasSuffix(help, e.Guide) {
				t.Errorf("the pages below %s have the guide %s, want %s", e.Path, help, e.Guide)
			}
		}
	}
	for from, targets := range links {
		for _, target := range targets {
			u, err := (&url.URL{Path: from}).Parse(target)
			if err != nil {
				t.Fatal(err)
			}
			_, err = fs.Stat(files, strings.TrimPrefix(path.Clean(u.Path), ui.ManualPath+"/"))
			if !u.IsAbs() && (err != nil || u.Fragment != "" && !ids[u.Path+"#"+u.Fragment]) {
				t.Errorf("%s links to %s, which the console does not serve", from, target)
			}
		}
	}
}

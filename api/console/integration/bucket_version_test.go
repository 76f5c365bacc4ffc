package integration

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
)

func TestObjectVersions(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	b.Get("/buckets/_create").Fill("Name", "notes").Press("Create").Lacks("Deleted objects").
		Click("Settings").Click("Edit versioning").Check("Enabled", true).Press("Save")
	const name = "a+b %41?#é.txt"
	content := "/buckets/notes/content?key=" + url.QueryEscape("dir/"+strings.ReplaceAll(name, "%", "%25"))
	put := func(suffix, text string) {
		escaped := strings.ReplaceAll(url.QueryEscape(name+suffix), "+", "%20")
		s.Root.REST("s3", http.MethodPut, "/notes/dir/"+escaped, text).OK()
	}
	put("", "old")
	put("", "newer")
	put("2", "its name only starts alike")
	has := func(path, want string) {
		t.Helper()
		if got := b.Send(http.MethodGet, path, nil).Body.String(); got != want {
			t.Errorf("%s has %q, want %q", path, got, want)
		}
	}
	object := b.Get("/buckets/notes").Click("dir/").Click(name).Has("current 5 B", "3 B").Lacks("26 B")
	for _, link := range slices.Backward(object.Links()) {
		if strings.Contains(link, "/content?") {
			has(link, "old")
			break
		}
	}
	s.Login(s.ReadOnlyUser()).Get(object.URL).Disabled("Restore", "Delete version")

	deleted := object.Click("Delete").Press("Delete").Click("Deleted objects").Lacks(name+"2").Click(name).
		Has("Deleted", "current Delete marker")
	deleted.Click("Restore").Press("Restore").Has("Restored the version", "current 3 B")
	has(content, "old")
	b.Get("/buckets/notes").Click("Deleted objects").Click("dir/").Has("no deleted objects")
	b.Post("/buckets/notes/delete-version?key=dir/x", nil).Has("does not name a version")

	p := b.Get(object.URL)
	for range 4 {
		p = p.Click("Delete version").Press("Delete").Has("Deleted the version")
	}
	p.Has(name + "2")
	b.Get(object.URL).Is(http.StatusNotFound)

	for range 51 {
		put("", "x")
	}
	b.Get(object.URL).Click("Older versions").Has("Restore").Lacks("Older versions", "current")
}

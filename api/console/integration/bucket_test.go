package integration

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
)

// content returns the URL of an object in the bucket "files".
func content(key string) string {
	return "/buckets/files/content?key=" + url.QueryEscape(strings.ReplaceAll(key, "%", "%25"))
}

func put(t *testing.T, b *consoletest.Browser, url, body string, want int, headers ...string) string {
	t.Helper()
	w := b.Send(http.MethodPut, url, strings.NewReader(body), headers...)
	if w.Code != want {
		t.Fatalf("PUT %s: status %d, want %d: %s", url, w.Code, want, w.Body)
	}
	return w.Body.String()
}

func withBucket(t *testing.T, change ...func(*sim.Options)) (*consoletest.Site, *consoletest.Browser) {
	t.Helper()
	s := consoletest.New(t, change...)
	s.Root.REST("s3", "PUT", "/files", "").OK()
	return s, s.Login(s.Root)
}

func TestBuckets(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	p := b.Get("/buckets").Has("No buckets yet").Click("Create bucket").
		Fill("Name", "<hostile>").Press("Create").Refused("Name", "not valid").
		Fill("Name", "create").Press("Create").Has("Created the bucket create.", "nothing here yet")
	b.Get("/buckets/_create").Fill("Name", "create").Press("Create").Refused("Name", "already exists").
		Fill("Name", "create/object").Press("Create").Refused("Name", "slashes")
	s.Login(s.Other).Get(p.URL).Has("Not allowed")

	// Without a key, or with one in the bucket's name, these would reach another resource.
	b.Post(p.URL+"/delete-objects?id=", nil).Has("empty ID")
	put(t, b, p.URL+"/content", "", http.StatusBadRequest)
	p.Click("Create folder").Fill("Name", "docs").Press("Create").Has("Created the folder docs.", "nothing here yet")
	b.Post("/buckets/create%2Fdocs%2F/delete", nil).Is(http.StatusBadRequest)
	p.Click("Create folder").Fill("Name", "docs/").Press("Create").Refused("Name", "already exists")

	p.Click("Delete bucket").Has("not empty", "Delete its objects first").Press("Delete").Has("not empty")
	b.Get(p.URL).Select("docs/").Press("Delete").Has("permanently", "1 object").Press("Delete").Has("Deleted 1 object.").
		Click("Delete bucket").Lacks("not empty").Press("Delete").Has("Deleted the bucket", "No buckets yet")
	s.Root.REST("s3", "GET", "/create", "").Fails("NoSuchBucket")
}

func TestAwkwardKeys(t *testing.T) {
	t.Parallel()
	s, b := withBucket(t)
	keys := []string{"../../x", "/a//b", "50%/%2F?#&+ ", "a\nb/c\n", "a\r\nb/c\r\n", "nul\x00\x01", consoletest.Hostile}
	for _, key := range keys {
		put(t, b, content(key), key, http.StatusCreated)
	}
	s.Root.REST("s3", "GET", "/files?encoding-type=url", "").OK("<Key>../../x<", "<Key>/a//b<", "<Key>a%0Ab/c%0A<")

	var found []string
	for todo, seen := []string{"/buckets/files"}, map[string]bool{}; len(todo) > 0; todo = todo[1:] {
		for _, link := range b.Get(todo[0]).Is(http.StatusOK).Links() {
			switch known := seen[link]; {
			case known:
			case strings.Contains(link, "/content?"):
				found = append(found, b.Send(http.MethodGet, link, nil).Body.String())
			case strings.HasPrefix(link, "/buckets/files"):
				todo = append(todo, link)
			}
			seen[link] = true
		}
	}
	if slices.Sort(found); !slices.Equal(found, slices.Sorted(slices.Values(keys))) {
		t.Errorf("the links lead to %q, want %q", found, keys)
	}

	s.Root.REST("s3", "PUT", "/files?versioning=",
		"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>").OK()
	b.Get("/buckets/files").Select("a%0Ab/", "nul%00%01").Press("Delete").Has("delete markers", `"a\nb/c\n"`).
		Press("Delete").Has("Deleted 2 objects.", `"a\r\nb/"`).Lacks(`"a\nb/"`, "nul")
}

func TestSearchAndPaging(t *testing.T) {
	t.Parallel()
	s, b := withBucket(t)
	for i := range 52 {
		s.Root.REST("s3", "PUT", fmt.Sprintf("/files/logs/day-%02d", i), "").OK()
	}
	b.Get("/buckets/files").Click("logs/").Has("day-49").Lacks("day-50").
		Click("Next").Has("day-51").Lacks("day-49", "Next").Click("First page").Has("day-00")
	b.Get("/buckets/files?prefix=logs/&q=day-5").Has("day-50", "day-51").Lacks("day-05")
	b.Get("/buckets/files?prefix=logs/&q=night").Has("Nothing matches")
	b.Get("/buckets/files/delete-objects?id=logs/").Has("52 objects", "and 2 more").Press("Delete").Has("nothing here")
}

func TestTransfers(t *testing.T) {
	t.Parallel()
	var dir string
	s, b := withBucket(t, func(o *sim.Options) { dir = o.Config.Dir })
	data := make([]byte, 5<<20+17)
	rand.NewChaCha8([32]byte{}).Read(data)
	put(t, b, content("big"), "old", http.StatusCreated)
	put(t, b, content("big"), "new", http.StatusPreconditionFailed)
	put(t, b, content("big")+"&replace", string(data), http.StatusCreated)
	put(t, b, content("other"), "x", http.StatusForbidden, "Sec-Fetch-Site", "same-site")

	// Neither a body that ends early nor one that breaks replaces the object.
	for _, end := range []error{io.EOF, io.ErrUnexpectedEOF} {
		r := httptest.NewRequest(http.MethodPut, consoletest.Origin+content("big")+"&replace",
			io.MultiReader(bytes.NewReader(data[1:2<<20]), iotest.ErrReader(end)))
		r.ContentLength = int64(len(data))
		for _, c := range b.Cookies {
			r.AddCookie(c)
		}
		w := httptest.NewRecorder()
		if s.FrontEnd().WebConsole().ServeHTTP(w, r); w.Code != http.StatusBadRequest {
			t.Errorf("an upload that ends with %v: status %d: %s", end, w.Code, w.Body)
		}
	}
	if w := b.Send(http.MethodGet, content("big"), nil); w.Code != http.StatusOK || !bytes.Equal(w.Body.Bytes(), data) {
		t.Errorf("download: status %d with %d bytes that differ", w.Code, w.Body.Len())
	}
	w := b.Send(http.MethodGet, content("big"), nil, "Range", "bytes=3000000-3000009")
	if w.Code != http.StatusPartialContent || !bytes.Equal(w.Body.Bytes(), data[3000000:3000010]) ||
		w.Header().Get("Content-Range") != fmt.Sprint("bytes 3000000-3000009/", len(data)) {
		t.Errorf("range: status %d, %v", w.Code, w.Header())
	}
	b.Get(content("missing")).Is(http.StatusNotFound)

	s.Must(filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		if info, err := os.Stat(path); err == nil && info.Size() >= int64(len(data)) && !strings.Contains(path, ".db") {
			return os.Truncate(path, info.Size()-1<<20)
		}
		return nil
	}))
	defer func() {
		if p := recover(); p != http.ErrAbortHandler {
			t.Errorf("the download of a damaged object ended with %v, want an aborted connection", p)
		}
	}()
	b.Send(http.MethodGet, content("big"), nil)
}

func TestDownloadIsInert(t *testing.T) {
	t.Parallel()
	s, b := withBucket(t)
	s.Root.REST("s3", "PUT", "/files/x.html", "<script>", "Content-Type", "text/html", "Content-Disposition", "inline",
		"Content-Encoding", "gzip", "Cache-Control", "public", "X-Amz-Meta-Note", consoletest.Hostile).OK()
	h := b.Send(http.MethodGet, content("x.html")+"&response-content-type=text/html", nil).Header()
	for name, want := range map[string]string{
		"Content-Type": "application/octet-stream", "Content-Disposition": "attachment; filename=x.html",
		"Content-Security-Policy": "sandbox; default-src 'none'; frame-ancestors 'none'",
		"X-Content-Type-Options":  "nosniff", "Cache-Control": "no-store", "Content-Encoding": "", "X-Amz-Meta-Note": "",
	} {
		if got := h.Get(name); got != want {
			t.Errorf("%s = %q, want %q", name, got, want)
		}
	}
	b.Get("/buckets/files").Click("x.html").Has("text/html", "8 B", "note "+consoletest.Hostile)
}

func TestPermissions(t *testing.T) {
	t.Parallel()
	s, _ := withBucket(t)
	s.Root.REST("s3", "PUT", "/files/a", "a").OK()
	reader := s.Login(s.ReadOnlyUser())
	reader.Get("/buckets").Disabled("Create bucket").Click("files").
		Disabled("Upload", "Create folder", "Delete", "Delete bucket").Click("a").Disabled("Delete")
	reader.Post("/buckets/files/delete-objects?id=a", nil).Has("Deleted 0 of 1 object", "not authorized")
	if text := put(t, reader, content("b"), "b", http.StatusForbidden); !strings.Contains(text, "s3:PutObject") {
		t.Errorf("the refusal is %q", text)
	}

	guest := s.Login(s.Root.AddUser("guest"))
	grant := func(principal, action, resource string) string {
		return fmt.Sprintf(`"Effect": "Allow", "Principal": {"AWS": "arn:aws:iam::%s:%s"}, "Action": %q, "Resource": %q`,
			s.Root.Account, principal, action, "arn:aws:s3:::"+resource)
	}
	s.Root.REST("s3", "PUT", "/files?policy=", servicetest.Policy(grant("user/reader", "s3:PutObject", "files/inbox/*"),
		grant("root", "s3:DeleteObject", "files/*"), grant("user/guest", "s3:*", "files"),
		grant("user/guest", "s3:*", "files/*"))).OK()
	reader.Get("/buckets/files?prefix=inbox/").Click("Create folder").Fill("Name", "new").Press("Create").Has("Created")
	reader.Get("/buckets/files").Disabled("Delete", "Delete bucket")
	guest.Get("/buckets").Has("Not allowed", "/buckets/NAME")
	guest.Get("/buckets/files").Select("a").Press("Delete").Press("Delete").Has("Deleted 1 object.")
}

func TestFolderChangesBeforeDeletion(t *testing.T) {
	t.Parallel()
	s, b := withBucket(t)
	s.Root.REST("s3", "PUT", "/files/logs/old", "").OK()
	p := b.Get("/buckets/files").Select("logs/").Press("Delete").Has("1 object")
	s.Root.REST("s3", "PUT", "/files/logs/new", "").OK()
	p = p.Press("Delete").Has("Nothing was deleted", "logs/new")
	s.Root.REST("s3", "GET", "/files", "").OK("logs/old", "logs/new")
	p.Press("Delete").Has("Deleted 2 objects.")
}

package integration

import (
	"context"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"eucad/api/console/consoletest"
	"eucad/roles/sim"
)

const diskBytes = "the bytes of a disk"

// importSite also returns a function that checks the contents of the image directory.
func importSite(t *testing.T) (*consoletest.Site, func(want ...string)) {
	dir := t.TempDir()
	return consoletest.New(t, func(o *sim.Options) { o.Config.Dir = dir }), func(want ...string) {
		t.Helper()
		var got []string
		for _, pattern := range []string{"*.bin", "import-*"} {
			names, _ := filepath.Glob(filepath.Join(dir, "images", pattern))
			for _, name := range names {
				b, _ := os.ReadFile(name)
				got = append(got, string(b))
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("the image files hold %q, want %q", got, want)
		}
	}
}

// awaitImport polls, because an import's progress is not in the store.
func awaitImport(b *consoletest.Browser, text string) *consoletest.Page {
	for pause := time.Millisecond; ; pause *= 2 {
		if p := b.Get("/images"); strings.Contains(p.Text("main"), text) || pause > 30*time.Second {
			return p.Has(text)
		}
		time.Sleep(pause)
	}
}

func TestPullImage(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	mirror := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		const file = "debian-12-genericcloud-amd64.qcow2"
		switch kind, name := strings.Split(r.URL.Path, "/")[1], path.Base(r.URL.Path); {
		case kind == "empty", path.Ext(name) == ".json":
			http.NotFound(w, r)
		case name != file:
			fmt.Fprintf(w, "%x  %s\n", sha512.Sum512([]byte(diskBytes)), file)
		case kind == "corrupt":
			io.WriteString(w, "other bytes")
		default:
			w.Header().Set("Content-Length", fmt.Sprint(len(diskBytes)))
			io.WriteString(w, diskBytes[:5])
			http.NewResponseController(w).Flush()
			select {
			case <-release:
				io.WriteString(w, diskBytes[5:])
			case <-r.Context().Done():
			}
		}
	}))
	t.Cleanup(mirror.Close)
	s, holds := importSite(t)
	b, tenant := s.Operator(), s.Login(s.Root)
	pull := func(mirror string) *consoletest.Page {
		return b.Get("/images").Click("Pull image").Fill("Image", "debian-12").Fill("Mirror", mirror).Press("Pull")
	}
	pull(t.TempDir()).Refused("Mirror", "http or https")
	pull(mirror.URL + "/empty")
	awaitImport(b, "404 Not Found")
	pull(mirror.URL + "/corrupt")
	awaitImport(b, "Checksum mismatch").Press("Dismiss").Lacks("Checksum mismatch")
	pull(mirror.URL)
	awaitImport(b, "5 B of 19 B").Press("Cancel")
	awaitImport(b, "cancelled").Has("No images yet")
	holds()

	ctx, leave := context.WithCancel(t.Context())
	b.SendContext(ctx, http.MethodPost, "/images/pull?stock=debian-12&mirror="+mirror.URL, nil)
	leave()
	awaitImport(b, "5 B of 19 B")
	pull(mirror.URL).Has("already being imported")
	tenant.Get("/images").Lacks("debian-12", "Pull image")
	for _, route := range []string{"pull?stock=debian-12&mirror=" + mirror.URL, "cancel", "dismiss"} {
		tenant.Post("/images/"+route, nil).Is(http.StatusForbidden)
	}
	close(release)
	awaitImport(b, "verified the sha512 checksum")
	tenant.Get("/images").Has("debian-12-amd64-")
	pull(mirror.URL)
	awaitImport(b, "is up to date")
	holds(diskBytes)
}

func TestUploadImage(t *testing.T) {
	t.Parallel()
	s, holds := importSite(t)
	b, tenant := s.Operator(), s.Login(s.Root)
	upload := func(b *consoletest.Browser, query string, status int, rest ...io.Reader) {
		t.Helper()
		body := io.MultiReader(strings.NewReader(diskBytes), io.MultiReader(rest...))
		if w := b.Send(http.MethodPut, "/images/upload?arch=x86_64&name=mine&"+query, body); w.Code != status {
			t.Fatalf("upload with %q: status %d, want %d: %s", query, w.Code, status, w.Body)
		}
	}
	upload(tenant, "", http.StatusForbidden)
	upload(b, "", http.StatusBadRequest, iotest.ErrReader(io.ErrUnexpectedEOF))
	awaitImport(b, "the upload was interrupted")
	upload(b, fmt.Sprintf("checksum=%x", sha256.Sum256(nil)), http.StatusAccepted)
	awaitImport(b, "Checksum mismatch").Has("No images yet")
	holds()
	upload(b, fmt.Sprintf("public=true&tpm=true&checksum=%x", sha512.Sum512([]byte(diskBytes))), http.StatusAccepted)
	awaitImport(b, "created ami-")
	tenant.Get("/images").Has("mine")
	s.Root.Query("ec2:DescribeImages").OK("<tpmSupport>v2.0")
	holds(diskBytes)
}

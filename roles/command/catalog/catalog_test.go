package catalog

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store/base/textfile"
)

var good, other = strings.Repeat("a", 64), strings.Repeat("b", 64)

// Each vendor's checksum file has its own format, and lists other files too.
func TestBuiltInEntries(t *testing.T) {
	t.Parallel()
	c, err := Load(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ entry, sums, build, want string }{
		{"debian-13", "B  debian-13-generic-amd64.qcow2\nAA  debian-13-genericcloud-amd64.qcow2",
			`{"labels": {"cloud.debian.org/version": "20261201-2300"}}`, "debian-13-amd64-20261201-2300"},
		{"debian-12", "AA  debian-12-genericcloud-amd64.qcow2\r\n", "", "debian-12-amd64-20260304"},
		{"ubuntu-24.04", "A *ubuntu-24.04-server-cloudimg-amd64.img\nB *ubuntu-24.04-server-cloudimg-arm64.img",
			"serial=20261017.1\nsuite=noble", "ubuntu/images/hvm-ssd-gp3/ubuntu-noble-24.04-amd64-server-20261017.1"},
		{"amazon-linux-2023", "A  al2023-kvm-2023.12.20261120.0-kernel-6.1-x86_64.xfs.gpt.qcow2", "",
			"al2023-ami-2023.12.20261120.0-kernel-6.1-x86_64"},
		{"rocky-9", "# a comment\nSHA256 (Rocky-9-GenericCloud-Base.latest.x86_64.qcow2) = B\n" +
			"SHA256 (Rocky-9-GenericCloud-Base-9.10-20270501.0.x86_64.qcow2) = A\n" +
			"SHA256 (Rocky-9-GenericCloud-Base-9.9-20261112.0.x86_64.qcow2) = B", "",
			"Rocky-9-EC2-Base-9.10-20270501.0.x86_64"},
		{"almalinux-9", "B  AlmaLinux-9-GenericCloud-9.6-20250522.x86_64.qcow2\n" +
			"A  AlmaLinux-9-GenericCloud-9.7-20251118.x86_64.qcow2\nB  AlmaLinux-9-GenericCloud-latest.x86_64.qcow2", "",
			"AlmaLinux OS 9.7.20251118 x86_64"},
		{"fedora-44", "-----BEGIN PGP SIGNED MESSAGE-----\nHash: SHA256\n\n" +
			"SHA256 (Fedora-Cloud-Base-Generic-44-1.7.x86_64.qcow2) = A\n-----BEGIN PGP SIGNATURE-----", "",
			"Fedora-Cloud-Base-AmazonEC2.x86_64-44-1.7"},
	} {
		e, err := c.Find(tt.entry)
		if err != nil {
			t.Fatal(err)
		}
		mirror := t.TempDir()
		write := func(name, text string) {
			path, date := filepath.Join(mirror, strings.TrimPrefix(e.URL, "https://"), name), time.Unix(1772600000, 0)
			for _, err := range []error{os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644),
				os.Chtimes(path, date, date)} {
				if err != nil {
					t.Fatal(err)
				}
			}
		}
		write(e.Checksums, strings.NewReplacer("AA ", good+good+" ", "A ", good+" ", "= A", "= "+good, "B ", other+" ",
			"= B", "= "+other).Replace(tt.sums))
		if tt.build != "" {
			write(e.BuildFile, tt.build)
		}
		b, err := e.Latest(t.Context(), mirror)
		if err != nil {
			t.Errorf("%s: %v", tt.entry, err)
		} else if got := b.Expand(e.ImageName); got != tt.want || !strings.HasPrefix(b.Checksum, good) {
			t.Errorf("%s: %s with %s, want %s", tt.entry, got, b.Origin(), tt.want)
		}
	}
}

const validEntry = `{"name": "a", "url": "/srv", "checksums": "SUMS", "file": "a-{version}.img",
"owner": "123456789012", "image_name": "a-{version}-{build}"`

func TestCatalogErrorsNameTheLine(t *testing.T) {
	t.Parallel()
	for rest, want := range map[string]string{
		`}`:                            "<nil>",
		`}, ` + validEntry + `}`:       `line 3: name: "a" is listed twice`,
		`, "ownr": "x"}`:               "line 3",
		`, "build_file": "b"}`:         "build_marker: must be given together",
		`, "root_type": "st1"}`:        "line 3: root_type",
		`, "parameters": ["/golden"]}`: "line 3: parameters: must be paths under /aws/service/",
		`, "parameters": ["/aws/service/{serial}"]}`: "the placeholder {serial} does not occur in file",
	} {
		_, err := parse(textfile.File{Name: "f", Text: `{"images": [` + validEntry + "\n" + rest + `]}`})
		if got := strings.Replace(fmt.Sprint(err), "f:3", "line 3", 1); !strings.Contains(got, want) {
			t.Errorf("%s: %v, want %s", rest, err, want)
		}
	}
}

func TestDownloadStaysOnHTTPS(t *testing.T) {
	t.Parallel()
	plain := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer plain.Close()
	secure := httptest.NewTLSServer(http.RedirectHandler(plain.URL, http.StatusFound))
	defer secure.Close()
	if _, err := download(t.Context(), secure.Client().Transport, secure.URL); !strings.Contains(fmt.Sprint(err),
		"from https to http") {
		t.Errorf("got %v", err)
	}
	if _, err := download(Verified(t.Context()), secure.Client().Transport, secure.URL); err != nil {
		t.Errorf("with a checksum: %v", err)
	}
}

// A silent transport answers with a body that never arrives.
type silent struct{}

func (silent) RoundTrip(r *http.Request) (*http.Response, error) {
	body, w := io.Pipe()
	context.AfterFunc(r.Context(), func() { w.CloseWithError(context.Cause(r.Context())) })
	return &http.Response{StatusCode: http.StatusOK, Body: body}, nil
}

func TestStalledDownloadFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, err := download(t.Context(), silent{}, "http://user:secret@mirror.invalid/a")
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		io.ReadAll(s)
		if got := fmt.Sprint(s.Err()); !strings.Contains(got, "sent nothing") || strings.Contains(got, "secret") {
			t.Errorf("got %s", got)
		}
	})
}

func FuzzCatalog(f *testing.F) {
	f.Add(`{"images": [`+validEntry+`}]}`, good+"  a-1.2.img\nSHA256 (a-3.img) = "+other)
	f.Fuzz(func(t *testing.T, catalog, sums string) {
		c, err := parse(textfile.File{Text: catalog})
		if err != nil {
			return
		}
		b, err := c.Images[0].newest(textfile.File{Text: sums})
		if err == nil && (b.Algorithm != "sha256" && b.Algorithm != "sha512" || b.Expand(b.File) == "") {
			t.Errorf("build %+v", b)
		}
	})
}

package login

import (
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"eucad/store/cloud"
)

func TestExportsNameTheDownloadedBundle(t *testing.T) {
	t.Parallel()
	s := &Server{CABundle: filepath.Join(t.TempDir(), "ca-bundle.pem")}
	if err := os.WriteFile(s.CABundle, []byte("certificates"), 0o600); err != nil {
		t.Fatal(err)
	}
	w := httptest.NewRecorder()
	if err := s.serveBundle(w, nil); err != nil || w.Body.String() != "certificates" {
		t.Fatalf("the download is %q: %v", w.Body, err)
	}
	_, name, _ := strings.Cut(w.Header().Get("Content-Disposition"), "filename=")

	site, c := cloud.Site{Endpoint: "https://[2001:db8::1]:8773"}, cloud.Credentials{Token: "a+b/c=="}
	sh := exec.Command("sh", "-c", s.exports(site, c)+`echo "$AWS_ENDPOINT_URL $AWS_SESSION_TOKEN $AWS_CA_BUNDLE"`)
	sh.Env = []string{"HOME=/home/ann"}
	got, err := sh.Output()
	if want := site.Endpoint + " " + c.Token + " /home/ann/.aws/" + name + "\n"; err != nil || string(got) != want {
		t.Errorf("the shell has %q, want %q: %v", got, want, err)
	}
	if profile := s.profile(site, c); !strings.Contains(profile, "ca_bundle = ~/.aws/"+name) {
		t.Errorf("the profile lacks the bundle: %s", profile)
	}
	if plain := new(Server); strings.Contains(plain.exports(site, c)+plain.profile(site, c), name) {
		t.Error("clients are told to use a bundle that does not exist")
	}
}

package frontend

import (
	"bytes"
	"crypto/x509"
	"errors"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"eucad/roles/config"
	"eucad/roles/frontend/listen"
	"eucad/roles/frontend/listen/listentest"
	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store/cloud"
	"eucad/store/cloud/authority"
)

// changeCA takes a step of a replacement, and wants a part of the response.
func (s *site) changeCA(step, want string) {
	s.t.Helper()
	w := httptest.NewRecorder()
	s.f.admin.Handler().ServeHTTP(w, httptest.NewRequest("POST", "/cas/"+step, nil))
	if got := w.Body.String(); !strings.Contains(got, want) || strings.Contains(got, "PRIVATE") {
		s.t.Fatalf("%s: %s, want %q", step, got, want)
	}
}

func TestReplaceAPICA(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.changeCA("api/replace", "has not needed")
	s.changeCA("other/replace", "api or hosts")
	s.stop()
	if _, err := peer.OpenCA(filepath.Join(s.cfg.Dir, "api")); err != nil { // as 0.10.0 did
		t.Fatal(err)
	}
	old := listentest.Pool(t, filepath.Join(s.cfg.Dir, authority.APICertFile))
	s.start()
	published := func() (pools []*x509.CertPool) {
		for _, name := range []string{authority.APICertFile, authority.BundleFile} {
			path := filepath.Join(s.cfg.Dir, name)
			if b, _ := os.ReadFile(path); bytes.Contains(b, []byte("PRIVATE KEY")) {
				t.Errorf("%s has a private key", name)
			}
			pools = append(pools, listentest.Pool(t, path))
		}
		return pools
	}
	upgraded := published()
	outside := &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 8773} // only to choose TLS
	server, _, err := (&listen.Sockets{Config: config.Config{Dir: s.cfg.Dir}}).Certificates(outside)
	if err != nil {
		t.Fatal(err)
	}
	wantTrust := func(want bool, pools ...*x509.CertPool) {
		t.Helper()
		for n, roots := range pools {
			if _, err := listentest.Shake(t, server, "localhost", roots); (err == nil) != want {
				t.Errorf("client %d: %v, want trust = %v", n, err, want)
			}
		}
	}
	wantTrust(true, append(upgraded, old)...)
	retired, _ := listentest.Shake(t, server, "localhost", old)

	s.changeCA("api/finish", "not being replaced")
	bundle := filepath.Join(s.cfg.Dir, authority.BundleFile)
	if err := errors.Join(os.Remove(bundle), os.Mkdir(bundle, 0o700)); err != nil { // it cannot be written
		t.Fatal(err)
	}
	s.changeCA("api/replace", "save the CA")
	if err := os.Remove(bundle); err != nil {
		t.Fatal(err)
	}
	s.changeCA("api/finish", "not being replaced")
	s.changeCA("api/replace", `"new"`)
	s.changeCA("api/replace", "already being replaced")
	both := published()
	wantTrust(true, append(both, old)...)

	s.changeCA("api/finish", `"current"`)
	wantTrust(true, append(both, published()...)...)
	wantTrust(false, old)
	for _, roots := range published() {
		if _, err := retired.Verify(x509.VerifyOptions{Roots: roots}); err == nil {
			t.Error("clients still trust the old CA")
		}
	}
}

func TestReplacedHostsCAAdmitsNobody(t *testing.T) {
	t.Parallel()
	s, ctx := newSite(t), t.Context()
	want := func(err error, code string) {
		t.Helper()
		if peer.ErrorCode(err) != code || code == "" && err != nil {
			t.Fatalf("got %v, want the code %q", err, code)
		}
	}
	lease := func(c *peer.Client) error { return c.Call(ctx, "POST", plan.LeasePath, struct{}{}, nil) }
	node, token := s.join(peer.Node, "az1", "n1"), s.token(peer.Node, "az1")
	unregistered, err := s.f.Hosts.Peers.Authority.Credentials(ctx, "copy") // as from a copy of the CA's key
	want(err, "")
	connected := s.client(node.creds, testVersion)
	want(lease(connected), "")

	want(s.f.Hosts.AddRemoteNode(ctx, cloud.Node{Name: "n1", Zone: "az1", Version: "1.1.0"}), "")
	s.changeCA("hosts/replace", "upgrade or remove")
	want(s.f.Hosts.AddRemoteNode(ctx, cloud.Node{Name: "n1", Zone: "az1", Version: testVersion}), "")
	s.changeCA("hosts/replace", `"waiting":["n1"]`)
	want(lease(node.Client), "")
	s.changeCA("hosts/finish", "--force")
	s.changeCA("hosts/finish?force=true", `"current"`)

	want(lease(connected), peer.CertificateExpired)
	want(lease(s.client(node.creds, testVersion)), peer.CertificateExpired)
	want(unregistered.Renew(ctx, s.client(unregistered, testVersion).Renew), peer.OtherCloud)
	want(node.creds.Renew(ctx, s.client(node.creds, testVersion).Renew), "")
	want(lease(s.client(node.creds, testVersion)), "")
	_, err = s.try(peer.JoinOptions{Token: token, Name: "n2"})
	want(err, "")
}

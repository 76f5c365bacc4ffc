package frontend

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/api/imds"
	"eucad/roles/frontend/guests"
	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

func publishedCertificate(t *testing.T, f *FrontEnd) *x509.Certificate {
	t.Helper()
	r := httptest.NewRequest("GET", guests.IdentityCertificatePath, nil)
	w, restarted := httptest.NewRecorder(), httptest.NewRecorder()
	f.api.ServeHTTP(w, r)
	if guests.New(f.db, f.cfg, nil).ServeIdentityCertificate(restarted, r); restarted.Body.String() != w.Body.String() {
		t.Errorf("after a restart the certificate is %s, want %s", restarted.Body, w.Body)
	}
	block, rest := pem.Decode(w.Body.Bytes())
	if block == nil || len(rest) > 0 {
		t.Fatalf("got %d %s, want one certificate", w.Code, w.Body)
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	return cert
}

func TestOneCertificateVerifiesAllNodes(t *testing.T) {
	t.Parallel()
	s, ctx := newSite(t), t.Context()
	hosts := map[string]*host{"n1": s.join(peer.Node, "az1", "n1"), "n2": s.join(peer.Node, "az1", "n2")}
	for node, h := range hosts {
		if err := h.node(); err != nil {
			t.Fatal(err)
		}
		id := cloud.NewID("i")
		s.write(func(tx store.Tx) error {
			a, _, _, err := admin.AddAccount(ctx, tx, node, nil)
			return errors.Join(err, ec2.Instances.Put(ctx, tx, cloud.Instance{ID: id, AccountID: a.ID,
				State: cloud.Running, Since: tx.Now(), Zone: "az1", Node: node, PrivateIP: netip.MustParseAddr("10.0.0.7")}))
		})
		for caller, h := range hosts {
			var signed imds.SignedDocument
			err := h.Call(ctx, "POST", plan.IdentityPath, id, &signed)
			if (err == nil) != (caller == node) {
				t.Fatalf("%s asks for an instance of %s: %v", caller, node, err)
			}
			if err != nil {
				continue
			}
			err = publishedCertificate(t, s.f).CheckSignature(x509.SHA256WithRSA, signed.Document, signed.Signature)
			if doc := string(signed.Document); err != nil || !strings.Contains(doc, id) || !strings.Contains(doc, "10.0.0.7") {
				t.Errorf("on %s: %s, %v", node, doc, err)
			}
		}
	}
}

func TestUpgradeKeepsIdentityCertificate(t *testing.T) {
	t.Parallel()
	f := newSite(t).f
	name := filepath.Join(f.cfg.Dir, "node", "identity.pem")
	if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if _, err := f.Guests.IdentitySigner(t.Context()); err == nil || !strings.Contains(err.Error(), name) {
		t.Errorf("with a damaged file: %v, want an error that names it", err)
	}
	secret, err := imds.NewSigner(time.Now())
	if err = errors.Join(err, os.WriteFile(name, secret, 0o600)); err != nil {
		t.Fatal(err)
	}
	old, _ := imds.ParseSigner(secret)
	for range 2 {
		if !publishedCertificate(t, f).Equal(old.Cert) {
			t.Error("the certificate has changed")
		}
		os.Remove(name) // the store has it now
	}
}

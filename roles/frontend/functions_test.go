package frontend

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"eucad/net/balancer"
	"eucad/roles/config"
	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/module/elb"
)

func TestOnlyItsHostCallsForABalancer(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write(func(tx store.Tx) error {
		a, _, err := tx.AccountByName(t.Context(), "admin")
		return errors.Join(err, elb.Nodes.Add(t.Context(), tx, elb.Node{ID: "eni-1", AccountID: a.ID, Host: "s1"}),
			elb.TargetGroups.Add(t.Context(), tx, elb.TargetGroup{ARN: "g", AccountID: a.ID}),
			elb.Targets.Add(t.Context(), tx, elb.Target{ID: "t", AccountID: a.ID, Group: "g", Function: "missing"}))
	})
	for name, want := range map[string]balancer.Failure{"s1": balancer.FunctionMissing, "s2": balancer.FunctionDenied} {
		var got balancer.Result
		call := balancer.Call{Node: "eni-1", Target: "t", Event: []byte("{}")}
		err := s.join(peer.Node, "az1", name).Call(t.Context(), "POST", plan.FunctionCallPath, call, &got)
		if err != nil || got.Failure != want {
			t.Errorf("the result for %s = %+v, %v, want %s", name, got, err, want)
		}
	}
}

func TestCertificateGivesURLsTheirOwnHosts(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{"*.lambda-url.cloud.test": true, "*.cloud.test": false} {
		public, key, _ := ed25519.GenerateKey(nil)
		template := &x509.Certificate{DNSNames: []string{"cloud.test", name}}
		cert, err1 := x509.CreateCertificate(rand.Reader, template, template, public, key)
		der, err2 := x509.MarshalPKCS8PrivateKey(key)
		file := filepath.Join(t.TempDir(), "pair.pem")
		err3 := os.WriteFile(file, append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}),
			pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})...), 0o600)
		if err := errors.Join(err1, err2, err3); err != nil {
			t.Fatal(err)
		}
		var cfg config.Config
		cfg.Endpoint, cfg.TLSCert, cfg.TLSKey = "https://cloud.test:8773/", file, file
		if got := certifiesURLs(cfg); got != want {
			t.Errorf("with a certificate for %s, certifiesURLs = %t", name, got)
		}
	}
}

package application

import (
	"context"
	"crypto/elliptic"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/certpem"
	"eucad/store/module/elb"
)

func TestListenersGetOnlyWhatTheyServe(t *testing.T) {
	s := newACMSite(t)
	body, key := s.selfSigned("a.example", elliptic.P256())
	use := func(name, chain, key string) (err error) {
		arn := s.Root.Query("iam:UploadServerCertificate", "ServerCertificateName", name, "CertificateBody", string(body),
			"CertificateChain", chain, "PrivateKey", key).OK().Field("Arn")
		defer s.served(arn)
		return s.Read(t.Context(), func(ctx context.Context, rx store.Rx) error {
			if c, _ := elb.ReadCertificate(ctx, rx, s.Root.Account, arn); strings.Contains(c.Chain+c.Key, "<") {
				t.Errorf("%s: hosts get the text around the PEM blocks", name)
			}
			return elb.CheckCertificate(ctx, rx, cloud.Site{Domain: "cloud.test"}, s.Root.Account, arn)
		})
	}
	s.Must(use("comments", strings.Repeat("<", 100<<10)+"\n"+string(body), "<\n"+string(key)))

	leaf, err := certpem.Parse(string(body))
	s.Must(err)
	leaf.ExtraExtensions = []pkix.Extension{{Id: []int{1, 2, 3}, Value: make([]byte, 100<<10)}}
	huge, err := x509.CreateCertificate(nil, leaf, leaf, leaf.PublicKey, certpem.ParseKey(string(key)))
	s.Must(err)
	encode := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	if err := use("huge", encode("CERTIFICATE", huge), string(key)); cloud.FaultCode(err) != "UnsupportedCertificate" {
		t.Errorf("a chain of 100 KiB: %v", err)
	}
	s.Must(use("two-keys", string(body), encode("ENCRYPTED PRIVATE KEY", []byte("x"))+string(key)))
}

package peer

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store/cloud/authority"
)

func TestRenewsCertificateFromTheFuture(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.serveFrontEnd(whoami)
		ca, leaf := s.auth.CA.state(), *s.fe.Certificate()
		leaf.NotBefore, leaf.NotAfter = leaf.NotBefore.AddDate(0, 0, 5), leaf.NotAfter.AddDate(0, 0, 5)
		der, err := x509.CreateCertificate(rand.Reader, &leaf, ca.Cert, leaf.PublicKey, ca.Key)
		wantCode(t, err, "")
		wantCode(t, s.fe.update(Issued{Certificate: der, CA: ca.Cert.Raw}), "")
		if s.auth.CA.Fresh(&tls.Certificate{Leaf: &leaf}) {
			t.Error("the API would keep such a certificate")
		}
		c := s.client(s.host(head1), "fe", fe1)
		wantCode(t, c.Call(t.Context(), "GET", "/", nil, nil), OtherCloud)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		s.fe.Run(ctx, s.auth.RenewOwn)
		wantCode(t, c.Call(t.Context(), "GET", "/", nil, nil), "")
	})
}

func TestFollowNeedsSignatures(t *testing.T) {
	s, other := newSite(t), newSite(t).auth.CA.state().Cert
	first := s.auth.CA.state()
	second, err := first.Begin(authority.Hosts)
	wantCode(t, err, "")
	fork, err := first.Begin(authority.Hosts)
	wantCode(t, err, "")
	for name, tt := range map[string]struct {
		shown       lineage
		trust, want *x509.Certificate
	}{
		"a successor":                  {second.Lineage(), first.Cert, second.Cert},
		"a predecessor":                {lineage{second.Cert, first.Cert}, second.Cert, second.Cert},
		"another child of the old key": {fork.Lineage(), second.Cert, second.Cert},
		"another cloud":                {lineage{first.Cert, other}, first.Cert, first.Cert},
		"a host's certificate":         {lineage{first.Cert, s.fe.Certificate()}, first.Cert, first.Cert},
	} {
		if got := tt.shown.follow(tt.trust); !got.Equal(tt.want) {
			t.Errorf("%s: trusts %s, want %s", name, got.Subject, tt.want.Subject)
		}
	}
}

package connect

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"fmt"
	"sync"
	"time"

	"golang.org/x/crypto/ocsp"

	"eucad/store/cloud"
	"eucad/store/cloud/authority"
)

const maxClockSkew = time.Hour // between the front end and a guest

// signingKey is never stored: its signatures last a minute, and each comes with a certificate.
var signingKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

// sign adds what AWS's guest scripts (ec2-instance-connect) require of a key: an RSA-PSS signature after the record,
// a certificate with AWS's name for the signer from a CA that the guest trusts, and an OCSP response for it.
func (s *Server) sign(ctx context.Context, k *cloud.ManagedKey) error {
	private, err := signingKey()
	if err != nil {
		return err
	}
	sum := sha256.Sum256([]byte(k.Record))
	signature, err := rsa.SignPSS(rand.Reader, private, crypto.SHA256, sum[:], &rsa.PSSOptions{SaltLength: sha256.Size})
	if err != nil {
		return err
	}
	ca, err := s.opt.GuestCA(ctx)
	if err != nil {
		return err
	}
	name, now := "managed-ssh-signer."+s.opt.Region+".amazonaws.com", time.Now()
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, KeyUsage: x509.KeyUsageDigitalSignature,
		NotBefore: now.Add(-maxClockSkew), NotAfter: now.Add(maxClockSkew),
	}, ca.Cert, private.Public(), ca.Key)
	if err != nil {
		return err
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return err
	}
	status, err := ocsp.CreateResponse(ca.Cert, ca.Cert, ocsp.Response{Status: ocsp.Good,
		SerialNumber: cert.SerialNumber, ThisUpdate: cert.NotBefore, NextUpdate: cert.NotAfter}, ca.Key)
	k.Record += base64.StdEncoding.EncodeToString(signature) + "\n"
	k.Chain, k.OCSP = string(authority.PEM(cert, ca.Cert)), map[string][]byte{fmt.Sprintf("%X", sha1.Sum(der)): status}
	return err
}

package acm

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"

	"eucad/store"
	"eucad/store/cloud/certpem"
)

// A KeyPair is a certificate and its private key, both in PEM.
type KeyPair struct {
	Body      string `json:",omitempty"`
	SealedKey []byte `json:",omitempty"` // its label is the ARN, if there is one
}

func newKeyPair(rx store.Rx, certificate []byte, key crypto.Signer, label string) (KeyPair, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return KeyPair{Body: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})),
		SealedKey: rx.Seal(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), label)}, err
}

func (p KeyPair) open(rx store.Rx, label string) (*x509.Certificate, crypto.Signer, error) {
	text, err := rx.Unseal(p.SealedKey, label)
	if err != nil {
		return nil, nil, err
	}
	key := certpem.ParseKey(string(text))
	if key == nil {
		return nil, nil, errors.New("its private key is not in PEM format")
	}
	c, err := certpem.Parse(p.Body)
	return c, key, err
}

// The key algorithms of requested certificates.
const (
	RSA2048 = "RSA_2048"
	P256    = "EC_prime256v1"
	P384    = "EC_secp384r1"
)

// KeyAlgorithm returns AWS's name of a certificate's kind of key, or "" if AWS does not support it.
func KeyAlgorithm(c *x509.Certificate) string {
	switch k := c.PublicKey.(type) {
	case *rsa.PublicKey:
		return map[int]string{1024: "RSA_1024", 2048: RSA2048, 3072: "RSA_3072", 4096: "RSA_4096"}[k.N.BitLen()]
	case *ecdsa.PublicKey:
		return map[int]string{256: P256, 384: P384, 521: "EC_secp521r1"}[k.Params().BitSize]
	}
	return ""
}

// GenerateKey returns a key for a requested certificate. RSA is too slow for a write transaction.
func GenerateKey(algorithm string) (crypto.Signer, error) {
	switch algorithm {
	case P256:
		return ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	case P384:
		return ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	}
	return rsa.GenerateKey(rand.Reader, 2048)
}

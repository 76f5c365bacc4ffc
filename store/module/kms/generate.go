package kms

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"strings"

	"eucad/store/cloud"
)

const edwards = "ECC_NIST_EDWARDS25519"

func rsaBits(spec string) int {
	switch spec {
	case "RSA_2048":
		return 2048
	case "RSA_3072":
		return 3072
	case "RSA_4096":
		return 4096
	}
	return 0
}

func curveOf(spec string) elliptic.Curve {
	switch spec {
	case "ECC_NIST_P256":
		return elliptic.P256()
	case "ECC_NIST_P384":
		return elliptic.P384()
	case "ECC_NIST_P521":
		return elliptic.P521()
	}
	return nil
}

func isHMAC(spec string) bool { return strings.HasPrefix(spec, "HMAC_") }

// CheckSpec refuses those of AWS's specs that Go's standard library lacks.
func CheckSpec(spec string) error {
	if spec == Symmetric || spec == edwards || isHMAC(spec) || rsaBits(spec) != 0 || curveOf(spec) != nil {
		return nil
	}
	return cloud.Faultf("UnsupportedOperationException", "This cloud does not support the key spec %s.", spec)
}

// Generate returns a new HMAC key, or a private key in PKCS #8 with its SubjectPublicKeyInfo. An RSA key can take
// seconds, so call it outside transactions.
func Generate(spec string) (secret, public []byte, err error) {
	var key crypto.Signer
	switch {
	case isHMAC(spec):
		secret = make([]byte, hashOf(spec).Size())
		rand.Read(secret)
		return secret, nil, nil
	case spec == edwards:
		_, key, err = ed25519.GenerateKey(rand.Reader)
	case curveOf(spec) != nil:
		key, err = ecdsa.GenerateKey(curveOf(spec), rand.Reader)
	default:
		key, err = rsa.GenerateKey(rand.Reader, rsaBits(spec))
	}
	if err == nil {
		secret, err = x509.MarshalPKCS8PrivateKey(key)
	}
	if err == nil {
		public, err = x509.MarshalPKIXPublicKey(key.Public())
	}
	return secret, public, err
}

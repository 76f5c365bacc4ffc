// Package certpem verifies the certificates, chains and private keys that users upload to IAM and ACM.
package certpem

import (
	"crypto"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"
	"time"

	"eucad/store/cloud"
)

// AWS has no such limits. They bound the time that verification takes.
const (
	maxChainLength = 10
	maxRSABits     = 8192
)

// An Upload is a verified certificate with its key and chain, in the form in which they are stored.
type Upload struct {
	Leaf             *x509.Certificate
	Body, Key, Chain string
}

// Check verifies a certificate that is valid now, its key and its chain.
// Its errors have IAM's codes. They never repeat the input, which may hold the key in the wrong place.
func Check(body, key, chain string, now time.Time) (*Upload, error) {
	body, key, chain = decode(body), decode(key), decode(chain)
	leaf, err := Parse(body)
	if err != nil {
		return nil, cloud.Faultf("MalformedCertificate", "Unable to parse certificate: %v.", err)
	}
	if now.Before(leaf.NotBefore) || now.After(leaf.NotAfter) {
		return nil, cloud.Faultf("MalformedCertificate", "The certificate is valid only from %s to %s.",
			leaf.NotBefore.Format(time.RFC3339), leaf.NotAfter.Format(time.RFC3339))
	}
	signer := ParseKey(key)
	if signer == nil {
		return nil, cloud.Faultf("MalformedCertificate",
			"Unable to parse private key. It must be in PEM format and not encrypted: %s.", keyAdvice(key))
	}
	if public, ok := signer.Public().(interface{ Equal(crypto.PublicKey) bool }); !ok || !public.Equal(leaf.PublicKey) {
		return nil, cloud.Faultf("KeyPairMismatch", "The private key did not match the public key provided.")
	}
	if err := checkChain(leaf, chain); err != nil {
		return nil, cloud.Faultf("MalformedCertificate", "Unable to validate certificate chain: %v.", err)
	}
	return &Upload{leaf, body, key, chain}, nil
}

// Parse returns the only certificate of a text.
func Parse(text string) (*x509.Certificate, error) {
	all, err := parseCertificates(text, 1)
	if err != nil {
		return nil, err
	}
	return all[0], nil
}

// parseCertificates returns at least one certificate and at most limit.
func parseCertificates(text string, limit int) (all []*x509.Certificate, err error) {
	blocks := strings.Count(text, "-----BEGIN") // pem.Decode skips damaged ones
	switch {
	case blocks == 0:
		return nil, errors.New(formatAdvice(text))
	case blocks > limit && limit == 1:
		return nil, fmt.Errorf("found %d PEM blocks; give only the server's certificate here, such as certbot's "+
			"cert.pem, and the chain and the key in their own parameters", blocks)
	case blocks > limit:
		return nil, fmt.Errorf("found %d PEM blocks; at most %d are allowed", blocks, limit)
	}
	rest := []byte(text)
	for n := 1; n <= blocks; n++ {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil || block.Type != "CERTIFICATE" {
			return nil, fmt.Errorf("block %d is not a certificate in PEM format: %s", n, blockAdvice(block))
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("block %d is not a valid X.509 certificate", n)
		}
		if k, ok := c.PublicKey.(*rsa.PublicKey); ok && k.N.BitLen() > maxRSABits {
			return nil, fmt.Errorf("the RSA key of block %d has more than %d bits", n, maxRSABits)
		}
		all = append(all, c)
	}
	return all, nil
}

// ParseKey returns the first key in PKCS #8, PKCS #1 or SEC 1 form, or nil.
func ParseKey(text string) crypto.Signer {
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		var key any
		var err error
		switch block.Type {
		case "PRIVATE KEY":
			key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
		case "RSA PRIVATE KEY":
			key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
		case "EC PRIVATE KEY":
			key, err = x509.ParseECPrivateKey(block.Bytes)
		}
		if signer, ok := key.(crypto.Signer); ok && err == nil {
			return signer
		}
	}
	return nil
}

// Blocks returns each PEM block of a text, without its headers and the text around it.
func Blocks(text string) (all []string) {
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		all = append(all, string(pem.EncodeToMemory(&pem.Block{Type: block.Type, Bytes: block.Bytes})))
	}
	return all
}

// KeyBlock returns the block that Check took for the key. crypto/tls would fail at an unusable one before it.
func KeyBlock(text string) string {
	blocks := Blocks(text)
	for i, block := range blocks {
		if i == len(blocks)-1 || ParseKey(block) != nil { // parsing is slow, and there is usually one
			return block
		}
	}
	return ""
}

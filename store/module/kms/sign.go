package kms

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rand"
	"crypto/rsa"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
)

const pureEdDSA, hashEdDSA = "ED25519_SHA_512", "ED25519_PH_SHA_512"

// A Message is what a signature covers.
type Message struct {
	Algorithm string
	Type      string // RAW or DIGEST
	Data      []byte
}

// prepare returns the arguments of a crypto.Signer.
func (m Message) prepare() ([]byte, crypto.SignerOpts, error) {
	hash, raw, digest := hashOf(m.Algorithm), m.Type == "RAW", m.Type == "DIGEST"
	switch {
	case hash == 0, !raw && !digest, m.Algorithm == pureEdDSA && !raw, m.Algorithm == hashEdDSA && !digest:
		return nil, nil, invalid("Message type %s is incompatible with algorithm %s.", m.Type, m.Algorithm)
	case digest && len(m.Data) != hash.Size():
		return nil, nil, invalid("Digest is invalid length for algorithm %s.", m.Algorithm)
	case m.Algorithm == pureEdDSA:
		return m.Data, crypto.Hash(0), nil
	case raw, m.Algorithm == hashEdDSA: // AWS documents that it hashes the digest again for Ed25519ph
		h := hash.New()
		h.Write(m.Data)
		m.Data = h.Sum(nil)
	}
	if strings.HasPrefix(m.Algorithm, "RSASSA_PSS_") {
		return m.Data, &rsa.PSSOptions{Hash: hash, SaltLength: rsa.PSSSaltLengthEqualsHash}, nil
	}
	return m.Data, hash, nil
}

// Sign returns a signature of m. That of ECDSA is in DER.
func (k *Key) Sign(rx store.Rx, m Message) ([]byte, error) {
	key, keyErr := k.private(rx, "Sign", m.Algorithm)
	data, options, err := m.prepare()
	if err = cmp.Or(keyErr, err); err != nil {
		return nil, err
	}
	return key.Sign(rand.Reader, data, options)
}

// VerifySignature returns a Fault unless k has signed m.
func (k *Key) VerifySignature(rx store.Rx, m Message, signature []byte) error {
	key, keyErr := k.private(rx, "Verify", m.Algorithm)
	data, options, err := m.prepare()
	if err = cmp.Or(keyErr, err); err != nil {
		return err
	}
	valid := false
	switch public := key.Public().(type) {
	case *ecdsa.PublicKey:
		valid = ecdsa.VerifyASN1(public, data, signature)
	case ed25519.PublicKey:
		valid = ed25519.VerifyWithOptions(public, data, signature, &ed25519.Options{Hash: options.HashFunc()}) == nil
	case *rsa.PublicKey:
		if pss, ok := options.(*rsa.PSSOptions); ok {
			valid = rsa.VerifyPSS(public, pss.Hash, data, signature, pss) == nil
		} else {
			valid = rsa.VerifyPKCS1v15(public, options.HashFunc(), data, signature) == nil
		}
	}
	if !valid {
		return cloud.Faultf("KMSInvalidSignatureException", "The signature does not match the message and the key.")
	}
	return nil
}

// MAC returns the HMAC of a message.
func (k *Key) MAC(rx store.Rx, algorithm string, message []byte) ([]byte, error) {
	secret, err := k.secret(rx, "GenerateMac", algorithm)
	if err != nil {
		return nil, err
	}
	h := hmac.New(hashOf(algorithm).New, secret)
	h.Write(message)
	return h.Sum(nil), nil
}

// VerifyMAC returns a Fault unless mac is the HMAC of a message.
func (k *Key) VerifyMAC(rx store.Rx, algorithm string, message, mac []byte) error {
	want, err := k.MAC(rx, algorithm, message)
	if err == nil && !hmac.Equal(mac, want) {
		return cloud.Faultf("KMSInvalidMacException", "The MAC does not match the message and the key.")
	}
	return cmp.Or(k.CheckUse("VerifyMac", algorithm), err)
}

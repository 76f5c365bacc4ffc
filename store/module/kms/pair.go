package kms

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"fmt"

	"eucad/store"
	"eucad/store/cloud"
)

// secret returns the material of an asymmetric or HMAC key, if CheckUse allows it.
func (k *Key) secret(rx store.Rx, operation, algorithm string) ([]byte, error) {
	if err := k.CheckUse(operation, algorithm); err != nil {
		return nil, err
	}
	secret, err := k.material(rx, 0)
	if err != nil {
		return nil, fmt.Errorf("unseal %s: %w", k.ARN, err)
	}
	return secret, nil
}

// private parses the secret of a key pair. The seal covers the key's kind, so the result has that kind's type.
func (k *Key) private(rx store.Rx, operation, algorithm string) (crypto.Signer, error) {
	secret, err := k.secret(rx, operation, algorithm)
	if err != nil {
		return nil, err
	}
	key, err := x509.ParsePKCS8PrivateKey(secret)
	if err != nil {
		return nil, fmt.Errorf("parse %s: %w", k.ARN, err)
	}
	return key.(crypto.Signer), nil
}

// PublicKey returns the SubjectPublicKeyInfo of k.
func (k *Key) PublicKey(rx store.Rx) ([]byte, error) {
	algorithms := k.Kind().Algorithms(k.Usage)
	if !k.Kind().Offers("GetPublicKey") || algorithms == nil {
		return nil, cloud.Faultf("UnsupportedOperationException", "%s has no public key.", k.ARN)
	}
	key, err := k.private(rx, "GetPublicKey", algorithms[0])
	if err != nil {
		return nil, err
	}
	return x509.MarshalPKIXPublicKey(key.Public())
}

func (k *Key) rsaKey(rx store.Rx, operation, algorithm string, c Context) (*rsa.PrivateKey, error) {
	key, err := k.private(rx, operation, algorithm)
	if err != nil {
		return nil, err
	}
	if len(c) > 0 {
		return nil, invalid("An asymmetric key does not support an encryption context.")
	}
	return key.(*rsa.PrivateKey), nil
}

// EncryptRSA returns a plain RSA-OAEP ciphertext, which does not name its key. c must be empty.
func (k *Key) EncryptRSA(rx store.Rx, algorithm string, plaintext []byte, c Context) ([]byte, error) {
	key, err := k.rsaKey(rx, "Encrypt", algorithm, c)
	if err != nil {
		return nil, err
	}
	hash := hashOf(algorithm).New()
	if limit := key.Size() - 2*hash.Size() - 2; len(plaintext) > limit {
		return nil, invalid("Algorithm %s and key spec %s cannot encrypt data larger than %d bytes.",
			algorithm, k.Spec, limit)
	}
	return rsa.EncryptOAEP(hash, rand.Reader, &key.PublicKey, plaintext, nil)
}

// DecryptRSA reverses EncryptRSA.
func (k *Key) DecryptRSA(rx store.Rx, algorithm string, ciphertext []byte, c Context) ([]byte, error) {
	key, err := k.rsaKey(rx, "Decrypt", algorithm, c)
	if err != nil {
		return nil, err
	}
	plaintext, err := rsa.DecryptOAEP(hashOf(algorithm).New(), nil, key, ciphertext, nil)
	if err != nil {
		return nil, cloud.Faultf(cloud.InvalidCiphertext, "The ciphertext is damaged, or for another key or algorithm.")
	}
	return plaintext, nil
}

// SharedSecret returns the raw result of ECDH with a peer's SubjectPublicKeyInfo.
func (k *Key) SharedSecret(rx store.Rx, algorithm string, peer []byte) ([]byte, error) {
	key, err := k.private(rx, "DeriveSharedSecret", algorithm)
	if err != nil {
		return nil, err
	}
	parsed, err := x509.ParsePKIXPublicKey(peer)
	public, ok := parsed.(*ecdsa.PublicKey)
	if err != nil || !ok || public.Curve != curveOf(k.Spec) {
		return nil, invalid("PublicKey must be a DER-encoded public key with the spec %s.", k.Spec)
	}
	own, err1 := key.(*ecdsa.PrivateKey).ECDH()
	other, err2 := public.ECDH()
	if err := cmp.Or(err1, err2); err != nil {
		return nil, err
	}
	return own.ECDH(other)
}

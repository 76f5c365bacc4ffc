package kms

import (
	"cmp"
	"context"
	"errors"
	"strconv"

	"eucad/api/kms/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/kms"
)

// encryption returns the use of a key to encrypt or decrypt.
func encryption(action string, algorithm *string, c kms.Context) use {
	return use{action: action, algorithm: cmp.Or(query.Val(algorithm), kms.Symmetric), context: c}
}

// A message is a plaintext and its ciphertext.
type message struct {
	keyARN, materialID    *string
	plaintext, ciphertext []byte
}

// seal encrypts with the key that the caller names.
func (s *server) seal(ctx context.Context, rx store.Rx, name string, u use, plaintext []byte) (message, error) {
	k, err := s.key(ctx, rx, name, u)
	if err == nil {
		err = k.CheckUse(u.action, u.algorithm)
	}
	if err != nil {
		return message{}, err
	}
	m := message{keyARN: &k.ARN, materialID: materialID(k, len(k.Materials)-1), plaintext: plaintext}
	if u.algorithm == kms.Symmetric {
		m.ciphertext, err = k.Encrypt(rx, plaintext, u.context)
	} else {
		m.ciphertext, err = k.EncryptRSA(rx, u.algorithm, plaintext, u.context)
	}
	return m, err
}

func (s *server) encrypt(ctx context.Context, rx store.Rx, in *wire.EncryptInput) (*wire.EncryptOutput, error) {
	u := encryption("Encrypt", in.EncryptionAlgorithm, in.EncryptionContext)
	m, err := s.seal(ctx, rx, *in.KeyId, u, in.Plaintext)
	return &wire.EncryptOutput{KeyId: m.keyARN, CiphertextBlob: m.ciphertext, EncryptionAlgorithm: &u.algorithm},
		finish(err, in.GrantTokens, in.DryRun)
}

// unseal decrypts a ciphertext. name must be that of the key that encrypted it, and is optional for a symmetric one.
func (s *server) unseal(ctx context.Context, rx store.Rx, name *string, u use, ciphertext []byte) (message, error) {
	m, malformed := kms.ParseCiphertext(ciphertext)
	var k *kms.Key
	var err error
	switch {
	case name != nil:
		k, err = s.key(ctx, rx, *name, u)
	case malformed == nil:
		k, err = s.keyOf(ctx, rx, m, u)
	case u.algorithm != kms.Symmetric:
		err = invalid("The ciphertext of an asymmetric key can only be decrypted with a key ID.")
	default:
		err = malformed
	}
	switch {
	case err != nil:
		return message{}, err
	case malformed == nil && k.ID != m.KeyID:
		return message{}, cloud.Faultf("IncorrectKeyException", "The key in the request did not encrypt this ciphertext.")
	case u.algorithm != kms.Symmetric || k.Kind() != kms.DefaultKind:
		plaintext, err := k.DecryptRSA(rx, u.algorithm, ciphertext, u.context)
		return message{keyARN: &k.ARN, plaintext: plaintext}, err
	case malformed != nil:
		return message{}, malformed
	}
	plaintext, err := k.Decrypt(rx, m, u.context)
	return message{keyARN: &k.ARN, materialID: materialID(k, m.Rotation()), plaintext: plaintext}, err
}

// keyOf returns the key that a ciphertext names, if the caller may use it.
func (s *server) keyOf(ctx context.Context, rx store.Rx, m kms.Ciphertext, u use) (*kms.Key, error) {
	if err := checkContext(ctx, u.context); err != nil {
		return nil, err
	}
	k, ok, err := kms.FindKey(ctx, rx, m.KeyID)
	if !ok {
		return nil, cmp.Or(err, inaccessibleKey(""))
	}
	err = s.authorize(ctx, rx, &k, u)
	if f, denied := errors.AsType[*cloud.Fault](err); denied && callerAccount(ctx) != k.AccountID {
		return nil, inaccessibleKey(f.Detail) // neither the message nor the caller's audit trail may name the owner
	}
	noteKey(ctx, u, k.ARN)
	return &k, err
}

// inaccessibleKey returns the Fault for a ciphertext whose key is missing, or another account's and denied.
func inaccessibleKey(detail string) error {
	return &cloud.Fault{Code: "AccessDeniedException", Detail: detail, Msg: "The ciphertext refers to a key that does " +
		"not exist, does not exist in this region, or you are not allowed to access."}
}

func (s *server) decrypt(ctx context.Context, rx store.Rx, in *wire.DecryptInput) (*wire.DecryptOutput, error) {
	u := encryption("Decrypt", in.EncryptionAlgorithm, in.EncryptionContext)
	m, err := s.unseal(ctx, rx, in.KeyId, u, in.CiphertextBlob)
	return &wire.DecryptOutput{KeyId: m.keyARN, Plaintext: m.plaintext, EncryptionAlgorithm: &u.algorithm,
		KeyMaterialId: m.materialID}, finish(err, in.GrantTokens, in.DryRun)
}

func (s *server) reEncrypt(ctx context.Context, rx store.Rx, in *wire.ReEncryptInput) (*wire.ReEncryptOutput, error) {
	header, _ := kms.ParseCiphertext(in.CiphertextBlob) // unseal reports the error
	destination, _, err := s.find(ctx, rx, s.parseName(service.Account(ctx), *in.DestinationKeyId))
	origin := kms.Key{ID: header.KeyID}
	if err == nil && origin.ID == "" && in.SourceKeyId != nil { // an RSA ciphertext has no header
		origin, _, err = s.find(ctx, rx, s.parseName(service.Account(ctx), *in.SourceKeyId))
	}
	if err != nil {
		return nil, err
	}
	from := encryption("ReEncryptFrom", in.SourceEncryptionAlgorithm, in.SourceEncryptionContext)
	to := encryption("ReEncryptTo", in.DestinationEncryptionAlgorithm, in.DestinationEncryptionContext)
	same := strconv.FormatBool(origin.ID == destination.ID)
	from.keys.Add("kms:ReEncryptOnSameKey", same)
	to.keys.Add("kms:ReEncryptOnSameKey", same)
	source, err := s.unseal(ctx, rx, in.SourceKeyId, from, in.CiphertextBlob)
	if err != nil {
		return nil, err
	}
	m, err := s.seal(ctx, rx, *in.DestinationKeyId, to, source.plaintext)
	return &wire.ReEncryptOutput{CiphertextBlob: m.ciphertext,
		SourceKeyId: source.keyARN, SourceEncryptionAlgorithm: &from.algorithm, SourceKeyMaterialId: source.materialID,
		KeyId: m.keyARN, DestinationEncryptionAlgorithm: &to.algorithm, DestinationKeyMaterialId: m.materialID,
	}, finish(err, in.GrantTokens, in.DryRun)
}

package kms

import (
	"cmp"
	"context"
	"crypto/rand"

	"eucad/api/kms/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/module/kms"
)

func (s *server) generateDataKey(
	ctx context.Context, rx store.Rx, in *wire.GenerateDataKeyInput,
) (*wire.GenerateDataKeyOutput, error) {
	size := cmp.Or(query.Val(in.NumberOfBytes), 32)
	if query.Val(in.KeySpec) == "AES_128" {
		size = 16
	}
	u := encryption(query.FromContext(ctx).Action, nil, in.EncryptionContext)
	m, err := s.seal(ctx, rx, *in.KeyId, u, randomBytes(size))
	if err == nil && (in.KeySpec == nil) == (in.NumberOfBytes == nil) {
		err = invalid("Please specify either number of bytes or key spec.")
	}
	return &wire.GenerateDataKeyOutput{KeyId: m.keyARN, Plaintext: m.plaintext, CiphertextBlob: m.ciphertext,
		KeyMaterialId: m.materialID}, finish(err, in.GrantTokens, in.DryRun)
}

func (s *server) generateDataKeyWithoutPlaintext(
	ctx context.Context, rx store.Rx, in *wire.GenerateDataKeyWithoutPlaintextInput,
) (*wire.GenerateDataKeyWithoutPlaintextOutput, error) {
	out, err := s.generateDataKey(ctx, rx, &wire.GenerateDataKeyInput{KeyId: in.KeyId, KeySpec: in.KeySpec,
		NumberOfBytes: in.NumberOfBytes, EncryptionContext: in.EncryptionContext, GrantTokens: in.GrantTokens,
		DryRun: in.DryRun})
	return &wire.GenerateDataKeyWithoutPlaintextOutput{KeyId: out.KeyId, CiphertextBlob: out.CiphertextBlob,
		KeyMaterialId: out.KeyMaterialId}, err
}

func (s *server) generateDataKeyPair(
	ctx context.Context, in *wire.GenerateDataKeyPairInput,
) (*wire.GenerateDataKeyPairOutput, error) {
	u := encryption(query.FromContext(ctx).Action, nil, in.EncryptionContext)
	u.keys.Add("kms:DataKeyPairSpec", *in.KeyPairSpec)
	private, public, err := s.generate(ctx, *in.KeyPairSpec, func(rx store.Rx) error {
		_, err := s.seal(ctx, rx, *in.KeyId, u, nil)
		return finish(cmp.Or(err, kms.CheckSpec(*in.KeyPairSpec)), in.GrantTokens, in.DryRun)
	})
	var m message
	if err == nil {
		err = s.DB.Read(ctx, func(rx store.Rx) (err error) {
			m, err = s.seal(ctx, rx, *in.KeyId, u, private)
			return err
		})
	}
	return &wire.GenerateDataKeyPairOutput{KeyId: m.keyARN, KeyMaterialId: m.materialID, KeyPairSpec: in.KeyPairSpec,
		PublicKey: public, PrivateKeyPlaintext: private, PrivateKeyCiphertextBlob: m.ciphertext}, err
}

func (s *server) generateDataKeyPairWithoutPlaintext(
	ctx context.Context, in *wire.GenerateDataKeyPairWithoutPlaintextInput,
) (*wire.GenerateDataKeyPairWithoutPlaintextOutput, error) {
	out, err := s.generateDataKeyPair(ctx, &wire.GenerateDataKeyPairInput{KeyId: in.KeyId, KeyPairSpec: in.KeyPairSpec,
		EncryptionContext: in.EncryptionContext, GrantTokens: in.GrantTokens, DryRun: in.DryRun})
	return &wire.GenerateDataKeyPairWithoutPlaintextOutput{KeyId: out.KeyId, KeyMaterialId: out.KeyMaterialId,
		KeyPairSpec: out.KeyPairSpec, PublicKey: out.PublicKey, PrivateKeyCiphertextBlob: out.PrivateKeyCiphertextBlob}, err
}

func (s *server) generateRandom(_ context.Context, in *wire.GenerateRandomInput) (*wire.GenerateRandomOutput, error) {
	return &wire.GenerateRandomOutput{Plaintext: randomBytes(*in.NumberOfBytes)}, nil
}

func randomBytes(n int64) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}

package kms

import (
	"cmp"
	"context"
	"crypto/rand"

	"eucad/api/kms/wire"
	"eucad/api/query"
	"eucad/store"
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
	return &wire.GenerateDataKeyOutput{KeyId: m.keyARN, Plaintext: m.plaintext, CiphertextBlob: m.ciphertext},
		finish(err, in.GrantTokens, in.DryRun)
}

func (s *server) generateDataKeyWithoutPlaintext(
	ctx context.Context, rx store.Rx, in *wire.GenerateDataKeyWithoutPlaintextInput,
) (*wire.GenerateDataKeyWithoutPlaintextOutput, error) {
	out, err := s.generateDataKey(ctx, rx, &wire.GenerateDataKeyInput{KeyId: in.KeyId, KeySpec: in.KeySpec,
		NumberOfBytes: in.NumberOfBytes, EncryptionContext: in.EncryptionContext, GrantTokens: in.GrantTokens,
		DryRun: in.DryRun})
	return &wire.GenerateDataKeyWithoutPlaintextOutput{KeyId: out.KeyId, CiphertextBlob: out.CiphertextBlob}, err
}

func (s *server) generateRandom(_ context.Context, in *wire.GenerateRandomInput) (*wire.GenerateRandomOutput, error) {
	return &wire.GenerateRandomOutput{Plaintext: randomBytes(*in.NumberOfBytes)}, nil
}

func randomBytes(n int64) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}

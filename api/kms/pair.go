package kms

import (
	"context"

	"eucad/api/kms/wire"
	"eucad/store"
	"eucad/store/module/kms"
)

func getPublicKey(
	_ context.Context, rx store.Rx, k *kms.Key, in *wire.GetPublicKeyInput,
) (*wire.GetPublicKeyOutput, error) {
	public, err := k.PublicKey(rx)
	m := describe(k)
	return &wire.GetPublicKeyOutput{KeyId: m.Arn, PublicKey: public, KeySpec: m.KeySpec, KeyUsage: m.KeyUsage,
		CustomerMasterKeySpec: m.KeySpec, EncryptionAlgorithms: m.EncryptionAlgorithms,
		SigningAlgorithms: m.SigningAlgorithms, KeyAgreementAlgorithms: m.KeyAgreementAlgorithms,
	}, finish(err, in.GrantTokens, nil)
}

func deriveSharedSecret(
	_ context.Context, rx store.Rx, k *kms.Key, in *wire.DeriveSharedSecretInput,
) (*wire.DeriveSharedSecretOutput, error) {
	secret, err := k.SharedSecret(rx, *in.KeyAgreementAlgorithm, in.PublicKey)
	return &wire.DeriveSharedSecretOutput{KeyId: &k.ARN, SharedSecret: secret, KeyOrigin: new(keyOrigin),
		KeyAgreementAlgorithm: in.KeyAgreementAlgorithm}, finish(err, in.GrantTokens, in.DryRun)
}

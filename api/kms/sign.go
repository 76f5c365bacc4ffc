package kms

import (
	"cmp"
	"context"

	"eucad/api/kms/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/module/kms"
)

func messageType(given *string) string { return cmp.Or(query.Val(given), "RAW") }

func sign(_ context.Context, rx store.Rx, k *kms.Key, in *wire.SignInput) (*wire.SignOutput, error) {
	m := kms.Message{Algorithm: *in.SigningAlgorithm, Type: messageType(in.MessageType), Data: in.Message}
	signature, err := k.Sign(rx, m)
	return &wire.SignOutput{KeyId: &k.ARN, Signature: signature, SigningAlgorithm: in.SigningAlgorithm},
		finish(err, in.GrantTokens, in.DryRun)
}

func verify(_ context.Context, rx store.Rx, k *kms.Key, in *wire.VerifyInput) (*wire.VerifyOutput, error) {
	m := kms.Message{Algorithm: *in.SigningAlgorithm, Type: messageType(in.MessageType), Data: in.Message}
	err := k.VerifySignature(rx, m, in.Signature)
	return &wire.VerifyOutput{KeyId: &k.ARN, SignatureValid: new(err == nil), SigningAlgorithm: in.SigningAlgorithm},
		finish(err, in.GrantTokens, in.DryRun)
}

func generateMac(
	_ context.Context, rx store.Rx, k *kms.Key, in *wire.GenerateMacInput,
) (*wire.GenerateMacOutput, error) {
	mac, err := k.MAC(rx, *in.MacAlgorithm, in.Message)
	return &wire.GenerateMacOutput{KeyId: &k.ARN, Mac: mac, MacAlgorithm: in.MacAlgorithm},
		finish(err, in.GrantTokens, in.DryRun)
}

func verifyMac(_ context.Context, rx store.Rx, k *kms.Key, in *wire.VerifyMacInput) (*wire.VerifyMacOutput, error) {
	err := k.VerifyMAC(rx, *in.MacAlgorithm, in.Message, in.Mac)
	return &wire.VerifyMacOutput{KeyId: &k.ARN, MacValid: new(err == nil), MacAlgorithm: in.MacAlgorithm},
		finish(err, in.GrantTokens, in.DryRun)
}

package kms

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"strconv"

	"eucad/api/authz"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/kms"
)

// AWS's limits, in bytes.
const (
	maxPlaintext  = 4096
	maxCiphertext = 6144
	maxRandom     = 1024
)

// options are the members that the cryptographic operations share.
type options struct {
	GrantTokens     []string
	DryRun          bool
	DryRunModifiers []string
	Recipient       *empty
}

// finish returns the error of an operation that has otherwise succeeded.
func (o *options) finish(algorithms ...string) error {
	for _, a := range algorithms {
		if cmp.Or(a, symmetric) != symmetric {
			return cloud.Faultf("InvalidKeyUsageException", "Algorithm %s is incompatible with key spec %s.",
				cloud.Clip(a), symmetric)
		}
	}
	switch {
	case o.Recipient != nil:
		return unsupported("recipients in Nitro Enclaves")
	case len(o.DryRunModifiers) > 0:
		return unsupported("DryRunModifiers")
	}
	return cmp.Or(checkTokens(o.GrantTokens), dryRun(o.DryRun))
}

type (
	encryptInput struct {
		KeyId, EncryptionAlgorithm string
		Plaintext                  []byte
		EncryptionContext          kms.Context
		options
	}
	// A message is the answer of all cryptographic operations.
	message struct {
		KeyId, SourceKeyId        string `json:",omitempty"`
		Plaintext, CiphertextBlob []byte `json:",omitempty"`

		EncryptionAlgorithm                                       string `json:",omitempty"`
		SourceEncryptionAlgorithm, DestinationEncryptionAlgorithm string `json:",omitempty"`
	}
)

// seal encrypts with the key that the caller names.
func (s *server) seal(ctx context.Context, rx store.Rx, name string, u use, plaintext []byte) (*message, error) {
	if err := checkContext(u.context); err != nil {
		return nil, err
	}
	k, err := s.key(ctx, rx, name, u)
	if err != nil {
		return nil, err
	}
	ciphertext, err := k.Encrypt(rx, plaintext, u.context)
	return &message{KeyId: k.ARN, CiphertextBlob: ciphertext}, err
}

func (s *server) encrypt(ctx context.Context, rx store.Rx, in *encryptInput) (*message, error) {
	out, err := s.seal(ctx, rx, in.KeyId, use{action: "Encrypt", context: in.EncryptionContext}, in.Plaintext)
	if err != nil {
		return nil, err
	}
	out.EncryptionAlgorithm = symmetric
	return out, cmp.Or(checkLength("plaintext", len(in.Plaintext), 1, maxPlaintext), in.finish(in.EncryptionAlgorithm))
}

// unseal decrypts a ciphertext. name is optional, and must be that of the key that encrypted it.
func (s *server) unseal(ctx context.Context, rx store.Rx, name string, u use, ciphertext []byte) (*message, error) {
	if err := checkContext(u.context); err != nil {
		return nil, err
	}
	m, malformed := kms.ParseCiphertext(ciphertext)
	malformed = cmp.Or(checkLength("ciphertextBlob", len(ciphertext), 1, maxCiphertext), malformed)
	var k *kms.Key
	var err error
	if name != "" {
		k, err = s.key(ctx, rx, name, u)
	} else if malformed == nil {
		k, err = s.keyOf(ctx, rx, m, u)
	}
	if err = cmp.Or(err, malformed); err != nil {
		return nil, err
	}
	if k.ID != m.KeyID {
		return nil, cloud.Faultf("IncorrectKeyException", "The key in the request did not encrypt this ciphertext.")
	}
	plaintext, err := k.Decrypt(rx, m, u.context)
	return &message{KeyId: k.ARN, Plaintext: plaintext}, err
}

// keyOf returns the key that a ciphertext names, if the caller may use it.
func (s *server) keyOf(ctx context.Context, rx store.Rx, m kms.Ciphertext, u use) (*kms.Key, error) {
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

type decryptInput struct {
	KeyId, EncryptionAlgorithm string
	CiphertextBlob             []byte
	EncryptionContext          kms.Context
	options
}

func (s *server) decrypt(ctx context.Context, rx store.Rx, in *decryptInput) (*message, error) {
	out, err := s.unseal(ctx, rx, in.KeyId, use{action: "Decrypt", context: in.EncryptionContext}, in.CiphertextBlob)
	if err != nil {
		return nil, err
	}
	out.EncryptionAlgorithm = symmetric
	return out, in.finish(in.EncryptionAlgorithm)
}

type reEncryptInput struct {
	CiphertextBlob                                            []byte
	SourceKeyId, DestinationKeyId                             string
	SourceEncryptionContext, DestinationEncryptionContext     kms.Context
	SourceEncryptionAlgorithm, DestinationEncryptionAlgorithm string
	options
}

func (s *server) reEncrypt(ctx context.Context, rx store.Rx, in *reEncryptInput) (*message, error) {
	m, _ := kms.ParseCiphertext(in.CiphertextBlob) // unseal reports the error
	destination, _, err := s.find(ctx, rx, s.parseName(caller(ctx), in.DestinationKeyId))
	if err != nil {
		return nil, err
	}
	same := authz.Keys{{Name: "kms:ReEncryptOnSameKey", Values: []string{strconv.FormatBool(m.KeyID == destination.ID)}}}
	source, err := s.unseal(ctx, rx, in.SourceKeyId,
		use{action: "ReEncryptFrom", context: in.SourceEncryptionContext, keys: same}, in.CiphertextBlob)
	if err != nil {
		return nil, err
	}
	out, err := s.seal(ctx, rx, in.DestinationKeyId,
		use{action: "ReEncryptTo", context: in.DestinationEncryptionContext, keys: same}, source.Plaintext)
	if err != nil {
		return nil, err
	}
	out.SourceKeyId, out.SourceEncryptionAlgorithm, out.DestinationEncryptionAlgorithm = source.KeyId, symmetric, symmetric
	return out, in.finish(in.SourceEncryptionAlgorithm, in.DestinationEncryptionAlgorithm)
}

type dataKeyInput struct {
	KeyId, KeySpec    string
	NumberOfBytes     *int
	EncryptionContext kms.Context
	options
}

func (in *dataKeyInput) generate() ([]byte, error) {
	switch {
	case (in.KeySpec == "") == (in.NumberOfBytes == nil):
		return nil, cloud.Faultf("ValidationException", "Please specify either number of bytes or key spec.")
	case in.KeySpec == "":
		return randomBytes(*in.NumberOfBytes)
	case in.KeySpec == "AES_128":
		return randomBytes(16)
	case in.KeySpec == "AES_256":
		return randomBytes(32)
	}
	return nil, violation("keySpec", "satisfy enum value set: [AES_256, AES_128]")
}

func (s *server) dataKey(ctx context.Context, rx store.Rx, action string, in *dataKeyInput) (*message, error) {
	plaintext, invalid := in.generate()
	out, err := s.seal(ctx, rx, in.KeyId, use{action: action, context: in.EncryptionContext}, plaintext)
	if err = cmp.Or(err, invalid, in.finish()); err != nil {
		return nil, err
	}
	if action == "GenerateDataKey" {
		out.Plaintext = plaintext
	}
	return out, nil
}

func (s *server) generateDataKey(ctx context.Context, rx store.Rx, in *dataKeyInput) (*message, error) {
	return s.dataKey(ctx, rx, "GenerateDataKey", in)
}

func (s *server) generateDataKeyWithoutPlaintext(ctx context.Context, rx store.Rx, in *dataKeyInput) (*message, error) {
	return s.dataKey(ctx, rx, "GenerateDataKeyWithoutPlaintext", in)
}

type randomInput struct {
	NumberOfBytes    int
	CustomKeyStoreId string
	Recipient        *empty
}

func (*server) generateRandom(_ context.Context, in *randomInput) (*message, error) {
	if in.CustomKeyStoreId != "" || in.Recipient != nil {
		return nil, unsupported("custom key stores or recipients in Nitro Enclaves")
	}
	b, err := randomBytes(in.NumberOfBytes)
	return &message{Plaintext: b}, err
}

func randomBytes(n int) ([]byte, error) {
	if err := checkRange("numberOfBytes", n, 1, maxRandom); err != nil {
		return nil, err
	}
	b := make([]byte, n)
	rand.Read(b)
	return b, nil
}

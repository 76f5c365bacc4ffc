package kms

import (
	"cmp"
	"crypto"
	_ "crypto/sha1"   // for hashOf
	_ "crypto/sha512" // for hashOf
	"slices"
	"strconv"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
)

// Symmetric is the spec and the algorithm of a symmetric encryption key.
const Symmetric = "SYMMETRIC_DEFAULT"

// The usages of keys.
const (
	ForEncryption = "ENCRYPT_DECRYPT"
	ForSigning    = "SIGN_VERIFY"
	ForMAC        = "GENERATE_VERIFY_MAC"
	ForAgreement  = "KEY_AGREEMENT"
)

// InvalidUsage is the code of the Fault for an operation or an algorithm that a key does not have.
const InvalidUsage = "InvalidKeyUsageException"

// A Kind is the spec and the usage of a key, which never change.
type Kind struct{ Spec, Usage string }

// DefaultKind is that of a symmetric encryption key. Only such keys rotate, and only they serve other services.
var DefaultKind = Kind{Symmetric, ForEncryption}

// Kind returns the kind of k.
func (k *Key) Kind() Kind { return cmp.Or(Kind{k.Spec, k.Usage}, DefaultKind) }

// Algorithms returns those that such a key offers for a usage.
func (kind Kind) Algorithms(usage string) []string {
	switch isRSA := rsaBits(kind.Spec) != 0; {
	case usage != kind.Usage:
	case kind == DefaultKind:
		return []string{Symmetric}
	case usage == ForEncryption && isRSA:
		return []string{"RSAES_OAEP_SHA_1", "RSAES_OAEP_SHA_256"}
	case usage == ForSigning && isRSA:
		return []string{"RSASSA_PKCS1_V1_5_SHA_256", "RSASSA_PKCS1_V1_5_SHA_384", "RSASSA_PKCS1_V1_5_SHA_512",
			"RSASSA_PSS_SHA_256", "RSASSA_PSS_SHA_384", "RSASSA_PSS_SHA_512"}
	case usage == ForSigning && kind.Spec == edwards:
		return []string{pureEdDSA, hashEdDSA}
	case usage == ForSigning && curveOf(kind.Spec) != nil:
		return []string{"ECDSA_SHA_" + strconv.Itoa(min(curveOf(kind.Spec).Params().BitSize, 512))}
	case usage == ForAgreement && curveOf(kind.Spec) != nil:
		return []string{"ECDH"}
	case usage == ForMAC && isHMAC(kind.Spec):
		return []string{strings.Replace(kind.Spec, "_", "_SHA_", 1)}
	}
	return nil
}

// Offers reports whether such a key has an operation, as grants name it.
func (kind Kind) Offers(operation string) bool {
	switch operation {
	case "CreateGrant", "DescribeKey", "RetireGrant":
		return true
	case "Decrypt", "Encrypt", "ReEncryptFrom", "ReEncryptTo":
		return kind.Usage == ForEncryption
	case "Sign", "Verify":
		return kind.Usage == ForSigning
	case "GenerateMac", "VerifyMac":
		return kind.Usage == ForMAC
	case "DeriveSharedSecret":
		return kind.Usage == ForAgreement
	case "GetPublicKey":
		return kind != DefaultKind && kind.Usage != ForMAC
	}
	return kind == DefaultKind && strings.HasPrefix(operation, "GenerateDataKey")
}

// CheckUse returns a Fault unless k has an operation with this algorithm, and is enabled.
func (k *Key) CheckUse(operation, algorithm string) error {
	switch kind := k.Kind(); {
	case !kind.Offers(operation):
		return cloud.Faultf(InvalidUsage, "%s key usage is %s which is not valid for %s. Its key spec is %s.",
			k.ARN, kind.Usage, operation, kind.Spec)
	case !slices.Contains(kind.Algorithms(kind.Usage), algorithm):
		return cloud.Faultf(InvalidUsage, "Algorithm %s is incompatible with key spec %s.", algorithm, kind.Spec)
	}
	return k.CheckEnabled()
}

// SetKind replaces the material of a key from NewKey with a result of Generate.
func (k *Key) SetKind(rx store.Rx, kind Kind, secret []byte) {
	k.Spec, k.Usage = kind.Spec, kind.Usage
	k.Materials[0].Sealed = rx.Seal(secret, k.sealLabel(0))
}

// hashOf returns the hash function that ends the name of an algorithm or of an HMAC spec.
func hashOf(name string) crypto.Hash {
	return map[string]crypto.Hash{"1": crypto.SHA1, "224": crypto.SHA224, "256": crypto.SHA256, "384": crypto.SHA384,
		"512": crypto.SHA512}[name[strings.LastIndex(name, "_")+1:]]
}

func invalid(format string, args ...any) error {
	return cloud.Faultf("ValidationException", format, args...)
}

package kms

import "slices"

// symmetric is the spec of the only keys that rotate, and that other services accept.
const symmetric = "SYMMETRIC_DEFAULT"

// A usage is a value of KeyUsage, with what forms offer for it.
type usage struct {
	name, label       string
	specs, operations []string
}

var usages = []usage{
	{"ENCRYPT_DECRYPT", "Encrypt and decrypt", []string{symmetric, "RSA_2048", "RSA_3072", "RSA_4096"},
		[]string{"Encrypt", "Decrypt", "ReEncryptFrom", "ReEncryptTo"}},
	{"SIGN_VERIFY", "Sign and verify", []string{"ECC_NIST_P256", "ECC_NIST_P384", "ECC_NIST_P521",
		"ECC_NIST_EDWARDS25519", "RSA_2048", "RSA_3072", "RSA_4096"}, []string{"Sign", "Verify"}},
	{"GENERATE_VERIFY_MAC", "Generate and verify MACs", []string{"HMAC_256", "HMAC_224", "HMAC_384", "HMAC_512"},
		[]string{"GenerateMac", "VerifyMac"}},
	{"KEY_AGREEMENT", "Agree on shared secrets", []string{"ECC_NIST_P256", "ECC_NIST_P384", "ECC_NIST_P521"},
		[]string{"DeriveSharedSecret"}},
}

// findUsage returns the zero usage for an unknown name.
func findUsage(name string) usage {
	if at := slices.IndexFunc(usages, func(u usage) bool { return u.name == name }); at >= 0 {
		return usages[at]
	}
	return usage{}
}

func (k *key) asymmetric() bool {
	return *k.KeySpec != symmetric && *k.KeyUsage != "GENERATE_VERIFY_MAC"
}

// operations returns those that a grant on the key can allow.
func (k *key) operations() []string {
	all := slices.Clone(findUsage(*k.KeyUsage).operations)
	if *k.KeySpec == symmetric {
		all = append(all, "GenerateDataKey", "GenerateDataKeyWithoutPlaintext", "GenerateDataKeyPair",
			"GenerateDataKeyPairWithoutPlaintext")
	} else if k.asymmetric() {
		all = append(all, "GetPublicKey")
	}
	return append(all, "DescribeKey", "CreateGrant", "RetireGrant")
}

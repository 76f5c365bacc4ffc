package storage

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
	"eucad/scripts/tier"
	"eucad/store/module/kms"
)

func kind(spec, usage string) with { return with{"KeySpec": spec, "KeyUsage": usage} }

func (s *kmsSite) blob(r *servicetest.Response, member string) []byte {
	s.t.Helper()
	b, err := base64.StdEncoding.DecodeString(r.OK(`"` + member + `"`).Field(member))
	s.Must(err)
	return b
}

func (s *kmsSite) publicKey(key with) crypto.PublicKey {
	public, err := x509.ParsePKIXPublicKey(s.blob(kmsCall(s.Root, "GetPublicKey", key), "PublicKey"))
	s.Must(err)
	return public
}

var hashes = map[string]crypto.Hash{"224": crypto.SHA224, "256": crypto.SHA256, "384": crypto.SHA384,
	"512": crypto.SHA512}

func sum(hash crypto.Hash, data []byte) []byte {
	h := hash.New()
	h.Write(data)
	return h.Sum(nil)
}

// Signatures are checked as those of certificates are, with only the public key.
func TestSignatures(t *testing.T) {
	s := newKMSSite(t)
	specs := map[string]map[string]x509.SignatureAlgorithm{
		"RSA_2048": {"RSASSA_PSS_SHA_256": x509.SHA256WithRSAPSS, "RSASSA_PKCS1_V1_5_SHA_256": x509.SHA256WithRSA,
			"RSASSA_PSS_SHA_384": x509.SHA384WithRSAPSS, "RSASSA_PKCS1_V1_5_SHA_384": x509.SHA384WithRSA,
			"RSASSA_PSS_SHA_512": x509.SHA512WithRSAPSS, "RSASSA_PKCS1_V1_5_SHA_512": x509.SHA512WithRSA},
		"ECC_NIST_P256":         {"ECDSA_SHA_256": x509.ECDSAWithSHA256},
		"ECC_NIST_P384":         {"ECDSA_SHA_384": x509.ECDSAWithSHA384},
		"ECC_NIST_P521":         {"ECDSA_SHA_512": x509.ECDSAWithSHA512},
		"ECC_NIST_EDWARDS25519": {"ED25519_SHA_512": x509.PureEd25519},
	}
	if tier.Full() {
		specs["RSA_3072"], specs["RSA_4096"] = specs["RSA_2048"], specs["RSA_2048"]
	}
	for spec, offered := range specs {
		key := s.newKey(kind(spec, kms.ForSigning))
		verifier := x509.Certificate{PublicKey: s.publicKey(key)}
		if public, ok := verifier.PublicKey.(*rsa.PublicKey); ok && spec != fmt.Sprint("RSA_", public.N.BitLen()) {
			t.Errorf("%s has %d bits", spec, public.N.BitLen())
		}
		for name, algorithm := range offered {
			kmsCall(s.Root, "DescribeKey", key).OK(spec, name)
			raw := with{"KeyId": key["KeyId"], "SigningAlgorithm": name, "Message": hello}
			forms := []with{nil, {"MessageType": "DIGEST", "Message": sum(hashes[name[len(name)-3:]], []byte("hello"))}}
			if algorithm == x509.PureEd25519 {
				kmsCall(s.Root, "Sign", raw, forms[1]).Fails(kmsInvalid)
				forms = forms[:1]
			}
			for _, form := range forms {
				signature := s.blob(kmsCall(s.Root, "Sign", raw, form), "Signature")
				if err := verifier.CheckSignature(algorithm, []byte("hello"), signature); err != nil {
					t.Errorf("%s, %s: %v", spec, name, err)
				}
				signed := with{"Signature": signature}
				kmsCall(s.Root, "Verify", raw, form, signed).OK(`"SignatureValid":true`)
				kmsCall(s.Root, "Verify", raw, signed, with{"Message": "AAAA"}).Fails("KMSInvalidSignatureException")
			}
			kmsCall(s.Root, "Sign", raw, with{"MessageType": "DIGEST"}).Fails(kmsInvalid)
			kmsCall(s.Root, "Sign", raw, with{"MessageType": "EXTERNAL_MU"}).Fails(kmsInvalid)
			kmsCall(s.Root, "Sign", raw, with{"SigningAlgorithm": "SM2DSA"}).Fails(kms.InvalidUsage)
		}
	}
}

func TestEd25519phHashesTheDigestAgain(t *testing.T) {
	s := newKMSSite(t)
	key, digest := s.newKey(kind("ECC_NIST_EDWARDS25519", kms.ForSigning)), sum(crypto.SHA512, nil)
	request := with{"SigningAlgorithm": "ED25519_PH_SHA_512", "MessageType": "DIGEST", "Message": digest}
	signature := s.blob(kmsCall(s.Root, "Sign", key, request), "Signature")
	s.Must(ed25519.VerifyWithOptions(s.publicKey(key).(ed25519.PublicKey), sum(crypto.SHA512, digest), signature,
		&ed25519.Options{Hash: crypto.SHA512}))
	kmsCall(s.Root, "Verify", key, request, with{"Signature": signature}).OK()
	kmsCall(s.Root, "Sign", key, request, with{"MessageType": "RAW"}).Fails(kmsInvalid)
}

func TestRSAEncryption(t *testing.T) {
	s := newKMSSite(t)
	key, symmetric := s.newKey(kind("RSA_2048", kms.ForEncryption)), s.newKey()
	same := s.Root.AddUser("same", kmsAllow("kms:*", `"Bool": {"kms:ReEncryptOnSameKey": "true"}`))
	for name, hash := range map[string]crypto.Hash{"RSAES_OAEP_SHA_1": crypto.SHA1, "RSAES_OAEP_SHA_256": crypto.SHA256} {
		outside, err := rsa.EncryptOAEP(hash.New(), rand.Reader, s.publicKey(key).(*rsa.PublicKey), []byte("hello"), nil)
		s.Must(err)
		algorithm, blob := with{"EncryptionAlgorithm": name}, with{"CiphertextBlob": outside}
		kmsCall(s.Root, "Decrypt", key, algorithm, blob).OK(hello, name)
		kmsCall(s.Root, "Decrypt", key, algorithm, encrypt(s.Root, key, algorithm)).OK(hello)
		kmsCall(s.Root, "Decrypt", key, blob).Fails(kms.InvalidUsage)
		kmsCall(s.Root, "Decrypt", algorithm, blob).Fails(kmsInvalid)
		kmsCall(s.Root, "Decrypt", key, algorithm, blob, with{"EncryptionContext": with{"a": "b"}}).Fails(kmsInvalid)
		kmsCall(s.Root, "Decrypt", key, algorithm, with{"CiphertextBlob": hello}).Fails("InvalidCiphertextException")
		kmsCall(s.Root, "Encrypt", key, algorithm, with{"Plaintext": make([]byte, 254-2*hash.Size())}).OK()
		kmsCall(s.Root, "Encrypt", key, algorithm, with{"Plaintext": make([]byte, 255-2*hash.Size())}).Fails(kmsInvalid)

		move := with{"SourceKeyId": key["KeyId"], "SourceEncryptionAlgorithm": name, "DestinationKeyId": symmetric["KeyId"]}
		moved := s.blob(kmsCall(s.Root, "ReEncrypt", blob, move), "CiphertextBlob")
		kmsCall(s.Root, "Decrypt", with{"CiphertextBlob": moved}).OK(hello)
		kmsCall(same, "ReEncrypt", blob, move).Fails(kmsDenied)
		kmsCall(same, "ReEncrypt", blob, move,
			with{"DestinationKeyId": key["KeyId"], "DestinationEncryptionAlgorithm": name}).OK()
	}
}

func TestMAC(t *testing.T) {
	s := newKMSSite(t)
	for bits, hash := range hashes {
		key, other := s.newKey(kind("HMAC_"+bits, kms.ForMAC)), s.newKey(kind("HMAC_"+bits, kms.ForMAC))
		request := with{"MacAlgorithm": "HMAC_SHA_" + bits, "Message": hello}
		mac := s.blob(kmsCall(s.Root, "GenerateMac", key, request), "Mac")
		if request["Mac"] = mac; len(mac) != hash.Size() {
			t.Errorf("HMAC_%s gives %d bytes", bits, len(mac))
		}
		kmsCall(s.Root, "VerifyMac", key, request).OK(`"MacValid":true`)
		for _, change := range []with{other, {"Message": "AAAA"}, {"Mac": mac[:16]}} {
			kmsCall(s.Root, "VerifyMac", key, request, change).Fails("KMSInvalidMacException")
		}
	}
}

// The peer of the key agreement is a data key pair.
func TestSharedSecretAndDataKeyPairs(t *testing.T) {
	s := newKMSSite(t)
	wrapping := with{"KeyId": s.newKey()["KeyId"], "EncryptionContext": with{"a": "b"}}
	wrong := hello
	for _, spec := range []string{"ECC_NIST_P256", "ECC_NIST_P384", "ECC_NIST_P521"} {
		pair := kmsCall(s.Root, "GenerateDataKeyPair", wrapping, with{"KeyPairSpec": spec}).OK("PrivateKeyPlaintext")
		unwrap := func() *servicetest.Response {
			return kmsCall(s.Root, "Decrypt", wrapping, with{"CiphertextBlob": pair.Field("PrivateKeyCiphertextBlob")})
		}
		unwrap().OK(pair.Field("PrivateKeyPlaintext"))
		pair = kmsCall(s.Root, "GenerateDataKeyPairWithoutPlaintext", wrapping, with{"KeyPairSpec": spec}).OK()
		private, err := x509.ParsePKCS8PrivateKey(s.blob(unwrap(), "Plaintext"))
		s.Must(err)

		key := s.newKey(kind(spec, kms.ForAgreement))
		own, err1 := private.(*ecdsa.PrivateKey).ECDH()
		peer, err2 := s.publicKey(key).(*ecdsa.PublicKey).ECDH()
		s.Must(errors.Join(err1, err2))
		want, err := own.ECDH(peer)
		s.Must(err)
		request := with{"KeyAgreementAlgorithm": "ECDH", "PublicKey": pair.Field("PublicKey")}
		kmsCall(s.Root, "DeriveSharedSecret", key, request).OK(base64.StdEncoding.EncodeToString(want))
		kmsCall(s.Root, "DeriveSharedSecret", key, request, with{"PublicKey": wrong}).Fails(kmsInvalid)
		wrong = pair.Field("PublicKey") // on another curve than the next key
	}
}

func TestOperationsOfEachKind(t *testing.T) {
	s := newKMSSite(t)
	symmetric := s.newKey()
	kmsCall(s.Root, "CreateAlias", with{"AliasName": "alias/a", "TargetKeyId": symmetric["KeyId"]}).OK()
	s.Root.REST("s3", "PUT", "/demo", "").OK()
	for _, tt := range []struct{ spec, usage, action, condition string }{
		{"ECC_NIST_P256", kms.ForSigning, "Sign", `"kms:SigningAlgorithm": "ECDSA_SHA_256", "kms:MessageType": "RAW"`},
		{"ECC_NIST_P256", kms.ForAgreement, "DeriveSharedSecret", `"kms:KeyAgreementAlgorithm": "ECDH"`},
		{"HMAC_256", kms.ForMAC, "GenerateMac", `"kms:MacAlgorithm": "HMAC_SHA_256"`},
		{"RSA_2048", kms.ForEncryption, "Encrypt", `"kms:EncryptionAlgorithm": "RSAES_OAEP_SHA_1"`},
	} {
		ofKind := fmt.Sprintf(`"StringEquals": {"kms:KeySpec": %q, "kms:KeyUsage": %q}`, tt.spec, tt.usage)
		user := s.Root.AddUser(tt.action, kmsAllow("kms:CreateKey", ofKind), kmsAllow("kms:DescribeKey", ofKind),
			kmsAllow("kms:*", `"StringEquals": {`+tt.condition+`}`),
			kmsAllow("kms:*", `"StringEquals": {"kms:DataKeyPairSpec": "ECC_NIST_P256"}`))
		kmsCall(user, "CreateKey", kind("RSA_4096", kms.ForSigning)).Fails(kmsDenied)
		kmsCall(user, "GenerateDataKeyPair", symmetric, with{"KeyPairSpec": "RSA_4096"}).Fails(kmsDenied)
		peer := kmsCall(user, "GenerateDataKeyPair", symmetric, with{"KeyPairSpec": "ECC_NIST_P256"}).OK().Field("PublicKey")
		arn := kmsCall(user, "CreateKey", kind(tt.spec, tt.usage)).OK().Field("Arn")
		key := with{"KeyId": arn}
		request := s.sample(tt.action, key, with{"PublicKey": peer, "EncryptionAlgorithm": "RSAES_OAEP_SHA_1"})
		kmsCall(user, "DescribeKey", key).OK()
		kmsCall(user, tt.action, request).OK()
		kmsCall(user, tt.action, request, symmetric).Fails(kms.InvalidUsage)
		kmsCall(user, tt.action, request, with{"DryRun": true}).Fails("DryRunOperationException")

		grant := with{"KeyId": arn, "GranteePrincipal": s.Other.Account, "Operations": []string{tt.action}}
		kmsCall(s.Root, "CreateGrant", grant, with{"Operations": []string{"GenerateDataKey"}}).Fails(kmsInvalid)
		kmsCall(s.Root, "CreateGrant", grant,
			with{"Constraints": with{"EncryptionContextSubset": with{"a": "b"}}}).Fails(kmsInvalid)
		kmsCall(s.Other, tt.action, request).Fails(kmsDenied)
		kmsCall(s.Root, "CreateGrant", grant).OK()
		kmsCall(s.Other, tt.action, request).OK()

		for action := range strings.FieldsSeq("Sign DeriveSharedSecret GenerateMac Encrypt Decrypt GenerateDataKey") {
			if action != tt.action {
				kmsCall(s.Root, action, s.sample(action, key)).Fails(kms.InvalidUsage)
			}
		}
		kmsCall(s.Root, "EnableKeyRotation", key).Fails(unsupported)
		kmsCall(s.Root, "RotateKeyOnDemand", key).Fails(unsupported)
		kmsCall(s.Root, "GetKeyRotationStatus", key).OK(`"KeyRotationEnabled":false`)
		kmsCall(s.Root, "UpdateAlias", with{"AliasName": "alias/a", "TargetKeyId": arn}).Fails(kmsInvalid)
		s.servicesRefuse(arn)
		kmsCall(s.Root, "DisableKey", key).OK()
		kmsCall(user, tt.action, request).Fails("DisabledException")
	}
	kmsCall(s.Root, "GetPublicKey", symmetric).Fails(unsupported)
}

func (s *kmsSite) servicesRefuse(arn string) {
	const why, sse = "not a symmetric encryption key", "X-Amz-Server-Side-Encryption"
	c := s.Root
	c.Query("ec2:ModifyEbsDefaultKmsKeyId", "KmsKeyId", arn).Fails("InvalidParameterValue", why)
	c.Query("ec2:CreateVolume", "AvailabilityZone", "test-1a", "Size", "1", "Encrypted", "true", "KmsKeyId", arn).
		Fails("InvalidParameterValue", why)
	c.REST("ebs", "POST", "/snapshots", `{"VolumeSize": 1, "Encrypted": true, "KmsKeyArn": "`+arn+`"}`).
		Fails(kmsInvalid, why)
	c.REST("s3", "PUT", "/demo/a", "x", sse, "aws:kms", sse+"-Aws-Kms-Key-Id", arn).
		Fails("KMS.InvalidKeyUsageException", why)
	c.JSON("ssm:PutParameter", `{"Name": "a", "Type": "SecureString", "Value": "x", "KeyId": "`+arn+`"}`).
		Fails("InvalidKeyId", why)
	c.JSON("secretsmanager:CreateSecret", `{"Name": "a", "SecretString": "x", "KmsKeyId": "`+arn+`",
		"ClientRequestToken": "`+strings.Repeat("a", 32)+`"}`).Fails("EncryptionFailure", "symmetric")
}

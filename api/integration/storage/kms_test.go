package storage

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/module/kms"
)

func TestEncryption(t *testing.T) {
	s := newKMSSite(t)
	key, second := s.newKey(), s.newKey()
	bound := with{"EncryptionContext": with{"app": "shop"}}
	blob := encrypt(s.Root, key, bound)
	s.Must(errors.Join(s.Stop(), s.Start(t.Context())))
	kmsCall(s.Root, "Decrypt", blob, bound).OK(hello, key["KeyId"].(string))
	kmsCall(s.Root, "Decrypt", blob).Fails("InvalidCiphertextException")
	kmsCall(s.Root, "Decrypt", blob, bound, second).Fails("IncorrectKeyException")

	moved := kmsCall(s.Root, "ReEncrypt", blob, with{"SourceEncryptionContext": bound["EncryptionContext"],
		"DestinationKeyId": second["KeyId"]}).OK()
	kmsCall(s.Root, "Decrypt", second, with{"CiphertextBlob": moved.Field("CiphertextBlob")}).OK(hello)

	data := kmsCall(s.Root, "GenerateDataKey", key, with{"KeySpec": "AES_256"}).OK()
	kmsCall(s.Root, "Decrypt", with{"CiphertextBlob": data.Field("CiphertextBlob")}).OK(data.Field("Plaintext"))
	wrapped := kmsCall(s.Root, "GenerateDataKeyWithoutPlaintext", key, with{"NumberOfBytes": 7}).OK()
	if moved.Field("Plaintext")+wrapped.Field("Plaintext") != "" {
		t.Errorf("a plaintext was returned: %s, %s", moved.Body, wrapped.Body)
	}
	for want, text := range map[int]string{
		32: data.Field("Plaintext"),
		7:  kmsCall(s.Root, "Decrypt", with{"CiphertextBlob": wrapped.Field("CiphertextBlob")}).Field("Plaintext"),
		9:  kmsCall(s.Root, "GenerateRandom", with{"NumberOfBytes": 9}).Field("Plaintext"),
	} {
		if b, _ := base64.StdEncoding.DecodeString(text); len(b) != want {
			t.Errorf("got %d bytes, want %d", len(b), want)
		}
	}
}

func TestKMSRefusals(t *testing.T) {
	s := newKMSSite(t)
	key := s.newKey()
	for _, tt := range []struct {
		action string
		in     with
		want   string
	}{
		{"CreateKey", with{"KeySpec": "RSA_2048"}, kmsInvalid},
		{"CreateKey", kind("RSA_2048", kms.ForAgreement), kmsInvalid},
		{"CreateKey", kind("ECC_SECG_P256K1", kms.ForSigning), unsupported},
		{"CreateKey", kind("ML_DSA_44", kms.ForSigning), unsupported},
		{"CreateKey", with{"KeySpec": kms.Symmetric, "CustomerMasterKeySpec": "RSA_2048"}, kmsInvalid},
		{"GenerateDataKeyPair", with{"KeyPairSpec": "SM2"}, unsupported},
		{"GenerateDataKeyPair", with{"DryRun": true}, "DryRunOperationException"},
		{"CreateKey", with{"KeyUsage": "GENERATE_VERIFY_MAC"}, kmsInvalid},
		{"CreateKey", with{"Origin": "EXTERNAL"}, unsupported},
		{"CreateKey", with{"MultiRegion": true}, unsupported},
		{"CreateKey", with{"Tags": []with{{"TagKey": "aws:x", "TagValue": ""}}}, "TagException"},
		{"ReplicateKey", nil, "UnknownOperationException"},
		{"Encrypt", with{"KeyId": ""}, kmsInvalid},
		{"Encrypt", with{"KeyId": "alias/none"}, "NotFoundException"},
		{"Encrypt", with{"KeyId": "arn:aws:s3:::bucket"}, "InvalidArnException"},
		{"Encrypt", with{"KeyId": strings.Replace(key["KeyId"].(string), "test-1", "test-2", 1)}, "NotFoundException"},
		{"Encrypt", with{"Plaintext": make([]byte, 4097)}, kmsInvalid},
		{"Encrypt", with{"EncryptionContext": with{"k": strings.Repeat("v", 9000)}}, kmsInvalid},
		{"Encrypt", with{"EncryptionAlgorithm": "RSAES_OAEP_SHA_1"}, "InvalidKeyUsageException"},
		{"Encrypt", with{"GrantTokens": []string{"x"}}, "InvalidGrantTokenException"},
		{"Encrypt", with{"DryRun": true}, "DryRunOperationException"},
		{"Decrypt", with{"CiphertextBlob": hello}, "InvalidCiphertextException"},
		{"GenerateDataKey", with{"NumberOfBytes": nil}, kmsInvalid},
		{"GenerateDataKey", with{"KeySpec": "AES_256", "Recipient": with{}}, unsupported},
		{"GenerateRandom", with{"NumberOfBytes": 1025}, kmsInvalid},
		{"DisableKey", with{"KeyId": "alias/any"}, "InvalidArnException"},
		{"ScheduleKeyDeletion", with{"PendingWindowInDays": 6}, kmsInvalid},
		{"CancelKeyDeletion", nil, "KMSInvalidStateException"},
		{"EnableKeyRotation", with{"RotationPeriodInDays": 89}, kmsInvalid},
		{"GetKeyPolicy", with{"PolicyName": "other"}, "NotFoundException"},
		{"ListKeys", with{"Marker": "x"}, "InvalidMarkerException"},
		{"ListKeys", with{"Limit": 0}, kmsInvalid},
		{"CreateAlias", with{"AliasName": "plain"}, kmsInvalid},
		{"CreateAlias", with{"AliasName": "alias/aws/s3"}, "InvalidAliasNameException"},
		{"DeleteAlias", with{"AliasName": "alias/none"}, "NotFoundException"},
		{"CreateGrant", with{"Operations": []string{"PutKeyPolicy"}, "GranteePrincipal": s.Root.Account}, kmsInvalid},
		{"CreateGrant", with{"Operations": []string{"Decrypt"}, "GranteePrincipal": s.userARN("x")}, "InvalidArnException"},
		{"RevokeGrant", with{"GrantId": "x"}, "InvalidGrantIdException"},
		{"ListRetirableGrants", with{"RetiringPrincipal": s.Other.Account}, "InvalidArnException"},
	} {
		r := kmsCall(s.Root, tt.action, s.sample(tt.action, key), tt.in)
		if r.Code() != tt.want || r.Status != http.StatusBadRequest {
			t.Errorf("%s %.100v = %d %s, want %s", tt.action, tt.in, r.Status, r.Body, tt.want)
		}
	}
	if got := s.list("ListKeys", "KeyArn", nil); len(got) != 1 {
		t.Errorf("keys = %v, want one", got)
	}
}

func TestDescriptionAndTags(t *testing.T) {
	s := newKMSSite(t)
	key := s.newKey(with{"Tags": []with{{"TagKey": "a", "TagValue": "1"}, {"TagKey": "b", "TagValue": "2"}}})
	kmsCall(s.Root, "UpdateKeyDescription", key, with{"Description": "new"}).OK()
	kmsCall(s.Root, "DescribeKey", key).OK(`"Description":"new"`, `"KeyManager":"CUSTOMER"`, `"Enabled":true`)
	kmsCall(s.Root, "TagResource", key,
		with{"Tags": []with{{"TagKey": "b", "TagValue": "3"}, {"TagKey": "c", "TagValue": ""}}}).OK()
	kmsCall(s.Root, "UntagResource", key, with{"TagKeys": []string{"a"}}).OK()
	if got := s.list("ListResourceTags", "TagValue", key); !slices.Equal(got, []string{"3", ""}) {
		t.Errorf("values = %q", got)
	}
	var many []with
	for i := range 49 {
		many = append(many, with{"TagKey": fmt.Sprint(i), "TagValue": ""})
	}
	name, value := strings.Repeat("é", 128), strings.Repeat("é", 256)
	kmsCall(s.Root, "TagResource", key, with{"Tags": []with{{"TagKey": name, "TagValue": value}}}).OK()
	for bad, want := range map[[2]string]string{{"*", ""}: "TagException", {"a", "*"}: "TagException",
		{"", ""}: kmsInvalid, {name + "e", ""}: kmsInvalid, {"a", value + "e"}: kmsInvalid} {
		tagged := with{"Tags": []with{{"TagKey": bad[0], "TagValue": bad[1]}}}
		kmsCall(s.Root, "TagResource", key, tagged).Fails(want)
		kmsCall(s.Root, "CreateKey", tagged).Fails(want)
	}
	kmsCall(s.Root, "TagResource", key, with{"Tags": many}).Fails("TagException", "at most 50")
}

func TestRotation(t *testing.T) {
	s := newKMSSite(t)
	key := s.newKey()
	blobs := []with{encrypt(s.Root, key)}
	kmsCall(s.Root, "EnableKeyRotation", key, with{"RotationPeriodInDays": 90}).OK()
	kmsCall(s.Root, "GetKeyRotationStatus", key).OK(`"KeyRotationEnabled":true`, `"RotationPeriodInDays":90`)
	s.pass(89)
	kmsCall(s.Root, "ListKeyRotations", key).OK(`"Rotations":[]`)
	s.pass(1)
	blobs = append(blobs, encrypt(s.Root, key))
	kmsCall(s.Root, "RotateKeyOnDemand", key).OK()
	blobs = append(blobs, encrypt(s.Root, key))

	kmsCall(s.Root, "DisableKey", key).OK()
	kmsCall(s.Root, "RotateKeyOnDemand", key).Fails("DisabledException")
	s.pass(90)
	expect := func(want ...string) {
		t.Helper()
		if got := s.list("ListKeyRotations", "RotationType", key); !slices.Equal(got, want) {
			t.Errorf("rotations = %v, want %v", got, want)
		}
	}
	expect("AUTOMATIC", "ON_DEMAND")
	kmsCall(s.Root, "EnableKey", key).OK()
	s.pass(0) // as on AWS, it makes up for the missed rotation at once
	blobs = append(blobs, encrypt(s.Root, key))
	kmsCall(s.Root, "DisableKeyRotation", key).OK()
	s.pass(90)
	expect("AUTOMATIC", "ON_DEMAND", "AUTOMATIC")
	ids := s.list("ListKeyRotations", "KeyMaterialId",
		with{"KeyId": key["KeyId"], "IncludeKeyMaterial": "ALL_KEY_MATERIAL"})
	if len(slices.Compact(ids)) != len(blobs) {
		t.Fatalf("material IDs = %v", ids)
	}
	kmsCall(s.Root, "DescribeKey", key).OK(`"CurrentKeyMaterialId":"` + ids[3])
	for rotation, blob := range blobs {
		kmsCall(s.Root, "Decrypt", blob).OK(hello, ids[rotation])
		if b, _ := base64.StdEncoding.DecodeString(blob["CiphertextBlob"].(string)); int(b[20]) != rotation {
			t.Errorf("ciphertext %d names rotation %d", rotation, b[20])
		}
	}
	for range 24 {
		kmsCall(s.Root, "RotateKeyOnDemand", key).OK()
	}
	kmsCall(s.Root, "RotateKeyOnDemand", key).Fails("LimitExceededException")
}

func TestDeletion(t *testing.T) {
	s := newKMSSite(t)
	key, week := s.newKey(), with{"PendingWindowInDays": 7}
	blob := encrypt(s.Root, key)
	kmsCall(s.Root, "CreateAlias", with{"AliasName": "alias/a", "TargetKeyId": key["KeyId"]}).OK()
	kmsCall(s.Root, "CreateGrant", key, with{"Operations": []string{"Decrypt"}, "GranteePrincipal": s.Other.Account}).OK()

	kmsCall(s.Root, "ScheduleKeyDeletion", key, week).OK(`"KeyState":"PendingDeletion"`)
	for _, action := range []string{"Decrypt", "EnableKey", "ScheduleKeyDeletion"} {
		kmsCall(s.Root, action, s.sample(action, key, blob)).Fails("KMSInvalidStateException", "is pending deletion")
	}
	s.pass(6)
	kmsCall(s.Root, "CancelKeyDeletion", key).OK()
	s.pass(6)
	kmsCall(s.Root, "Decrypt", blob).Fails("DisabledException")
	kmsCall(s.Root, "EnableKey", key).OK()
	kmsCall(s.Other, "Decrypt", blob).OK(hello)

	kmsCall(s.Root, "ScheduleKeyDeletion", key, week).OK()
	s.pass(7) // the final check finds an alias or a grant that is left
	kmsCall(s.Root, "DescribeKey", key).Fails("NotFoundException")
	kmsCall(s.Root, "Decrypt", blob).Fails(kmsDenied, "does not exist")
}

func TestRestorePostponesDeletion(t *testing.T) {
	s := newKMSSite(t)
	key := s.newKey()
	kmsCall(s.Root, "ScheduleKeyDeletion", key).OK()
	s.pass(29)
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		return tx.PutSetting(ctx, "restored", tx.Now().Format(time.RFC3339)) // as DB.Restore does
	}))
	s.pass(6)
	kmsCall(s.Root, "DescribeKey", key).OK("PendingDeletion")
	s.pass(1)
	kmsCall(s.Root, "DescribeKey", key).Fails("NotFoundException")
}

func TestAliases(t *testing.T) {
	s := newKMSSite(t)
	first, second := s.newKey()["KeyId"].(string), s.newKey()["KeyId"].(string)
	alias, byAlias := with{"AliasName": "alias/app"}, with{"KeyId": "alias/app"}
	kmsCall(s.Root, "CreateAlias", alias, with{"TargetKeyId": first}).OK()
	kmsCall(s.Root, "CreateAlias", alias, with{"TargetKeyId": second}).Fails("AlreadyExistsException")
	kmsCall(s.Other, "CreateAlias", alias, with{"TargetKeyId": first}).Fails(kmsDenied)
	kmsCall(s.Root, "DescribeKey", byAlias).OK(first)
	kmsCall(s.Root, "UpdateAlias", alias, with{"TargetKeyId": second}).OK()
	kmsCall(s.Root, "Decrypt", encrypt(s.Root, byAlias)).OK(second)
	kmsCall(s.Root, "ListAliases", with{"KeyId": first}).OK(`"Aliases":[]`)

	kmsCall(s.Root, "DescribeKey", with{"KeyId": "alias/aws/s3"}).OK()
	want := []string{"alias/app", "alias/aws/ebs", "alias/aws/rds", "alias/aws/s3", "alias/aws/secretsmanager",
		"alias/aws/sns", "alias/aws/sqs", "alias/aws/ssm"}
	if got := s.list("ListAliases", "AliasName", nil); !slices.Equal(got, want) {
		t.Errorf("aliases = %v, want %v", got, want)
	}
	kmsCall(s.Root, "DeleteAlias", alias).OK()
	kmsCall(s.Root, "DescribeKey", byAlias).Fails("NotFoundException")
}

func TestManagedKeys(t *testing.T) {
	s := newKMSSite(t)
	alias := with{"KeyId": "alias/aws/ebs"}
	kmsCall(s.Root.AddUser("nobody"), "DescribeKey", alias).Fails(kmsDenied)
	kmsCall(s.Root, "ListKeys").OK(`"Keys":[]`)
	arn := kmsCall(s.Root, "DescribeKey", alias).OK(`"KeyManager":"AWS"`).Field("Arn")
	kmsCall(s.Root, "DescribeKey", alias).OK(arn)
	key := with{"KeyId": arn}
	kmsCall(s.Root, "GetKeyPolicy", key).OK("ec2.test-1.amazonaws.com")
	for _, action := range []string{"Encrypt", "DisableKey", "PutKeyPolicy", "ScheduleKeyDeletion", "TagResource",
		"CreateGrant", "DisableKeyRotation", "RotateKeyOnDemand", "UpdateKeyDescription"} {
		kmsCall(s.Root, action, s.sample(action, key)).Fails(kmsDenied)
	}
	s.pass(365)
	kmsCall(s.Root, "ListKeyRotations", key).OK("AUTOMATIC")
}

func TestKMSQuotas(t *testing.T) {
	s := newKMSSite(t)
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, s.Root.Account)
		return errors.Join(err, a.Limits.ChangeAmong(tx.Quotas(), "kms-keys=1", "kms-aliases=1", "kms-grants=1"),
			store.Accounts.Put(ctx, tx, a))
	}))
	key := s.newKey()
	for _, want := range []string{"", "LimitExceededException"} {
		kmsCall(s.Root, "CreateAlias", with{"AliasName": "alias/a" + want, "TargetKeyId": key["KeyId"]}).Fails(want)
		kmsCall(s.Root, "CreateGrant", key, with{"Operations": []string{"Decrypt"}, "GranteePrincipal": s.Other.Account}).
			Fails(want)
	}
	kmsCall(s.Root, "CreateKey").Fails("LimitExceededException")
	kmsCall(s.Root, "DescribeKey", with{"KeyId": "alias/aws/s3"}).OK()
}

func TestCheckFindsDamagedMaterial(t *testing.T) {
	s := newKMSSite(t)
	id := kmsCall(s.Root, "CreateKey").OK().Field("KeyId")
	flip := func(ctx context.Context, tx store.Tx) error {
		k, _, err := kms.FindKey(ctx, tx, id)
		k.Materials[0].Sealed[20] ^= 1
		return errors.Join(err, k.Save(ctx, tx))
	}
	s.Must(s.Write(t.Context(), flip))
	if got := s.check(); len(got) != 1 || !strings.Contains(got[0], id) {
		t.Errorf("problems = %v, want one about %s", got, id)
	}
	s.Must(s.Write(t.Context(), flip))
}

package kms_test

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
	s := newSite(t)
	key, second := s.newKey(), s.newKey()
	bound := with{"EncryptionContext": with{"app": "shop"}}
	blob := encrypt(s.Root, key, bound)
	s.Must(errors.Join(s.Stop(), s.Start(t.Context())))
	call(s.Root, "Decrypt", blob, bound).OK(hello, key["KeyId"].(string))
	call(s.Root, "Decrypt", blob).Fails("InvalidCiphertextException")
	call(s.Root, "Decrypt", blob, bound, second).Fails("IncorrectKeyException")

	moved := call(s.Root, "ReEncrypt", blob, with{"SourceEncryptionContext": bound["EncryptionContext"],
		"DestinationKeyId": second["KeyId"]}).OK()
	call(s.Root, "Decrypt", second, with{"CiphertextBlob": moved.Field("CiphertextBlob")}).OK(hello)

	data := call(s.Root, "GenerateDataKey", key, with{"KeySpec": "AES_256"}).OK()
	call(s.Root, "Decrypt", with{"CiphertextBlob": data.Field("CiphertextBlob")}).OK(data.Field("Plaintext"))
	wrapped := call(s.Root, "GenerateDataKeyWithoutPlaintext", key, with{"NumberOfBytes": 7}).OK()
	if moved.Field("Plaintext")+wrapped.Field("Plaintext") != "" {
		t.Errorf("a plaintext was returned: %s, %s", moved.Body, wrapped.Body)
	}
	for want, text := range map[int]string{
		32: data.Field("Plaintext"),
		7:  call(s.Root, "Decrypt", with{"CiphertextBlob": wrapped.Field("CiphertextBlob")}).Field("Plaintext"),
		9:  call(s.Root, "GenerateRandom", with{"NumberOfBytes": 9}).Field("Plaintext"),
	} {
		if b, _ := base64.StdEncoding.DecodeString(text); len(b) != want {
			t.Errorf("got %d bytes, want %d", len(b), want)
		}
	}
}

func TestRefusals(t *testing.T) {
	s := newSite(t)
	key := s.newKey()
	for _, tt := range []struct {
		action string
		in     with
		want   string
	}{
		{"CreateKey", with{"KeySpec": "RSA_2048"}, invalid},
		{"CreateKey", kind("RSA_2048", kms.ForAgreement), invalid},
		{"CreateKey", kind("ECC_SECG_P256K1", kms.ForSigning), unsupported},
		{"CreateKey", kind("ML_DSA_44", kms.ForSigning), unsupported},
		{"CreateKey", with{"KeySpec": kms.Symmetric, "CustomerMasterKeySpec": "RSA_2048"}, invalid},
		{"GenerateDataKeyPair", with{"KeyPairSpec": "SM2"}, unsupported},
		{"GenerateDataKeyPair", with{"DryRun": true}, "DryRunOperationException"},
		{"CreateKey", with{"KeyUsage": "GENERATE_VERIFY_MAC"}, invalid},
		{"CreateKey", with{"Origin": "EXTERNAL"}, unsupported},
		{"CreateKey", with{"MultiRegion": true}, unsupported},
		{"CreateKey", with{"Tags": []with{{"TagKey": "aws:x", "TagValue": ""}}}, "TagException"},
		{"ReplicateKey", nil, "UnknownOperationException"},
		{"Encrypt", with{"KeyId": ""}, invalid},
		{"Encrypt", with{"KeyId": "alias/none"}, "NotFoundException"},
		{"Encrypt", with{"KeyId": "arn:aws:s3:::bucket"}, "InvalidArnException"},
		{"Encrypt", with{"KeyId": strings.Replace(key["KeyId"].(string), "test-1", "test-2", 1)}, "NotFoundException"},
		{"Encrypt", with{"Plaintext": make([]byte, 4097)}, invalid},
		{"Encrypt", with{"EncryptionContext": with{"k": strings.Repeat("v", 9000)}}, invalid},
		{"Encrypt", with{"EncryptionAlgorithm": "RSAES_OAEP_SHA_1"}, "InvalidKeyUsageException"},
		{"Encrypt", with{"GrantTokens": []string{"x"}}, "InvalidGrantTokenException"},
		{"Encrypt", with{"DryRun": true}, "DryRunOperationException"},
		{"Decrypt", with{"CiphertextBlob": hello}, "InvalidCiphertextException"},
		{"GenerateDataKey", with{"NumberOfBytes": nil}, invalid},
		{"GenerateDataKey", with{"KeySpec": "AES_256", "Recipient": with{}}, unsupported},
		{"GenerateRandom", with{"NumberOfBytes": 1025}, invalid},
		{"DisableKey", with{"KeyId": "alias/any"}, "InvalidArnException"},
		{"ScheduleKeyDeletion", with{"PendingWindowInDays": 6}, invalid},
		{"CancelKeyDeletion", nil, "KMSInvalidStateException"},
		{"EnableKeyRotation", with{"RotationPeriodInDays": 89}, invalid},
		{"GetKeyPolicy", with{"PolicyName": "other"}, "NotFoundException"},
		{"ListKeys", with{"Marker": "x"}, "InvalidMarkerException"},
		{"ListKeys", with{"Limit": 0}, invalid},
		{"CreateAlias", with{"AliasName": "plain"}, invalid},
		{"CreateAlias", with{"AliasName": "alias/aws/s3"}, "InvalidAliasNameException"},
		{"DeleteAlias", with{"AliasName": "alias/none"}, "NotFoundException"},
		{"CreateGrant", with{"Operations": []string{"PutKeyPolicy"}, "GranteePrincipal": s.Root.Account}, invalid},
		{"CreateGrant", with{"Operations": []string{"Decrypt"}, "GranteePrincipal": s.userARN("x")}, "InvalidArnException"},
		{"RevokeGrant", with{"GrantId": "x"}, "InvalidGrantIdException"},
		{"ListRetirableGrants", with{"RetiringPrincipal": s.Other.Account}, "InvalidArnException"},
	} {
		r := call(s.Root, tt.action, s.sample(tt.action, key), tt.in)
		if r.Code() != tt.want || r.Status != http.StatusBadRequest {
			t.Errorf("%s %.100v = %d %s, want %s", tt.action, tt.in, r.Status, r.Body, tt.want)
		}
	}
	if got := s.list("ListKeys", "KeyArn", nil); len(got) != 1 {
		t.Errorf("keys = %v, want one", got)
	}
}

func TestDescriptionAndTags(t *testing.T) {
	s := newSite(t)
	key := s.newKey(with{"Tags": []with{{"TagKey": "a", "TagValue": "1"}, {"TagKey": "b", "TagValue": "2"}}})
	call(s.Root, "UpdateKeyDescription", key, with{"Description": "new"}).OK()
	call(s.Root, "DescribeKey", key).OK(`"Description":"new"`, `"KeyManager":"CUSTOMER"`, `"Enabled":true`)
	call(s.Root, "TagResource", key,
		with{"Tags": []with{{"TagKey": "b", "TagValue": "3"}, {"TagKey": "c", "TagValue": ""}}}).OK()
	call(s.Root, "UntagResource", key, with{"TagKeys": []string{"a"}}).OK()
	if got := s.list("ListResourceTags", "TagValue", key); !slices.Equal(got, []string{"3", ""}) {
		t.Errorf("values = %q", got)
	}
	var many []with
	for i := range 49 {
		many = append(many, with{"TagKey": fmt.Sprint(i), "TagValue": ""})
	}
	name, value := strings.Repeat("é", 128), strings.Repeat("é", 256)
	call(s.Root, "TagResource", key, with{"Tags": []with{{"TagKey": name, "TagValue": value}}}).OK()
	for bad, want := range map[[2]string]string{{"*", ""}: "TagException", {"a", "*"}: "TagException",
		{"", ""}: invalid, {name + "e", ""}: invalid, {"a", value + "e"}: invalid} {
		tagged := with{"Tags": []with{{"TagKey": bad[0], "TagValue": bad[1]}}}
		call(s.Root, "TagResource", key, tagged).Fails(want)
		call(s.Root, "CreateKey", tagged).Fails(want)
	}
	call(s.Root, "TagResource", key, with{"Tags": many}).Fails("TagException", "at most 50")
}

func TestRotation(t *testing.T) {
	s := newSite(t)
	key := s.newKey()
	blobs := []with{encrypt(s.Root, key)}
	call(s.Root, "EnableKeyRotation", key, with{"RotationPeriodInDays": 90}).OK()
	call(s.Root, "GetKeyRotationStatus", key).OK(`"KeyRotationEnabled":true`, `"RotationPeriodInDays":90`)
	s.pass(89)
	call(s.Root, "ListKeyRotations", key).OK(`"Rotations":[]`)
	s.pass(1)
	blobs = append(blobs, encrypt(s.Root, key))
	call(s.Root, "RotateKeyOnDemand", key).OK()
	blobs = append(blobs, encrypt(s.Root, key))

	call(s.Root, "DisableKey", key).OK()
	call(s.Root, "RotateKeyOnDemand", key).Fails("DisabledException")
	s.pass(90)
	call(s.Root, "EnableKey", key).OK()
	call(s.Root, "DisableKeyRotation", key).OK()
	s.pass(90)
	if got := s.list("ListKeyRotations", "RotationType", key); !slices.Equal(got, []string{"AUTOMATIC", "ON_DEMAND"}) {
		t.Errorf("rotations = %v", got)
	}
	ids := s.list("ListKeyRotations", "KeyMaterialId",
		with{"KeyId": key["KeyId"], "IncludeKeyMaterial": "ALL_KEY_MATERIAL"})
	if len(slices.Compact(ids)) != len(blobs) {
		t.Fatalf("material IDs = %v", ids)
	}
	call(s.Root, "DescribeKey", key).OK(`"CurrentKeyMaterialId":"` + ids[2])
	for rotation, blob := range blobs {
		call(s.Root, "Decrypt", blob).OK(hello, ids[rotation])
		if b, _ := base64.StdEncoding.DecodeString(blob["CiphertextBlob"].(string)); int(b[20]) != rotation {
			t.Errorf("ciphertext %d names rotation %d", rotation, b[20])
		}
	}
	for range 24 {
		call(s.Root, "RotateKeyOnDemand", key).OK()
	}
	call(s.Root, "RotateKeyOnDemand", key).Fails("LimitExceededException")
}

func TestDeletion(t *testing.T) {
	s := newSite(t)
	key, week := s.newKey(), with{"PendingWindowInDays": 7}
	blob := encrypt(s.Root, key)
	call(s.Root, "CreateAlias", with{"AliasName": "alias/a", "TargetKeyId": key["KeyId"]}).OK()
	call(s.Root, "CreateGrant", key, with{"Operations": []string{"Decrypt"}, "GranteePrincipal": s.Other.Account}).OK()

	call(s.Root, "ScheduleKeyDeletion", key, week).OK(`"KeyState":"PendingDeletion"`)
	for _, action := range []string{"Decrypt", "EnableKey", "ScheduleKeyDeletion"} {
		call(s.Root, action, s.sample(action, key, blob)).Fails("KMSInvalidStateException", "is pending deletion")
	}
	s.pass(6)
	call(s.Root, "CancelKeyDeletion", key).OK()
	s.pass(6)
	call(s.Root, "Decrypt", blob).Fails("DisabledException")
	call(s.Root, "EnableKey", key).OK()
	call(s.Other, "Decrypt", blob).OK(hello)

	call(s.Root, "ScheduleKeyDeletion", key, week).OK()
	s.pass(7) // the final check finds an alias or a grant that is left
	call(s.Root, "DescribeKey", key).Fails("NotFoundException")
	call(s.Root, "Decrypt", blob).Fails(denied, "does not exist")
}

func TestRestorePostponesDeletion(t *testing.T) {
	s := newSite(t)
	key := s.newKey()
	call(s.Root, "ScheduleKeyDeletion", key).OK()
	s.pass(29)
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		return tx.PutSetting(ctx, "restored", tx.Now().Format(time.RFC3339)) // as DB.MarkRestored does
	}))
	s.pass(6)
	call(s.Root, "DescribeKey", key).OK("PendingDeletion")
	s.pass(1)
	call(s.Root, "DescribeKey", key).Fails("NotFoundException")
}

func TestAliases(t *testing.T) {
	s := newSite(t)
	first, second := s.newKey()["KeyId"].(string), s.newKey()["KeyId"].(string)
	alias, byAlias := with{"AliasName": "alias/app"}, with{"KeyId": "alias/app"}
	call(s.Root, "CreateAlias", alias, with{"TargetKeyId": first}).OK()
	call(s.Root, "CreateAlias", alias, with{"TargetKeyId": second}).Fails("AlreadyExistsException")
	call(s.Other, "CreateAlias", alias, with{"TargetKeyId": first}).Fails(denied)
	call(s.Root, "DescribeKey", byAlias).OK(first)
	call(s.Root, "UpdateAlias", alias, with{"TargetKeyId": second}).OK()
	call(s.Root, "Decrypt", encrypt(s.Root, byAlias)).OK(second)
	call(s.Root, "ListAliases", with{"KeyId": first}).OK(`"Aliases":[]`)

	call(s.Root, "DescribeKey", with{"KeyId": "alias/aws/s3"}).OK()
	want := []string{"alias/app", "alias/aws/ebs", "alias/aws/s3", "alias/aws/secretsmanager", "alias/aws/sns",
		"alias/aws/sqs", "alias/aws/ssm"}
	if got := s.list("ListAliases", "AliasName", nil); !slices.Equal(got, want) {
		t.Errorf("aliases = %v, want %v", got, want)
	}
	call(s.Root, "DeleteAlias", alias).OK()
	call(s.Root, "DescribeKey", byAlias).Fails("NotFoundException")
}

func TestManagedKeys(t *testing.T) {
	s := newSite(t)
	alias := with{"KeyId": "alias/aws/ebs"}
	call(s.Root.AddUser("nobody"), "DescribeKey", alias).Fails(denied)
	call(s.Root, "ListKeys").OK(`"Keys":[]`)
	arn := call(s.Root, "DescribeKey", alias).OK(`"KeyManager":"AWS"`).Field("Arn")
	call(s.Root, "DescribeKey", alias).OK(arn)
	key := with{"KeyId": arn}
	call(s.Root, "GetKeyPolicy", key).OK("ec2.test-1.amazonaws.com")
	for _, action := range []string{"Encrypt", "DisableKey", "PutKeyPolicy", "ScheduleKeyDeletion", "TagResource",
		"CreateGrant", "DisableKeyRotation", "RotateKeyOnDemand", "UpdateKeyDescription"} {
		call(s.Root, action, s.sample(action, key)).Fails(denied)
	}
	s.pass(365)
	call(s.Root, "ListKeyRotations", key).OK("AUTOMATIC")
}

func TestQuotas(t *testing.T) {
	s := newSite(t)
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, s.Root.Account)
		return errors.Join(err, a.Limits.ChangeAmong(tx.Quotas(), "kms-keys=1", "kms-aliases=1", "kms-grants=1"),
			store.Accounts.Put(ctx, tx, a))
	}))
	key := s.newKey()
	for _, want := range []string{"", "LimitExceededException"} {
		call(s.Root, "CreateAlias", with{"AliasName": "alias/a" + want, "TargetKeyId": key["KeyId"]}).Fails(want)
		call(s.Root, "CreateGrant", key, with{"Operations": []string{"Decrypt"}, "GranteePrincipal": s.Other.Account}).
			Fails(want)
	}
	call(s.Root, "CreateKey").Fails("LimitExceededException")
	call(s.Root, "DescribeKey", with{"KeyId": "alias/aws/s3"}).OK()
}

func TestCheckFindsDamagedMaterial(t *testing.T) {
	s := newSite(t)
	id := call(s.Root, "CreateKey").OK().Field("KeyId")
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

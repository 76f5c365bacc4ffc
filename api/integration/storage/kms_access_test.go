package storage

import (
	"fmt"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
)

// KMS authorizes in its handlers, so nothing but this test notices one that does not.
func TestEveryActionIsAuthorized(t *testing.T) {
	s := newKMSSite(t)
	key := s.newKey()
	request := with{"AliasName": "alias/a", "TargetKeyId": key["KeyId"], "DestinationKeyId": key["KeyId"],
		"Operations": []string{"Decrypt"}, "GranteePrincipal": s.Root.Account}
	kmsCall(s.Root, "CreateAlias", s.sample("CreateAlias", request)).OK()
	request["GrantId"] = kmsCall(s.Root, "CreateGrant", s.sample("CreateGrant", key, request)).OK().Field("GrantId")
	blob, nobody := encrypt(s.Root, key), s.Root.AddUser("nobody")
	for _, service := range s.FrontEnd().Services() {
		if service.SDKID != "kms" {
			continue
		}
		for _, action := range service.Served() {
			kmsCall(nobody, action, s.sample(action, key, blob, request)).Fails(kmsDenied)
			kmsCall(nobody, action, s.sample(action, blob, request, with{"KeyId": "missing"})).Fails(kmsDenied)
			r := kmsCall(s.Other, action, s.sample(action, key, blob, request))
			if r.Code() == "" && strings.Contains(r.Body, s.Root.Account) {
				t.Errorf("%s tells another account: %s", action, r.Body)
			}
		}
	}
	kmsCall(nobody, "Decrypt", blob).Fails(kmsDenied)
	for _, action := range []string{"Decrypt", "ReEncrypt"} {
		r := kmsCall(s.Other, action, s.sample(action, blob)).Fails(kmsDenied, "does not exist")
		if strings.Contains(r.Body, s.Root.Account) {
			t.Errorf("the denial of %s names the key's account: %s", action, r.Body)
		}
	}
	if r := kmsCall(nobody, "DescribeKey", with{"KeyId": "alias/a"}); strings.Contains(r.Body, ":key/") {
		t.Errorf("the denial names the alias's key: %s", r.Body)
	}
	kmsCall(s.Root, "ListGrants", key).OK(request["GrantId"].(string))
	kmsCall(s.Root, "DescribeKey", with{"KeyId": "alias/a"}).OK(`"Enabled":true`)
}

func TestKeyPolicy(t *testing.T) {
	s := newKMSSite(t)
	named, admin := s.Root.AddUser("named"), s.Root.AddUser("admin", kmsAllow("kms:*"))
	key := s.newKey()
	blob := encrypt(admin, key)
	kmsCall(named, "Decrypt", blob).Fails(kmsDenied)

	only := with{"Policy": servicetest.Policy(allowTo(s.userARN("named"), "kms:*"))}
	kmsCall(s.Root, "CreateKey", only).Fails("MalformedPolicyDocumentException", "in the future")
	kmsCall(s.Root, "PutKeyPolicy", key, only).Fails("MalformedPolicyDocumentException", "in the future")
	kmsCall(s.Root, "PutKeyPolicy", key, only, with{"BypassPolicyLockoutSafetyCheck": true}).OK()
	kmsCall(named, "Decrypt", blob).OK(hello)
	kmsCall(named, "GetKeyPolicy", key).OK("user/named")
	kmsCall(named, "ListKeyPolicies", key).OK(`["default"]`)
	kmsCall(admin, "Decrypt", blob).Fails(kmsDenied, "no key policy allows")
	kmsCall(s.Root, "Decrypt", blob).Fails(kmsDenied, "no key policy allows")

	const deny = `"Effect": "Deny", "Principal": "*", "Action": `
	own := `"` + key["KeyId"].(string) + `"`
	kmsCall(named, "PutKeyPolicy", key,
		with{"Policy": servicetest.Policy(allowTo("*", "*"), deny+`"kms:Decrypt", "Resource": `+own)}).OK()
	kmsCall(named, "Decrypt", blob).Fails(kmsDenied, "explicit deny")
	for statement, want := range map[string]string{
		deny + `"kms:Decript", "Resource": "*"`:                   "matches no action",
		deny + `"kms:*", "Resource": "arn:aws:kms:*:*:alias/a"`:   "do not include this key",
		deny + `"kms:*", "Resource": "arn:aws:kms:*:*:key/other"`: "do not include this key",
		deny + `"kms:*", "NotResource": ` + own:                   "do not include this key",
		allowTo(s.userARN("missing"), "kms:*"):                    "does not exist",
		allowTo("someone", "kms:*"):                               "invalid principals",
		allowTo("*", "Decrypt"):                                   "statement 2, line 1",
		`"Effect": "Allow", "Action": "kms:*", "Resource": "*"`:   "no principal",
		`"Effect": "Allow", "Action": "*", "Principal": "*"`:      "field Resource",
	} {
		kmsCall(named, "PutKeyPolicy", key, with{"Policy": servicetest.Policy(allowTo("*", "*"), statement)}).
			Fails("MalformedPolicyDocumentException", want)
	}
}

func TestLaterUserOfTheSameNameGainsNothing(t *testing.T) {
	s := newKMSSite(t)
	s.Root.Query("iam:CreateUser", "UserName", "u").OK()
	key := s.newKey(with{"Policy": servicetest.Policy(allowTo(s.Root.Account, "kms:*"), allowTo(s.userARN("u"), "kms:*"))})
	kmsCall(s.Root, "CreateGrant", key, with{"Operations": []string{"Decrypt"}, "GranteePrincipal": s.userARN("u")}).OK()
	s.Root.Query("iam:DeleteUser", "UserName", "u").OK()
	kmsCall(s.Root.AddUser("u"), "Decrypt", encrypt(s.Root, key)).Fails(kmsDenied)
}

func TestOtherAccount(t *testing.T) {
	s := newKMSSite(t)
	key := s.newKey(with{"Policy": servicetest.Policy(allowTo(s.Root.Account, "kms:*"),
		allowTo(s.Other.Account, "kms:*"))})
	blob := encrypt(s.Other, key)
	kmsCall(s.Other.AddUser("allowed", kmsAllow("kms:Decrypt")), "Decrypt", blob).OK(hello)
	kmsCall(s.Other.AddUser("nobody"), "Decrypt", blob).Fails(kmsDenied)
	kmsCall(s.Other, "DisableKey", key).Fails(kmsDenied)
	kmsCall(s.Root, "CreateAlias", with{"AliasName": "alias/a", "TargetKeyId": key["KeyId"]}).OK()
	encrypt(s.Other, with{"KeyId": "arn:aws:kms:test-1:" + s.Root.Account + ":alias/a"})
	kmsCall(s.Other, "DescribeKey", with{"KeyId": "alias/a"}).Fails("NotFoundException")
}

func TestConditionKeys(t *testing.T) {
	s := newKMSSite(t)
	key := s.newKey(with{"Tags": []with{{"TagKey": "team", "TagValue": "red"}}})
	other := s.newKey()
	kmsCall(s.Root, "CreateAlias", with{"AliasName": "alias/a", "TargetKeyId": key["KeyId"]}).OK()
	bound, tagged := with{"EncryptionContext": with{"app": "shop"}}, with{"Tags": []with{{"TagKey": "k", "TagValue": "v"}}}
	for i, tt := range []struct {
		action, condition string
		meets, fails      with
	}{
		{"Encrypt", `"StringEquals": {"kms:EncryptionContext:app": "shop"}`, bound, nil},
		{"Encrypt", `"ForAnyValue:StringEquals": {"kms:EncryptionContextKeys": "app"}`, bound, nil},
		{"Encrypt", `"StringEquals": {"kms:RequestAlias": "alias/a"}`, with{"KeyId": "alias/a"}, nil},
		{"Encrypt", `"ForAnyValue:StringEquals": {"kms:ResourceAliases": "alias/a"}`, nil, other},
		{"Encrypt", `"StringEquals": {"aws:ResourceTag/team": "red", "kms:KeySpec": "SYMMETRIC_DEFAULT",
			"kms:CallerAccount": "` + s.Root.Account + `"}, "Null": {"kms:ViaService": "true"}`, nil, other},
		{"CreateGrant", `"ForAllValues:StringEquals": {"kms:GrantOperations": "Decrypt"},
			"Bool": {"kms:GrantIsForAWSResource": "false"}`, nil, with{"Operations": []string{"Decrypt", "Encrypt"}}},
		{"TagResource", `"StringEquals": {"aws:RequestTag/k": "v"}`, tagged, nil},
		{"CreateKey", `"StringEquals": {"aws:RequestTag/k": "v"}`, tagged, nil},
		{"ScheduleKeyDeletion", `"NumericGreaterThan": {"kms:ScheduleKeyDeletionPendingWindowInDays": "20"}`, nil,
			with{"PendingWindowInDays": 7}},
	} {
		user := s.Root.AddUser(fmt.Sprint("user", i), kmsAllow("kms:*", tt.condition))
		kmsCall(user, tt.action, s.sample(tt.action, key), tt.fails).Fails(kmsDenied)
		kmsCall(user, tt.action, s.sample(tt.action, key), tt.meets).OK()
	}
	kmsCall(s.Root.AddUser("creator", kmsAllow("kms:CreateKey")), "CreateKey", tagged).Fails(kmsDenied, "kms:TagResource")
	kmsCall(s.Root.AddUser("mover", kmsAllow("kms:ReEncryptFrom")), "ReEncrypt", encrypt(s.Root, other),
		with{"DestinationKeyId": other["KeyId"]}).Fails(kmsDenied, "kms:ReEncryptTo")
}

func TestGrants(t *testing.T) {
	s := newKMSSite(t)
	key := s.newKey()
	grantee, child, retirer := s.Root.AddUser("grantee"), s.Root.AddUser("child"), s.Root.AddUser("retirer")
	shop := with{"app": "shop"}
	bound := with{"EncryptionContext": with{"app": "shop", "more": "x"}}
	blob := encrypt(s.Root, key, bound)
	grant := with{"Name": "g", "GranteePrincipal": s.userARN("grantee"), "RetiringPrincipal": s.userARN("retirer"),
		"Operations": []string{"Decrypt", "CreateGrant"}, "Constraints": with{"EncryptionContextSubset": shop}}

	kmsCall(s.Root, "CreateGrant", key, grant, with{"DryRun": true}).Fails("DryRunOperationException")
	kmsCall(grantee, "Decrypt", blob, bound).Fails(kmsDenied)
	created := kmsCall(s.Root, "CreateGrant", key, grant).OK()
	id, token := created.Field("GrantId"), created.Field("GrantToken")
	kmsCall(s.Root, "CreateGrant", key, grant).OK(id)
	kmsCall(grantee, "Decrypt", blob, bound, with{"GrantTokens": []string{token}}).OK(hello)
	kmsCall(grantee, "Decrypt", encrypt(s.Root, key)).Fails(kmsDenied)
	kmsCall(grantee, "Encrypt", s.sample("Encrypt", key, bound)).Fails(kmsDenied)
	kmsCall(s.Root, "ListGrants", key, with{"GrantId": id}).OK(`"EncryptionContextSubset":{"app":"shop"}`)
	kmsCall(s.Root, "ListRetirableGrants", s.sample("ListRetirableGrants", grant)).OK(id)

	// A grantee passes on no more than it has.
	less := with{"GranteePrincipal": s.userARN("child"), "Operations": []string{"Decrypt"},
		"Constraints": with{"EncryptionContextEquals": shop}}
	kmsCall(grantee, "CreateGrant", key, less, with{"Constraints": nil}).Fails(kmsDenied)
	kmsCall(grantee, "CreateGrant", key, less, with{"Operations": []string{"Encrypt"}}).Fails(kmsDenied)
	second := with{"GrantId": kmsCall(grantee, "CreateGrant", key, less).OK().Field("GrantId")}
	exact := with{"EncryptionContext": shop}
	kmsCall(child, "Decrypt", blob, bound).Fails(kmsDenied)
	kmsCall(child, "Decrypt", encrypt(s.Root, key, exact), exact).OK(hello)
	if got := s.list("ListGrants", "GrantId", key); len(got) != 2 {
		t.Errorf("grants = %v, want two", got)
	}

	kmsCall(s.Root, "RevokeGrant", s.newKey(), second).Fails("NotFoundException")
	kmsCall(s.Root, "RevokeGrant", key, second).OK()
	kmsCall(child, "Decrypt", encrypt(s.Root, key, exact), exact).Fails(kmsDenied)
	kmsCall(grantee, "RetireGrant", with{"GrantToken": token}).Fails(kmsDenied)
	kmsCall(retirer, "RetireGrant", with{"GrantToken": token}).OK()
	kmsCall(grantee, "Decrypt", blob, bound).Fails(kmsDenied)
}

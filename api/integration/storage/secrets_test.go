package storage

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io/fs"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/cloud"
	sm "eucad/store/module/secretsmanager"
)

func TestNamesAndValues(t *testing.T) {
	c := newSecretsSite(t).Root
	arn := create(c, "app/db").OK(version(1)).Field("ARN")
	for _, id := range []string{"app/db", arn, arn[:len(arn)-7]} {
		secretsGet(c, id).OK(`"SecretString":"value-1"`, arn)
	}
	secretsGet(c, strings.Replace(arn[:len(arn)-7], "test-1", "test-2", 1)).Fails(secretsNotFound, `"Message":`)
	secretsGet(c, "no spaces").Fails("ValidationException", "Invalid name")
	create(c, arn).Fails("ValidationException")
	create(c, "app/db").OK(arn)
	create(c, "app/db", "SecretString", "other").Fails(exists)
	create(c, "app/db", "ClientRequestToken", version(2)).Fails(exists)
	create(c, "b", "ClientRequestToken", nil).Fails(invalidRequest)
	create(c, "b", "SecretBinary", []byte{1}).Fails(invalidParameter)
	create(c, "b", "SecretString", strings.Repeat("é", 40_000)).Fails(invalidParameter)
	create(c, "b", "AddReplicaRegions", []any{map[string]string{"Region": "test-2"}}).Fails(invalidParameter)
	secretsCall(c, "RotateSecret", arn).Fails(invalidRequest, "No Lambda rotation function")
	secretsCall(c, "PutSecretValue", arn).Fails(invalidRequest)
	large := bytes.Repeat([]byte{0, 255}, 32<<10)
	secretsPut(c, arn, 2, "SecretString", nil, "SecretBinary", large).OK()
	secretsGet(c, arn).OK(`"SecretBinary":"` + base64.StdEncoding.EncodeToString(large) + `"`)
	secretsCall(c, "DescribeSecret", arn).OK("LastAccessedDate")
}

func TestStages(t *testing.T) {
	c := newSecretsSite(t).Root
	move := func(stage string, from, to any) *servicetest.Response {
		return secretsCall(c, "UpdateSecretVersionStage", "a", "VersionStage", stage, "RemoveFromVersionId", from,
			"MoveToVersionId", to)
	}
	secretsCall(c, "CreateSecret", "", "Name", "a").OK()
	secretsGet(c, "a").Fails(secretsNotFound, "staging label: AWSCURRENT")
	secretsPut(c, "a", 1, "VersionStages", []string{"first"}).OK(`["AWSCURRENT","first"]`)
	secretsPut(c, "a", 2, "VersionStages", []string{sm.Pending}).OK()
	secretsGet(c, "a").OK("value-1")
	move(sm.Current, nil, version(2)).Fails(invalidParameter, "RemoveFromVersionId")
	move(sm.Current, version(1), nil).Fails(invalidParameter)
	move(sm.Current, version(1), version(9)).Fails(secretsNotFound)
	move("first", version(2), nil).Fails(invalidParameter)
	move("first", version(1), nil).OK()
	move(sm.Current, version(1), version(2)).OK()
	secretsGet(c, "a").OK("value-2", `["AWSCURRENT","AWSPENDING"]`)
	secretsPut(c, "a", 3).OK()
	secretsPut(c, "a", 2).OK(`["AWSPREVIOUS"]`)
	secretsPut(c, "a", 2, "SecretString", "other").Fails(exists)
	secretsGet(c, "a", "VersionStage", sm.Previous).OK("value-2")
	secretsGet(c, "a", "VersionId", version(1)).OK("value-1")
	secretsGet(c, "a", "VersionId", version(1), "VersionStage", sm.Current).Fails(invalidRequest)
	secretsCall(c, "ListSecretVersionIds", "a", "MaxResults", 1).OK(version(2), "NextToken")
	secretsCall(c, "ListSecretVersionIds", "a", "IncludeDeprecated", true).OK(version(1))
	secretsPut(c, "a", 4, "VersionStages", strings.Split("abcdefghijklmnopqrs", "")).Fails(limitExceeded)
}

func TestLimits(t *testing.T) {
	s := newSecretsSite(t)
	c := s.Root
	create(c, "a").OK()
	secretsPut(c, "a", 2, "VersionStages", []string{"keep"}).OK()
	for n := 3; n <= 150; n++ {
		secretsPut(c, "a", n).OK()
	}
	secretsPut(c, "a", 151).Fails(limitExceeded)
	s.pass(2, true)
	secretsPut(c, "a", 151).OK()
	secretsGet(c, "a", "VersionId", version(52)).Fails(secretsNotFound)
	secretsGet(c, "a", "VersionId", version(53)).OK("value-53")
	secretsGet(c, "a", "VersionStage", "keep").OK("value-2")

	s.changeAccount(func(a *cloud.Account) { a.Limits.Set = map[string]int64{"secrets": 1, "secret-bytes": 2000} })
	create(c, "b").Fails(limitExceeded, "'secrets'")
	secretsPut(c, "a", 152).Fails(limitExceeded, "'secret-bytes'")
	secretsCall(c, "DeleteSecret", "a", "ForceDeleteWithoutRecovery", true).OK()
	create(c, "b").OK()
}

func TestRecoveryWindow(t *testing.T) {
	s := newSecretsSite(t)
	c := s.Root
	arn := create(c, "a").OK().Field("ARN")
	create(c, "b").OK()
	secretsCall(c, "DeleteSecret", "a", "RecoveryWindowInDays", 0).Fails(invalidParameter)
	secretsCall(c, "DeleteSecret", "a", "RecoveryWindowInDays", 7, "ForceDeleteWithoutRecovery", true).
		Fails(invalidParameter)
	secretsCall(c, "DeleteSecret", "none").Fails(secretsNotFound)
	secretsCall(c, "DeleteSecret", "none", "ForceDeleteWithoutRecovery", true).OK()
	secretsCall(c, "DeleteSecret", "a", "RecoveryWindowInDays", 7).OK("DeletionDate")
	secretsCall(c, "DeleteSecret", "b").OK()
	secretsGet(c, "a").Fails(invalidRequest, "marked for deletion")
	create(c, "a").Fails(invalidRequest, "scheduled for deletion")
	secretsCall(c, "ListSecrets", "").OK(`"SecretList":[]`)
	s.pass(8, false)
	secretsCall(c, "ListSecrets", "", "IncludePlannedDeletion", true).OK(arn, "DeletedDate")
	s.pass(0, true)
	create(c, "a").OK()
	secretsCall(c, "RestoreSecret", arn).Fails(secretsNotFound)
	secretsCall(c, "RestoreSecret", "b").OK()
	s.pass(31, true)
	secretsGet(c, "b").OK("value-1")
}

func TestListing(t *testing.T) {
	s := newSecretsSite(t)
	for _, members := range [][]any{
		{"Name", "b", "Description", "Main database"}, {"Name", "a/x", "Tags", tag("team", "blue")}, {"Name", "a"},
	} {
		create(s.Root, "", members...).OK()
		s.days.Add(1)
	}
	create(s.Other, "foreign").OK()
	secretsCall(s.Root, "TagResource", "b", "Tags", tag("team", "red")).OK()
	for _, tt := range [][]any{
		{"b a/x a"},
		{"a a/x b", "SortBy", "name"},
		{"b a/x a", "SortBy", "name", "SortOrder", "desc"},
		{"a/x a b", "SortBy", "last-changed-date"},
		{"b a", "Filters", filter("name", "a", "b", "!a/")},
		{"", "Filters", filter("name", "A")},
		{"b", "Filters", filter("description", "DATA main")},
		{"a", "Filters", filter("tag-key", "!te")},
		{"a/x", "Filters", filter("all", "x Blue")},
		{"b", "Filters", append(filter("tag-key", "team"), filter("tag-value", "r")...)},
	} {
		var names []string
		for token := (*string)(nil); token == nil || *token != ""; {
			r := secretsCall(s.Root, "ListSecrets", "", append(tt[1:], "MaxResults", 1, "NextToken", token)...).OK()
			names, token = append(names, r.Field("Name")), new(r.Field("NextToken"))
		}
		if strings.Join(names, " ") != tt[0] {
			t.Errorf("ListSecrets %v = %v, want %s", tt[1:], names, tt[0])
		}
	}
	secretsCall(s.Root, "ListSecrets", "", "NextToken", "x").Fails("InvalidNextTokenException")
	secretsCall(s.Root, "ListSecrets", "", "Filters", []any{struct{}{}}).Fails("ValidationException")
}

func TestRandomPassword(t *testing.T) {
	c := newSecretsSite(t).Root
	for pattern, members := range map[string][]any{
		`^[!-~]{32}$`:         nil,
		`^(\d[a-z]|[a-z]\d)$`: {"PasswordLength", 2, "ExcludeUppercase", true, "ExcludePunctuation", true},
		`^.$`:                 {"PasswordLength", 1, "RequireEachIncludedType", false},
		`^[^a-z0-9XY]* [^a-z0-9XY]*$`: {"PasswordLength", 4096, "ExcludeLowercase", true, "ExcludeNumbers", true,
			"ExcludeCharacters", "XY", "IncludeSpace", true},
	} {
		for range 10 {
			var out struct{ RandomPassword string }
			c.Site.Must(json.Unmarshal([]byte(secretsCall(c, "GetRandomPassword", "", members...).OK().Body), &out))
			if !regexp.MustCompile(pattern).MatchString(out.RandomPassword) {
				t.Errorf("GetRandomPassword %v = %q", members, out.RandomPassword)
			}
		}
	}
	secretsCall(c, "GetRandomPassword", "", "PasswordLength", 3).Fails(invalidParameter)
	secretsCall(c, "GetRandomPassword", "", "ExcludeLowercase", true, "ExcludeUppercase", true, "ExcludePunctuation", true,
		"ExcludeCharacters", "0123456789").Fails(invalidParameter)
}

func TestDamageIsReported(t *testing.T) {
	s := newSecretsSite(t)
	arn := create(s.Root, "a").OK().Field("ARN")
	secretsPut(s.Root, "a", 2).OK()
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		secret, _, err1 := sm.Find(ctx, tx, arn)
		first, err2 := secret.Ciphertext(ctx, tx, secret.Versions[0])
		return errors.Join(err1, err2, secret.PutCiphertext(ctx, tx, secret.Versions[1], first))
	}))
	secretsGet(s.Root, "a").Fails("DecryptionFailure")
	if got := s.check(); !strings.Contains(got, version(2)) {
		t.Errorf("eucad check = %s, want the damaged version", got)
	}
	secretsCall(s.Root, "DeleteSecret", "a", "ForceDeleteWithoutRecovery", true).OK()
}

func TestValuesAreNotOnDisk(t *testing.T) {
	s := newSecretsSite(t)
	arn := create(s.Root, "a").OK().Field("ARN")
	secretsGet(s.Root, "a").OK()
	text := secretsPut(s.Root, "a", 2, "SecretString", strings.Repeat("value-1", 10_000)).Fails("ValidationException").Body
	s.Must(s.Stop())
	s.Must(filepath.WalkDir(s.dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(name)
		text += string(data)
		return err
	}))
	for part, want := range map[string]bool{arn: true, "GetSecretValue": true, "value-1": false, "dmFsdWUt": false} {
		if strings.Contains(text, part) != want {
			t.Errorf("the files contain %q: %t", part, !want)
		}
	}
}

func TestSecretsBoto3(t *testing.T) {
	const python = "/usr/bin/python3"
	if exec.Command(python, "-c", "import importlib.util as u; exit(not u.find_spec('boto3'))").Run() != nil {
		tier.Missing(t, "no boto3: install python3-boto3 to run this")
	}
	s := newSecretsSite(t)
	srv := httptest.NewServer(s.API())
	defer srv.Close()
	cmd := exec.CommandContext(t.Context(), python, "testdata/secretsmanager.py", srv.URL)
	cmd.Env = []string{"HOME=" + t.TempDir(), "AWS_EC2_METADATA_DISABLED=true", "AWS_DEFAULT_REGION=test-1",
		"AWS_ACCESS_KEY_ID=" + s.Root.KeyID, "AWS_SECRET_ACCESS_KEY=" + s.Root.Secret}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

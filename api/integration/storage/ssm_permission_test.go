package storage

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/store"
	"eucad/store/module/kms"
	"eucad/store/module/ssm"
	"eucad/store/storetest"
)

const ssmDenied = "AccessDeniedException"

// ssmSend makes a call that is written as "Operation {JSON}".
func ssmSend(c *servicetest.Client, request string) *servicetest.Response {
	operation, body, _ := strings.Cut(request, " ")
	return c.JSON("ssm:"+operation, body)
}

func TestSSMPermissions(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	const tagged = `,"Tags":[{"Key":"team","Value":"red"}]`
	ssmSend(s.Root, put("/app/a", "v", tagged)).OK()
	ssmSend(s.Root, put("db", "v", "")).OK()
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		return ssm.Publish(ctx, tx, "/aws/service/x", "v")
	}))
	own := "arn:aws:ssm:test-1:" + s.Root.Account + ":parameter"
	where := func(condition string) string {
		return `"Action": "ssm:*", "Resource": "*", "Condition": {` + condition + `}`
	}
	for i, tt := range []struct {
		statement       string
		allowed, denied []string
	}{
		{`"Action": "ssm:*", "Resource": "` + own + `/app/*"`,
			[]string{get("/app/a:1"), get(own + "/app/a"), `GetParametersByPath {"Path":"/app/"}`, put("/app/b", "v", "")},
			[]string{get("db"), get("missing"), `GetParameters {"Names":["/app/a","db"]}`, `DescribeParameters {}`,
				`DeleteParameters {"Names":["db"]}`, `GetParametersByPath {"Path":"/"}`, get("/aws/service/x")}},
		{`"Action": "ssm:*", "NotResource": "` + own + `/db"`, []string{get("/app/a")},
			[]string{get("db"), get("/db"), get(" db "), get("db:1"), get(own + "/db"), `DeleteParameter {"Name":" db"}`,
				`GetParameterHistory {"Name":"db"}`, `LabelParameterVersion {"Name":"db","Labels":["l"]}`,
				`ListTagsForResource {"ResourceType":"Parameter","ResourceId":"db"}`}},
		{`"Action": "ssm:*", "Resource": "arn:aws:ssm:*::parameter/aws/*"`, []string{get("/aws/service/x")}, nil},
		{`"Action": "ssm:PutParameter", "Resource": "*"`, []string{put("c", "v", "")}, []string{put("d", "v", tagged)}},
		{where(`"StringEquals": {"aws:ResourceTag/team": "red", "ssm:resourceTag/team": "red"}`),
			[]string{get("/app/a")}, []string{get("db")}},
		{where(`"StringEquals": {"aws:RequestTag/team": "red"}`), []string{put("e", "v", tagged)},
			[]string{put("f", "v", "")}},
		{where(`"Bool": {"ssm:Overwrite": "false"}`), []string{put("g", "v", "")}, []string{put("g", "v", overwrite)}},
		{where(`"Bool": {"ssm:Recursive": "false"}`), []string{`GetParametersByPath {"Path":"/"}`},
			[]string{`GetParametersByPath {"Path":"/","Recursive":true}`}},
	} {
		user := s.Root.AddUser(fmt.Sprint("user", i), servicetest.Policy(`"Effect": "Allow", `+tt.statement))
		for _, request := range tt.allowed {
			ssmSend(user, request).OK()
		}
		for _, request := range tt.denied {
			ssmSend(user, request).Fails(ssmDenied)
		}
	}
	ssmSend(s.Root, `GetParameterHistory {"Name":"/app/b"}`).OK(`:user/user0"`)
}

func TestDenyOfPathIgnoresTrailingSlash(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	for i, resource := range []string{"secret", "secret/*"} {
		user := s.Root.AddUser(fmt.Sprint("user", i), servicetest.Policy(`"Effect": "Allow", "Action": "*", "Resource": "*"`,
			`"Effect": "Deny", "Action": "ssm:*", "Resource": "arn:aws:ssm:*:*:parameter/`+resource+`"`))
		ssmSend(user, `GetParametersByPath {"Path":"/secret"}`).Fails(ssmDenied)
		ssmSend(user, `GetParametersByPath {"Path":"/secret/"}`).Fails(ssmDenied)
		ssmSend(user, `GetParametersByPath {"Path":"/secrets/"}`).OK()
	}
}

func TestSecureStringUsesItsKey(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	id := s.Root.JSON("kms:CreateKey", "{}").OK().Field("KeyId")
	key := `{"KeyId":"` + id + `"}`
	const (
		secret = `PutParameter {"Type":"SecureString","Value":"hello","Overwrite":true,`
		read   = `GetParameter {"Name":"pw","WithDecryption":true}`
		all    = `"Effect": "Allow", "Action": "ssm:*", "Resource": "*"`
	)
	plain := s.Root.AddUser("plain", servicetest.Policy(all))
	ssmSend(plain, secret+`"Name":"default"}`).OK()
	ssmSend(plain, `GetParameter {"Name":"default","WithDecryption":true}`).OK(`"hello"`)
	ssmSend(plain, secret+`"Name":"pw","KeyId":"`+id+`"}`).Fails(ssmDenied, "kms:Encrypt")

	arn := ssm.ARN("test-1", s.Root.Account, "pw")
	trusted := s.Root.AddUser("trusted", servicetest.Policy(all, `"Effect": "Allow", "Action": "kms:*", "Resource": "*",
		"Condition": {"StringEquals": {"kms:ViaService": "ssm.test-1.amazonaws.com",
		"kms:EncryptionContext:PARAMETER_ARN": "`+arn+`"}}`))
	ssmSend(trusted, secret+`"Name":"pw","KeyId":"`+id+`"}`).OK()
	ssmSend(trusted, read).OK(`"hello"`)
	ssmSend(plain, read).Fails(ssmDenied, "kms:Decrypt")
	ssmSend(plain, `GetParameters {"Names":["pw"],"WithDecryption":true}`).Fails(ssmDenied)
	s.Root.JSON("kms:Decrypt", `{"CiphertextBlob":"`+ssmSend(plain, get("pw")).OK().Field("Value")+
		`","EncryptionContext":{"PARAMETER_ARN":"`+arn+`"}}`).OK("aGVsbG8=")

	unusable := func(reason string) {
		t.Helper()
		ssmSend(s.Root, read).Fails("InvalidKeyId", reason)
		ssmSend(s.Root, secret+`"Name":"pw"}`).Fails("InvalidKeyId", reason)
		if problems, err := storetest.Check(t, s.StoreFile()); err != nil || len(problems) > 0 {
			t.Errorf("check when the key %s: %v, %v", reason, problems, err)
		}
	}
	s.Root.JSON("kms:DisableKey", key).OK()
	unusable("is disabled")
	s.Root.JSON("kms:EnableKey", key).OK()
	ssmSend(s.Root, read).OK(`"hello"`)
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		k, _, err := kms.FindKey(ctx, tx, id)
		err = errors.Join(err, k.ScheduleDeletion(7, tx.Now().Add(-8*24*time.Hour)), k.Save(ctx, tx))
		_, advanceErr := kms.Advance(ctx, tx, id)
		return errors.Join(err, advanceErr)
	}))
	unusable("does not exist")
}

func TestSecureStringOf08Opens(t *testing.T) {
	t.Parallel()
	s := newSSMSite(t)
	s.check(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		sealed := tx.Seal([]byte("old"), s.alice+"/pw:0000000000000000001")
		p := ssm.Parameter{AccountID: s.alice, Name: "pw"}
		return p.Put(ctx, tx, ssm.Version{Type: ssm.SecureString, DataType: ssm.DataText, KeyID: "alias/aws/ssm",
			Value: base64.StdEncoding.EncodeToString(sealed)})
	}))
	s.expect(s.alice, `PutParameter {"Name":"pw","Value":"new","Overwrite":true}`, `"Version":2`)
	s.expect(s.alice, `GetParameterHistory {"Name":"pw","WithDecryption":true}`, `"Value":"old"`, `"Value":"new"`)
	s.checkStore()
}

package model

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
)

func (a *account) secrets(action, members string) string {
	if strings.Contains(members, "SecretString") {
		members += `, "ClientRequestToken": "version-` + rand.Text() + `"`
	}
	return string(a.call("secretsmanager", "POST", "/", []byte("{"+members+"}"), "X-Amz-Target=secretsmanager."+action))
}

func TestSecretsManagerRecovery(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	a.secrets("CreateSecret", `"Name": "changed", "SecretString": "old"`)
	a.secrets("CreateSecret", `"Name": "deleted", "SecretString": "back"`)
	a.secrets("CreateSecret", `"Name": "same", "SecretString": "same"`)
	c.eucad("account", "create", "bob")
	bob := c.account("bob")
	backup := c.backUpStore()

	key := bob.createSharedKey(a)
	bob.secrets("CreateSecret", `"Name": "his", "SecretString": "x"`)
	a.secrets("CreateSecret", `"Name": "created", "SecretString": "later", "KmsKeyId": "`+key+`"`)
	a.secrets("PutSecretValue", `"SecretId": "changed", "SecretString": "new"`)
	a.secrets("DeleteSecret", `"SecretId": "deleted", "ForceDeleteWithoutRecovery": true`)
	c.loseStoreOnly()
	c.restoreAndStart(backup)
	if all := a.secrets("ListSecrets", `"IncludePlannedDeletion": true`); strings.Contains(all, `"deleted"`) {
		t.Errorf("the deleted secret is back: %s", all)
	}
	for name, value := range map[string]string{"changed": "new", "created": "later", "same": "same"} {
		c.wantParts(a.secrets("GetSecretValue", `"SecretId": "`+name+`"`), `"SecretString":"`+value+`"`)
	}
	c.wantParts(a.secrets("GetSecretValue", `"SecretId": "changed", "VersionStage": "AWSPREVIOUS"`), `"old"`)

	_, err := c.try("account", "delete", "--now", "--yes", "bob")
	c.wantParts(fmt.Sprint(err), "the secret created")
	bob.kms("ScheduleKeyDeletion", key)
	c.eucad("account", "delete", "--now", "--yes", "bob")
	if out := c.eucad("check", "--deep"); !strings.Contains(out, a.Account+"/created") || strings.Contains(out, "/his") {
		t.Errorf("eucad check should name only the secret whose key was deleted:\n%s", out)
	}
}

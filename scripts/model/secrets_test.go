package model

import (
	"crypto/rand"
	"encoding/json"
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
	c.wantParts(c.restoreAndStart(backup), "Secrets that were created or changed", a.Account+"/changed")
	for name, value := range map[string]string{"changed": "new", "created": "later", "deleted": "back", "same": "same"} {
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

func TestSecretsAfterTheWrongBackup(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	for _, name := range []string{"tagged", "changed", "reused"} {
		a.secrets("CreateSecret", `"Name": "`+name+`", "SecretString": "v1"`)
	}
	wrong := c.backUpStore()
	a.secrets("PutSecretValue", `"SecretId": "tagged", "SecretString": "v2"`)
	var second struct{ VersionID string }
	put := a.secrets("PutSecretValue", `"SecretId": "changed", "SecretString": "v2"`)
	if err := json.Unmarshal([]byte(put), &second); err != nil {
		t.Fatal(err)
	}
	right := c.backUpStore()
	for _, name := range []string{"tagged", "changed"} { // so that the first restore keeps no newer value
		a.secrets("DeleteSecret", `"SecretId": "`+name+`", "ForceDeleteWithoutRecovery": true`)
	}

	c.restoreAndStart(wrong)
	c.wantParts(a.secrets("GetSecretValue", `"SecretId": "tagged"`), `"v1"`)
	a.secrets("TagResource", `"SecretId": "tagged", "Tags": [{"Key": "team", "Value": "blue"}]`)
	a.secrets("PutSecretValue", `"SecretId": "changed", "SecretString": "v3"`)
	a.secrets("DeleteSecret", `"SecretId": "reused", "ForceDeleteWithoutRecovery": true`)
	a.secrets("CreateSecret", `"Name": "reused", "SecretString": "other"`)
	c.eucad("account", "create", "carol")
	carol := c.account("carol")
	carol.secrets("CreateSecret", `"Name": "only", "SecretString": "hers"`)

	c.wantParts(c.restoreAndStart(right), "reused (instead of the backup's arn:", carol.Account+"/only")
	c.wantParts(a.secrets("GetSecretValue", `"SecretId": "tagged"`), `"v2"`)
	c.wantParts(a.secrets("DescribeSecret", `"SecretId": "tagged"`), "blue")
	c.wantParts(a.secrets("GetSecretValue", `"SecretId": "changed"`), `"v3"`)
	c.wantParts(a.secrets("GetSecretValue", `"SecretId": "changed", "VersionId": "`+second.VersionID+`"`), `"v2"`)
	c.eucad("orphan", "adopt", carol.Account)
	c.wantParts(c.account("carol").secrets("GetSecretValue", `"SecretId": "only"`), `"hers"`)
	c.eucad("check", "--deep")
}

package model

import (
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"eucad/scripts/tier"
	"eucad/store/sql/postgres/pgtest"
)

func (a *account) putSecret(name, value string) {
	a.c.t.Helper()
	a.call("ssm", "POST", "/", fmt.Appendf(nil, `{"Name":%q,"Type":"SecureString","Value":%q,"Overwrite":true}`, name,
		value), "X-Amz-Target=AmazonSSM.PutParameter")
}

func (a *account) wantSecret(name, value string) {
	a.c.t.Helper()
	a.c.wantParts(string(a.call("ssm", "POST", "/", fmt.Appendf(nil, `{"Name":%q,"WithDecryption":true}`, name),
		"X-Amz-Target=AmazonSSM.GetParameter")), fmt.Sprintf(`"Value":%q`, value))
}

// wantFailure fails the test unless a GET of S3 returns an error code.
func (a *account) wantFailure(path, code string) {
	a.c.t.Helper()
	_, err := a.rest("s3", "GET", path, nil)
	a.c.wantParts(fmt.Sprint(err), code)
}

// wantError fails the test unless a command fails, and prints all parts.
func (c *cloud) wantError(command string, parts ...string) {
	c.t.Helper()
	_, err := c.try(strings.Fields(command)...)
	c.wantParts(fmt.Sprint(err), parts...)
}

// restoreCloud restores with these arguments, and returns the output. The next start confirms the restore.
func (c *cloud) restoreCloud(args ...string) string {
	c.t.Helper()
	out := c.eucad(append([]string{"restore"}, args...)...)
	c.front.rewound = c.front.rewound || strings.Contains(out, "eucad restore --confirm")
	return out
}

// restoreAndStart is restoreCloud for a running front end.
func (c *cloud) restoreAndStart(args ...string) string {
	c.t.Helper()
	c.front.stop(syscall.SIGTERM)
	out := c.restoreCloud(args...)
	c.start(c.front)
	c.awaitLead()
	return out
}

func (c *cloud) awaitLead() {
	c.t.Helper()
	c.await("the front end leads", func() error { _, err := c.try("account", "list"); return err })
}

// startWithBucket starts only the front end, and creates /bucket.
func (c *cloud) startWithBucket() *account {
	c.start(c.front)
	c.await("the front end leads", func() error { _, err := c.try("account", "list"); return err })
	a := c.account("admin")
	a.call("s3", "PUT", "/bucket", nil)
	return a
}

func (a *account) makePublic(bucket string) {
	a.call("s3", "DELETE", "/"+bucket+"?publicAccessBlock=", nil)
	a.call("s3", "PUT", "/"+bucket+"?policy=", fmt.Appendf(nil, `{"Statement": {"Effect": "Allow", "Principal": "*",
		"Action": "s3:GetObject", "Resource": "arn:aws:s3:::%s/*"}}`, bucket))
}

func (a *account) wantPublic(path string, want bool) {
	a.c.t.Helper()
	r, err := http.NewRequest("GET", strings.TrimSuffix(a.Endpoint, "/")+path, nil)
	a.c.must(err)
	if _, err := send(r); (err == nil) != want {
		a.c.t.Errorf("an anonymous GET of %s: %v; want success: %t", path, err, want)
	}
}

func TestSecretsSurviveRestores(t *testing.T) {
	t.Parallel()
	testSecretsSurviveRestores(newCloud(t))
}

func TestSecretsSurviveRestoresInPostgres(t *testing.T) {
	tier.Require(t, tier.Postgres)
	t.Parallel()
	c := newCloud(t)
	c.useExternalBackend()
	c.start(c.front)
	c.eucad("database", "migrate", "--to", pgtest.URL(t))
	c.front.stop(syscall.SIGTERM)
	backup := testSecretsSurviveRestores(c)
	a := c.account("admin")
	a.putSecret("latest", "only in the former database")
	c.restoreAndStart("--database", pgtest.URL(t), backup)
	a.wantSecret("latest", "only in the former database")
}

// testSecretsSurviveRestores rewinds too far, restores another cloud, and then undoes both.
func testSecretsSurviveRestores(c *cloud) (right string) {
	a := c.startWithBucket()
	key := a.createKey()
	a.putSecret("changed", "old")
	tooOld := c.backUpStore()
	c.eucad("account", "create", "carol")
	carol := c.account("carol")
	carol.call("s3", "PUT", "/carol", nil)
	right = c.backUpStore()
	data := randomBytes(1, 50<<10)
	carol.putUnder("alias/aws/s3", "/carol/object", data)
	carol.putSecret("hers", "carol's")
	a.kms("RotateKeyOnDemand", key)
	a.putUnder(key, "/bucket/rotated", data)
	a.call("s3", "PUT", "/bucket/sealed", data, "X-Amz-Server-Side-Encryption=AES256")
	a.putSecret("changed", "new")
	a.putSecret("created", "later")
	c.awaitLog()
	time.Sleep(2 * time.Second) // the option has whole seconds
	newest := time.Now().Format(time.RFC3339)

	c.wantParts(c.restoreAndStart("--rewind", tooOld), carol.Account, "MISSING: object carol/object cannot be decrypted")
	a.wantSecret("changed", "old")
	a.wantObjectData("/bucket/rotated", data)
	c.front.stop(syscall.SIGTERM)
	c.run("cp", c.path("front/backup.key"), c.dir)
	other := newCloud(c.t)
	other.startWithBucket()
	c.restoreCloud("--key", other.path("front/backup.key"), other.backUpStore())

	c.restoreAndStart("--key", c.path("backup.key"), "--take-over", "--rewind", newest, right)
	carol.wantObjectData("/carol/object", data)
	carol.wantSecret("hers", "carol's")
	a.wantObjectData("/bucket/rotated", data)
	a.wantObjectData("/bucket/sealed", data)
	a.wantSecret("changed", "new")
	a.wantSecret("changed:1", "old")
	a.wantSecret("created", "later")
	c.eucad("check", "--deep")
	return right
}

func TestUndecryptableDataIsNamed(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	c.eucad("account", "create", "bob")
	bob := c.account("bob")
	key, shredded := a.createKey(), bob.createSharedKey(a)
	a.putUnder(key, "/bucket/intact", pattern(1, 100))
	a.putUnder(shredded, "/bucket/shredded", pattern(2, 100))
	snapshot := a.copyUnder(shredded, a.putSnapshot(patternDisk(10), false))
	a.call("ssm", "POST", "/", fmt.Appendf(nil, `{"Name":"p","Type":"SecureString","Value":"x","KeyId":%q}`, shredded),
		"X-Amz-Target=AmazonSSM.PutParameter")
	a.kms("DisableKey", key)
	bob.kms("ScheduleKeyDeletion", shredded)
	c.wantOutput("check --deep", "note  the KMS key .* of account "+a.Account+" is disabled, so clients cannot read",
		"note  the KMS key .* of account "+bob.Account+" is pending deletion")
	a.kms("EnableKey", key)
	c.eucad("account", "delete", "--now", "--yes", "bob")
	before := c.backUpStore()
	a.kms("RotateKeyOnDemand", key)
	a.putUnder(key, "/bucket/lost", pattern(3, 100))
	after := c.eucad("backup", "--all", "--to", c.path("backups"))

	c.loseStore()
	c.wantParts(c.restoreAndStart(before), "MISSING: object bucket/lost cannot be decrypted")
	c.wantOutput("check --deep", "BAD   object bucket/lost cannot be decrypted", "ok .* 1 snapshot, 1 object$",
		"note  object bucket/shredded .* was deleted", "note  snapshot "+snapshot, "note  parameter "+a.Account+"/p")
	c.wantError("backup --all --to "+c.path("backups"), "incomplete", "the key of object bucket/lost")

	// A single bucket brings its lost key material along, but no key that was deleted.
	c.wantError("restore --bucket bucket --as copy "+after, "shredded", "--partial")
	c.wantParts(c.eucad("restore", "--bucket", "bucket", "--as", "copy", "--partial", after), "MISSING: shredded")
	a.wantObjectData("/copy/lost", pattern(3, 100))
	a.wantObjectData("/bucket/lost", pattern(3, 100))
	c.eucad("backup", "--all", "--to", c.path("backups"))
}

func TestSkipObjectsFetchesWhatTheBucketLacks(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	blobs := c.useExternalBackend()
	a := c.startWithBucket()
	data := randomBytes(1, 50<<10)
	a.call("s3", "PUT", "/bucket/kept", data)
	a.call("s3", "PUT", "/bucket/overwritten", data)
	backup, before := c.eucad("backup", "--all", "--to", c.path("backups")), blobs()
	a.call("s3", "PUT", "/bucket/overwritten", []byte("small"))
	c.await("the old blob is gone", func() error {
		if n := blobs(); n >= before {
			return fmt.Errorf("there are %d", n)
		}
		return nil
	})
	args := []string{"--take-over", "--skip-objects", "--key", c.loseFrontEnd(), backup}
	repeated := c.spare()
	c.wantParts(repeated.restoreCloud(args...), "repeat the restore with --objects")
	for _, s := range []*cloud{repeated, c} {
		s.restoreCloud(append(args, "--objects", "s3://far/cloud")...)
		if got := s.files("front/objects/blobs/??/*"); len(got) != 1 {
			t.Errorf("the restore has fetched %v, want one blob", got)
		}
	}
	c.start(c.front)
	a.wantObjectData("/bucket/kept", data)
	a.wantObjectData("/bucket/overwritten", data)
}

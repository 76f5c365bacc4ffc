package model

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
)

// kms calls an action of KMS about a key, or about none. It returns the ARN in the response, if any.
func (a *account) kms(action, key string) (arn string) {
	a.c.t.Helper()
	in := []byte("{}")
	if key != "" {
		in = fmt.Appendf(nil, `{"KeyId":%q}`, key)
	}
	var out struct{ KeyMetadata struct{ Arn string } }
	if body := a.call("kms", "POST", "/", in, "X-Amz-Target=TrentService."+action); len(body) > 0 {
		a.c.must(json.Unmarshal(body, &out))
	}
	return out.KeyMetadata.Arn
}

func (a *account) createKey() (arn string) { return a.kms("CreateKey", "") }

// signWithNewKey creates a signing key, and returns a request for Verify that only this key accepts.
func (a *account) signWithNewKey() (request []byte) {
	a.c.t.Helper()
	var out struct {
		KeyMetadata struct{ Arn string }
		Signature   string
	}
	send := func(action, in string) {
		a.c.must(json.Unmarshal(a.call("kms", "POST", "/", []byte(in), "X-Amz-Target=TrentService."+action), &out))
	}
	send("CreateKey", `{"KeySpec": "ECC_NIST_P256", "KeyUsage": "SIGN_VERIFY"}`)
	members := `"Message": "AAAA", "SigningAlgorithm": "ECDSA_SHA_256", "KeyId": "` + out.KeyMetadata.Arn + `"`
	send("Sign", "{"+members+"}")
	return fmt.Appendf(nil, `{%s, "Signature": %q}`, members, out.Signature)
}

// createSharedKey returns a key that another account may use too.
func (a *account) createSharedKey(other *account) (arn string) {
	a.c.t.Helper()
	arn = a.createKey()
	policy := fmt.Sprintf(`{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "kms:*",
		"Resource": "*", "Principal": {"AWS": ["arn:aws:iam::%s:root", "arn:aws:iam::%s:root"]}}]}`,
		a.Account, other.Account)
	a.call("kms", "POST", "/", fmt.Appendf(nil, `{"KeyId":%q,"Policy":%q}`, arn, policy),
		"X-Amz-Target=TrentService.PutKeyPolicy")
	return arn
}

func (a *account) putUnder(key, path string, data []byte) {
	a.c.t.Helper()
	a.call("s3", "PUT", path, data, "X-Amz-Server-Side-Encryption=aws:kms",
		"X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id="+key)
}

func (a *account) copyUnder(key, snapshot string) string {
	a.c.t.Helper()
	id := a.ec2("CopySnapshot", "SourceRegion="+zone[:len(zone)-1], "SourceSnapshotId="+snapshot, "Encrypted=true",
		"KmsKeyId="+key).SnapshotID
	a.awaitSnapshot(id, "completed")
	return id
}

func (a *account) wantLocked(snapshot string) {
	a.c.t.Helper()
	if _, err := a.readSnapshot(snapshot); err == nil || !strings.Contains(err.Error(), "incorrect state") {
		a.c.t.Fatalf("reading %s under a disabled key: %v", snapshot, err)
	}
}

// Data under KMS keys keeps its bytes through a change of key, a disabled key, a new head and a restore.
func TestKMSKeys(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a := c.admin
	first, second := a.createKey(), a.createKey()
	image, _ := c.importImage("plain", patternDisk(seedImage))
	instance, volumes := a.launch(image, "BlockDeviceMapping.1.DeviceName="+rootDevice,
		"BlockDeviceMapping.1.Ebs.Encrypted=true", "BlockDeviceMapping.1.Ebs.KmsKeyId="+first)
	root, want := volumes[rootDevice], patternDisk(seedImage, 10)
	c.writeSeed(root, instance, 10)
	copied := a.copyUnder(second, a.snapshotOf(root))

	// A head without its volumes.key is like one that takes over: it must ask for the data key.
	a.kms("DisableKey", first)
	c.head.stop(syscall.SIGTERM)
	c.must(os.Remove(c.path("head/volumes.key")))
	c.start(c.head)
	c.awaitOrphanSearch()
	c.wantVolume(root, instance, want)
	snapshot := a.snapshotOf(root)
	a.wantLocked(snapshot)
	a.wantSnapshot(copied, want)
	c.wantCheckPasses()
	backup := c.eucad("backup", "--all", "--snapshot-volumes", "--to", c.path("backups"))

	s := newCloud(t)
	s.restoreCloud("--key", c.path("front/backup.key"), backup[strings.LastIndexByte(backup, '\n')+1:])
	s.start(s.front)
	restored := s.account("admin")
	restored.wantLocked(snapshot)
	restored.kms("EnableKey", first)
	for _, got := range restored.ec2("DescribeSnapshots").Snapshots {
		if got.VolumeID == root || got.ID == copied { // one of them is the backup's
			restored.wantSnapshot(got.ID, want)
		}
	}

	// Deleting an account does not destroy a key that encrypts another account's data.
	shared := c.bob.createSharedKey(a)
	dependent := a.copyUnder(shared, copied)
	volume := a.ec2("CreateVolume", "AvailabilityZone="+zone, "Size=1", "Encrypted=true", "KmsKeyId="+shared).VolumeID
	a.awaitVolume(volume, "available")
	a.ec2("ModifyEbsDefaultKmsKeyId", "KmsKeyId="+shared)
	a.call("s3", "PUT", "/bucket", nil)
	a.putUnder(shared, "/bucket/object", pattern(1, 100))
	a.call("ssm", "POST", "/", fmt.Appendf(nil, `{"Name":"secret","Type":"SecureString","Value":"x","KeyId":%q}`, shared),
		"X-Amz-Target=AmazonSSM.PutParameter")
	_, err := c.try("account", "delete", "--now", "--yes", "bob")
	c.wantParts(fmt.Sprint(err), dependent, volume, "default volume encryption", "bucket bucket", "parameter secret")
	a.wantSnapshot(dependent, want)
	a.wantObjectData("/bucket/object", pattern(1, 100))
	c.bob.kms("ScheduleKeyDeletion", shared)
	c.eucad("account", "delete", "--now", "--yes", "bob")
	c.wantParts(c.eucad("backup", "--all", "--snapshot-volumes", "--json", "--to", c.path("backups")),
		volume+" is not in the backup")
}

// A restore and adoption recover data whose KMS key was created or rotated after the backup.
func TestOrphansUnderNewerKMSKeys(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a := c.admin
	rotated := a.createKey()
	image, _ := c.importImage("plain", patternDisk(seedImage))
	instance, _ := a.launch(image)
	want := patternDisk(12)
	plain := a.putSnapshot(want, false)
	saved := a.createKey()
	a.call("s3", "PUT", "/bucket", nil)
	a.putUnder(saved, "/bucket/saved", pattern(1, 100))
	a.kms("ScheduleKeyDeletion", saved)
	signed := [][]byte{a.signWithNewKey()}
	backup := c.backUpStore()

	signed = append(signed, a.signWithNewKey())
	a.kms("RotateKeyOnDemand", rotated)
	newer := a.createKey()
	snapshot := a.copyUnder(rotated, plain)
	volume := a.ec2("CreateVolume", "AvailabilityZone="+zone, "SnapshotId="+plain, "Encrypted=true",
		"KmsKeyId="+newer).VolumeID
	a.awaitVolume(volume, "available")

	a.kms("CancelKeyDeletion", saved)
	a.kms("EnableKey", saved)
	a.putUnder(rotated, "/bucket/rotated", pattern(2, 100))
	a.putUnder(newer, "/bucket/newer", pattern(3, 100))
	a.putUnder("alias/aws/s3", "/bucket/managed", pattern(4, 100))
	c.eucad("account", "create", "carol")
	carol := c.account("carol")
	carol.call("s3", "PUT", "/carol", nil)
	carol.putUnder("alias/aws/s3", "/carol/managed", pattern(5, 100))
	const policy = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","NotAction":"sqs:*","Resource":"*"}]}`
	c.must(os.WriteFile(c.path("policy"), []byte(policy), 0o600))
	c.eucad("account", "policy", "set", "carol", c.path("policy"))
	c.eucad("account", "create", "dave")
	dave := c.account("dave")
	shared := dave.createSharedKey(a)
	dave.call("s3", "PUT", "/dave", nil)
	dave.putUnder(shared, "/dave/shared", pattern(6, 100))

	c.restoreStore(backup, false)
	a.kms("RotateKeyOnDemand", rotated)
	a.kms("DescribeKey", "alias/aws/s3")
	for _, request := range signed {
		c.wantParts(string(a.call("kms", "POST", "/", request, "X-Amz-Target=TrentService.Verify")), `"SignatureValid":true`)
	}
	for n, name := range []string{"saved", "rotated", "newer", "managed"} {
		a.wantObjectData("/bucket/"+name, pattern(uint64(n+1), 100))
	}
	c.awaitOrphans(snapshot, volume, "s3://carol", "s3://dave")
	c.wantParts(c.eucad("orphan", "adopt", "carol"), "restored the KMS key")
	c.wantParts(c.eucad("account", "policy", "show", "carol"), "sqs:*")
	c.account("carol").wantObjectData("/carol/managed", pattern(5, 100))
	c.wantParts(c.eucad("orphan", "adopt", "--account", "admin", "dave"), "restored the KMS key "+shared)
	a.wantObjectData("/dave/shared", pattern(6, 100))
	c.eucad("orphan", "adopt", snapshot)
	c.eucad("orphan", "adopt", volume)
	a.wantSnapshot(snapshot, want)
	a.awaitInstance(instance, "running")
	a.attach(volume, instance, "/dev/sdf")
	c.wantVolume(volume, instance, want)
	a.kms("DisableKey", newer)
	a.wantLocked(a.snapshotOf(volume))
	c.wantCheckPasses()

	c.loseStore()
	c.must(os.WriteFile(c.path("front/eucad.db"), pattern(7, 8192), 0o600))
	c.wantParts(c.restoreCloud(backup), "the KMS keys of the replaced store cannot be read")
}

package model

import (
	"encoding/xml"
	"fmt"
	"strings"
	"testing"

	"eucad/scripts/tier"
	"eucad/store/sql/postgres/pgtest"
)

func (c *cloud) restoreVolume(id, backup string) string {
	c.t.Helper()
	out := c.eucad("restore", "--volume", id, backup)
	return out[strings.LastIndexByte(out, '\n')+1:]
}

func TestRestoreOneItem(t *testing.T) {
	t.Parallel()
	testRestoreOneItem(newCloud(t).boot())
}

func TestRestoreOneItemInPostgres(t *testing.T) {
	tier.Require(t, tier.Postgres)
	t.Parallel()
	c := newCloud(t)
	c.useExternalBackend()
	c.boot().eucad("database", "migrate", "--to", pgtest.URL(t))
	c.awaitOrphanSearch()
	testRestoreOneItem(c)
}

func TestRestoredVolumeSurvivesAWholeRestore(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a := c.admin
	image, _ := c.importImage("plain", patternDisk(seedImage))
	instance, volumes := a.launch(image)
	c.writeSeed(volumes[rootDevice], instance, 10)
	backup := c.eucad("backup", "--all", "--snapshot-volumes", "--to", c.path("backups"))
	restored := c.restoreVolume(volumes[rootDevice], backup)
	a.awaitVolume(restored, "available")
	base := a.field("DescribeVolumes", "snapshotId", "VolumeId.1="+restored)

	c.restoreAndStart("--rewind", backup)
	c.awaitOrphanSearch()
	c.wantParts(c.eucad("orphan", "list", "--long"), base, "deleted base of "+restored)
	c.eucad("deletions", "resume")
	c.eucad("orphan", "remove", "--yes", base)
	c.eucad("orphan", "adopt", restored)
	a.attach(restored, instance, "/dev/sdf")
	c.wantVolume(restored, instance, patternDisk(seedImage, 10))
	c.wantCheckPasses()
}

func testRestoreOneItem(c *cloud) {
	a := c.admin
	key, readers := a.createKey(), a.addIdentities()
	image, _ := c.importImage("plain", patternDisk(seedImage))
	instance, volumes := a.launch(image, "BlockDeviceMapping.1.DeviceName="+rootDevice,
		"BlockDeviceMapping.1.Ebs.Encrypted=true", "BlockDeviceMapping.1.Ebs.KmsKeyId="+key)
	root := volumes[rootDevice]
	c.writeSeed(root, instance, 10)

	data := randomBytes(1, 200<<10)
	a.call("s3", "PUT", "/bucket", nil)
	a.makePublic("bucket")
	a.call("s3", "PUT", "/bucket/object", data[:100], "X-Amz-Server-Side-Encryption=AES256")
	a.call("s3", "PUT", "/bucket?versioning=",
		[]byte("<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"))
	a.putUnder(key, "/bucket/object", data)
	a.call("s3", "PUT", "/bucket/empty", nil)
	a.call("s3", "DELETE", "/bucket/deleted", nil)
	large := pattern(2, 5<<20+100)
	a.putInTwoParts("/bucket/parts", large, "X-Amz-Server-Side-Encryption=aws:kms")
	versions := string(a.call("s3", "GET", "/bucket?versions=", nil))
	backup := c.eucad("backup", "--all", "--snapshot-volumes", "--to", c.path("backups"))
	a.call("s3", "PUT", "/bucket/object", []byte("newer"))
	c.writeSeed(root, instance, 20)
	c.eucad("backup", "--all", "--snapshot-volumes", "--to", c.path("backups")) // deletes the first one's snapshot

	c.wantError("restore --bucket bucket "+backup, "exists; choose another name")
	c.wantError("restore --bucket= "+backup, "--bucket is empty")
	c.wantError("restore --bucket bucket --take-over "+backup, "cannot be combined")
	c.wantError("restore --bucket bucket --as copy "+c.backUpStore(), "only records")
	c.killAtNewFile("front/backups/.item-*/eucad.db", "restore", "--bucket", "bucket", "--as", "killed", backup)
	c.eucad("restore", "--bucket", "bucket", "--as", "copy", backup)
	c.wantParts(string(a.call("s3", "GET", "/copy?versions=", nil)), strings.Replace(versions, ">bucket<", ">copy<", 1))
	a.wantObjectData("/bucket/object", []byte("newer"))
	a.wantObjectData("/copy/object", data)
	a.wantObjectData("/copy/object?versionId=null", data[:100])
	a.wantObjectData("/copy/parts", large)
	a.wantPublic("/copy/empty", false)
	readers.user.wantFailure("/copy/empty", "AccessDenied")
	a.call("s3", "DELETE", "/copy?policy=", nil)
	readers.user.wantObjectData("/copy/empty", nil)

	restored := c.restoreVolume(root, backup)
	a.attach(restored, instance, "/dev/sdf")
	c.wantVolume(restored, instance, patternDisk(seedImage, 10))
	c.wantVolume(root, instance, patternDisk(seedImage, 10, 20))
	c.wantCheckPasses()
	if left := c.files("front/backups/.item-*"); len(left) > 0 {
		c.t.Errorf("%v is left", left)
	}
}

func (a *account) putInTwoParts(path string, data []byte, headers ...string) {
	var upload struct {
		UploadId string
		ETags    []string `xml:"Part>ETag"`
	}
	a.c.must(xml.Unmarshal(a.call("s3", "POST", path+"?uploads=", nil, headers...), &upload))
	a.call("s3", "PUT", path+"?partNumber=1&uploadId="+upload.UploadId, data[:5<<20])
	a.call("s3", "PUT", path+"?partNumber=2&uploadId="+upload.UploadId, data[5<<20:])
	path += "?uploadId=" + upload.UploadId
	a.c.must(xml.Unmarshal(a.call("s3", "GET", path, nil), &upload))
	a.call("s3", "POST", path, fmt.Appendf(nil, `<CompleteMultipartUpload>
		<Part><PartNumber>1</PartNumber><ETag>%s</ETag></Part><Part><PartNumber>2</PartNumber><ETag>%s</ETag></Part>
		</CompleteMultipartUpload>`, upload.ETags[0], upload.ETags[1]))
}

func TestRestoreOneItemOfReleasedBackup(t *testing.T) {
	t.Parallel()
	c, m := unpackRelease(t, postgresRelease)
	c.rewritePacks(c.dir, encryptPack)
	c.startAndRejoin(m)
	a, backup := c.account("admin"), c.files("backup/full/*.backup")[0]
	c.eucad("restore", "--bucket", "bucket", "--as", "copy", backup)
	for path, o := range m.Objects {
		a.wantObjectData(strings.Replace(path, "/bucket/", "/copy/", 1), pattern(o.Seed, o.Size))
	}
	restored := c.restoreVolume(m.Root, backup)
	a.awaitVolume(restored, "available")
	a.wantSnapshot(a.snapshotOf(restored), patternDisk(m.Volumes[m.Root]...))
}

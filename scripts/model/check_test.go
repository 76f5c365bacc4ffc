package model

import (
	"bytes"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/rclone/gofakes3"
	"github.com/rclone/gofakes3/s3mem"
)

// wantOutput runs a command, and fails the test unless each pattern matches one of its lines, and
// it has exactly the BAD lines that they match.
func (c *cloud) wantOutput(command string, patterns ...string) {
	c.t.Helper()
	out, err := c.try(strings.Fields(command)...)
	bad := 0
	for _, p := range patterns {
		if !regexp.MustCompile("(?m)^" + p).MatchString(out) {
			c.t.Errorf("eucad %s does not say %q:\n%s", command, p, out)
		}
		if strings.HasPrefix(p, "BAD") {
			bad++
		}
	}
	if strings.HasPrefix(command, "check") && (strings.Count(out, "BAD  ") != bad || (err != nil) != (bad > 0)) {
		c.t.Errorf("eucad %s should fail %d checks: %v\n%s", command, bad, err, out)
	}
}

// blobWith returns the file that holds data.
func (c *cloud) blobWith(data []byte) string {
	c.t.Helper()
	for _, name := range c.files("front/objects/blobs/*/*") {
		if b, _ := os.ReadFile(name); bytes.Equal(b, data) {
			return name
		}
	}
	c.t.Fatal("no blob has the data")
	return ""
}

// flipByte damages a file, or undoes that.
func (c *cloud) flipByte(name string) {
	c.t.Helper()
	b, err := os.ReadFile(name)
	c.must(err)
	b[len(b)/2] ^= 1
	c.must(os.WriteFile(name, b, 0o600))
}

func TestCheckFindsLostContent(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a := c.admin
	image, _ := c.importImage("imported", randomDisk(1))
	imageSnapshot := a.awaitImage(image, "available")[rootDevice]
	content, data := randomDisk(2), randomBytes(3, 300<<10)
	snapshot := a.putSnapshot(content, false)
	volume := a.ec2("CreateVolume", "AvailabilityZone="+zone, "Size=1").VolumeID
	a.awaitVolume(volume, "available")
	a.call("s3", "PUT", "/bucket", nil)
	older := c.files("front/objects/blobs/*/*")
	a.call("s3", "PUT", "/bucket/large", data)
	encrypted := slices.DeleteFunc(c.files("front/objects/blobs/*/*"), func(name string) bool {
		return slices.Contains(older, name)
	})
	a.call("s3", "PUT", "/bucket/small", []byte("in the index"))
	const all = " for 1 volume, 2 snapshots, 1 image, 2 objects$"
	c.wantOutput("check", "ok +content is present"+all)
	c.wantOutput("check --deep", "ok +content was read and verified"+all)
	c.wantOutput("doctor --role frontend", "ok +content is present"+all)

	files := []string{encrypted[0], c.blobWith(content.blocks[1]), c.files("front/images/*.qcow2")[0]}
	damaged := []string{"BAD +object bucket/large ", "BAD +snapshot " + snapshot + " .*block 1", "BAD +image " + image,
		"BAD +snapshot " + imageSnapshot}
	for _, name := range files {
		c.flipByte(name)
	}
	c.wantOutput("check")
	c.wantOutput("check --deep", append(damaged, "ok +content was read and verified for 1 volume, 1 object$")...)
	c.wantOutput("doctor --role frontend", damaged...) // it does not forget what a deep check has found
	for _, name := range files {
		c.flipByte(name)
	}
	c.wantOutput("check", "ok +content is present"+all)

	c.must(os.Remove(files[0]))
	c.must(os.Truncate(files[1], 1000))
	c.must(os.Remove(files[2]))
	c.head.stop(syscall.SIGTERM)
	c.wantOutput("check", append(damaged, "BAD +could not check the volumes of zone "+zone)...)
	c.must(os.RemoveAll(c.path("head/volumes", volume)))
	c.start(c.head)
	c.wantOutput("check", append(damaged, "BAD +volume "+volume)...)

	c.front.stop(syscall.SIGKILL)
	const skipped = "skip +could not check the volumes of zone .*not running"
	c.wantOutput("check", append(damaged, skipped)...)
	c.must(os.RemoveAll(c.path("front/objects")))
	c.wantOutput("check", "BAD +the object index .*index.db is missing")
}

// Content that is newer than the store is listed, and is not collected.
func TestCheckListsUnreferencedContent(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	c.awaitOrphanSearch() // which binds the pool
	c.front.stop(syscall.SIGTERM)
	older, err := os.ReadFile(c.path("front/eucad.db"))
	c.must(err)
	c.start(c.front)
	snapshot := c.admin.putSnapshot(randomDisk(1), false)
	volume := c.admin.ec2("CreateVolume", "AvailabilityZone="+zone, "Size=1").VolumeID
	c.admin.awaitVolume(volume, "available")
	c.importImage("imported", randomDisk(2))
	c.eucad("account", "create", "carol")
	c.account("carol").call("s3", "PUT", "/carols", nil)
	c.front.stop(syscall.SIGTERM)
	c.must(os.WriteFile(c.path("front/eucad.db"), older, 0o600))
	c.must(os.RemoveAll(c.path("front/backups/log"))) // which would give the old copy away
	c.must(os.MkdirAll(c.path("front/objects/blobs/07"), 0o700))
	c.must(os.WriteFile(c.path("front/objects/blobs/07/7"), []byte("stray"), 0o600))

	c.start(c.front)
	c.wantOutput("check", "note +no record names the snapshot "+snapshot, "note +no record names the volume "+volume,
		"note +no record names the image file ", "note +.*owns the bucket carols", `note +.*1 blobs \(5 bytes\)`)
}

func TestCheckWithExternalBackend(t *testing.T) {
	t.Parallel()
	backend := s3mem.New()
	if err := backend.CreateBucket(t.Context(), "far"); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(gofakes3.New(backend).Server())
	defer server.Close()
	c := newCloud(t)
	c.front.args = append(c.front.args, "--objects", "s3://far/cloud")
	c.front.env = []string{"AWS_ENDPOINT_URL_S3=" + server.URL, "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test",
		"AWS_REGION=us-east-1"}
	c.start(c.front)
	a := c.account("admin")
	snapshot := a.putSnapshot(disk{gib: 1}.write(0, randomBytes(1, 100)), false)
	a.call("s3", "PUT", "/bucket", nil)
	a.call("s3", "PUT", "/bucket/large", randomBytes(2, 50<<10))
	c.wantOutput("check --deep", "ok +content was read and verified for 1 snapshot, 1 object$")

	list, err := backend.ListBucket(t.Context(), "far", nil, gofakes3.ListBucketPage{})
	c.must(err)
	for _, o := range list.Contents {
		if o.Size == blockSize {
			_, err := backend.DeleteObject(t.Context(), "far", o.Key)
			c.must(err)
		}
	}
	lost := []string{"BAD +snapshot " + snapshot, "ok +content is present for 1 object$"}
	c.wantOutput("check", lost...)
	c.front.stop(syscall.SIGKILL)
	c.wantOutput("check --objects s3://far/cloud", lost...)
	c.wantOutput("check", "skip +could not check objects and snapshot blocks: .*--objects")
	c.wantOutput("check --objects s3://far/other", "BAD +could not check .*does not hold this cloud's objects")
}

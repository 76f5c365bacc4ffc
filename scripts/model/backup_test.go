package model

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/rclone/gofakes3"
	"github.com/rclone/gofakes3/s3mem"
)

// useExternalBackend makes the front end keep its blobs in a new S3 server, and returns a
// function that counts the objects there.
func (c *cloud) useExternalBackend() (count func() int) {
	backend := s3mem.New()
	c.must(backend.CreateBucket(c.t.Context(), "far"))
	fake := gofakes3.New(backend).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "delimiter=&", "", 1) // with an empty one, the fake lists nothing
		fake.ServeHTTP(w, r)
	}))
	c.t.Cleanup(server.Close)
	c.front.args = append(c.front.args, "--objects", "s3://far/cloud")
	c.front.env = []string{"AWS_ENDPOINT_URL_S3=" + server.URL, "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test",
		"AWS_REGION=us-east-1"}
	return func() int {
		list, err := backend.ListBucket(c.t.Context(), "far", nil, gofakes3.ListBucketPage{})
		c.must(err)
		return len(list.Contents)
	}
}

// spare returns a second cloud with an empty directory, the same backend and other addresses.
func (c *cloud) spare() *cloud {
	s := newCloud(c.t)
	if at := slices.Index(c.front.args, "--objects"); at >= 0 {
		s.front.args = append(s.front.args, c.front.args[at:at+2]...)
	}
	s.front.env = c.front.env
	return s
}

// loseFrontEnd destroys the front end's directory, and returns a copy of its backup key.
func (c *cloud) loseFrontEnd() (key string) {
	c.front.stop(syscall.SIGKILL)
	c.must(os.Rename(c.path("front/backup.key"), c.path("backup.key")))
	c.must(os.RemoveAll(c.front.dir))
	return c.path("backup.key")
}

func (a *account) wantObjectData(path string, want []byte) {
	a.c.t.Helper()
	if err := compareBytes(a.call("s3", "GET", path, nil), want); err != nil {
		a.c.t.Fatalf("%s: %v", path, err)
	}
}

func (c *cloud) wantParts(out string, parts ...string) {
	c.t.Helper()
	for _, part := range parts {
		if !strings.Contains(out, part) {
			c.t.Errorf("the output lacks %q:\n%s", part, out)
		}
	}
}

// With an external backend, a backup of the records is enough to recover objects and snapshots.
func TestRestoreWithExternalBackend(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	blobs := c.useExternalBackend()
	c.start(c.front)
	a := c.account("admin")
	content, data := randomDisk(1), randomBytes(2, 50<<10)
	snapshot := a.putSnapshot(content, false)
	a.call("s3", "PUT", "/bucket", nil)
	a.call("s3", "PUT", "/bucket/large", data)
	a.call("s3", "PUT", "/bucket/small", []byte("in the index"))
	a.call("s3", "PUT", "/bucket/kms", data, "X-Amz-Server-Side-Encryption=aws:kms")
	readers := a.addIdentities()
	backup := c.eucad("backup", "--records-only", "--to", c.path("backups"))
	full := c.eucad("backup", "--skip-volumes", "--to", "s3://far/backups")
	key := c.loseFrontEnd()

	c.wantParts(c.restoreCloud("--key", key, backup), "same --objects", "--take-over")
	c.eucad("restore", "--take-over")
	c.start(c.front)
	a.wantSnapshot(snapshot, content)
	a.wantObjectData("/bucket/large", data)
	a.wantObjectData("/bucket/small", []byte("in the index"))
	a.wantObjectData("/bucket/kms", data)
	readers.wantReadOnly("/bucket/kms", data)
	before := blobs()
	a.call("s3", "PUT", "/bucket/new", data)
	a.call("s3", "DELETE", "/bucket/new", nil)
	a.call("s3", "DELETE", "/bucket/large", nil)
	c.await("the deleted blobs are gone", func() error {
		if n := blobs(); n != before-1 {
			return fmt.Errorf("the backend has %d objects, and had %d", n, before)
		}
		return nil
	})

	// The full backup does not need the backend.
	s := newCloud(t)
	s.front.env = c.front.env
	s.restoreCloud("--key", key, full)
	s.start(s.front)
	s.account("admin").wantObjectData("/bucket/large", data)
	s.account("admin").wantObjectData("/bucket/kms", data)
	s.account("admin").wantSnapshot(snapshot, content)
}

// A rehearsal shares the live cloud's bucket and can reach its head. It changes neither.
func TestRehearsalLeavesTheLiveCloudAlone(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.useExternalBackend()
	a := c.boot().admin
	volume := a.ec2("CreateVolume", "AvailabilityZone="+zone, "Size=1").VolumeID
	a.awaitVolume(volume, "available")
	a.call("s3", "PUT", "/bucket", nil)
	a.call("s3", "PUT", "/bucket/0", randomBytes(0, 50<<10))
	backup := c.eucad("backup", "--records-only", "--to", c.path("backups"))
	restored, copied := c.spare(), c.spare()
	c.must(os.Mkdir(copied.front.dir, 0o711))
	c.must(exec.Command("cp", "-a", c.path("front/objects"), copied.front.dir).Run())
	for n := range uint64(10) {
		a.call("s3", "PUT", fmt.Sprint("/bucket/", n+1), randomBytes(n+1, 50<<10))
	}

	rehearsals := []*cloud{restored, copied}
	for _, s := range rehearsals {
		c.wantParts(s.restoreCloud("--key", c.path("front/backup.key"), backup), "contacts a host only after")
		s.start(s.front)
		b := s.account("admin")
		b.wantObjectData("/bucket/0", randomBytes(0, 50<<10))
		for n := range 11 {
			b.call("s3", "PUT", fmt.Sprint("/bucket/", n), randomBytes(rand.Uint64(), 50<<10))
		}
		b.ec2("DeleteVolume", "VolumeId="+volume)
	}
	for _, s := range rehearsals {
		s.await("the rehearsal says what it leaves alone", func() error {
			out, _ := s.try("doctor", "--role", "frontend")
			if !strings.Contains(out, "--take-over") || !strings.Contains(out, "head has not connected") {
				return errors.New(out)
			}
			return nil
		})
		if out := s.eucad("members"); strings.Contains(out, "cluster") {
			t.Errorf("a rehearsal has joined the live cloud's gossip:\n%s", out)
		}
	}
	for n := range uint64(11) {
		a.wantObjectData(fmt.Sprint("/bucket/", n), randomBytes(n, 50<<10))
	}
	if len(c.files("head/volumes/"+volume)) == 0 {
		t.Error("a rehearsal has deleted the live cloud's volume")
	}
}

func TestRestoreNamesWhatTheBackupLacks(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a := c.admin
	image, _ := c.importImage("imported", randomDisk(1))
	snapshot := a.putSnapshot(randomDisk(2), false)
	volume := a.ec2("CreateVolume", "AvailabilityZone="+zone, "Size=1").VolumeID
	a.awaitVolume(volume, "available")
	a.call("s3", "PUT", "/bucket", nil)
	a.call("s3", "PUT", "/bucket/large", randomBytes(3, 50<<10))
	backup := c.eucad("backup", "--records-only", "--to", c.path("backups"))

	out := c.spare().eucad("restore", "--key", c.path("front/backup.key"), backup)
	c.wantParts(out, "MISSING: image "+image, "MISSING: snapshot "+snapshot, "MISSING: object bucket/large",
		"still has them: "+volume)
	t.Log(out)
}

// The front end's disk and the head's volumes are lost, except for one volume.
func TestRestoreRecreatesLostVolumes(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a := c.admin
	image, imported := c.importImage("imported", randomDisk(1))
	instance, volumes := a.launch(image,
		"BlockDeviceMapping.1.DeviceName=/dev/sdf", "BlockDeviceMapping.1.Ebs.VolumeSize=1",
		"BlockDeviceMapping.1.Ebs.Encrypted=true",
		"BlockDeviceMapping.2.DeviceName=/dev/sdg", "BlockDeviceMapping.2.Ebs.VolumeSize=1")
	survivor := volumes["/dev/sdg"]
	want := map[string]disk{volumes[rootDevice]: imported, volumes["/dev/sdf"]: {gib: 1}, survivor: {gib: 1}}
	write := func(id string, offset int64) {
		data := randomBytes(rand.Uint64(), 4096)
		c.writeVolume(id, instance, nbdWrite, offset, data)
		want[id] = want[id].write(offset, data)
	}
	var backup string
	for round := range int64(2) {
		for id := range want {
			write(id, blockSize+round*4096)
		}
		backup = c.eucad("backup", "--all", "--snapshot-volumes", "--to", c.path("backups"))
	}
	if got := a.ec2("DescribeSnapshots", "Owner.1=self").Snapshots; len(got) != 1+len(want) {
		t.Errorf("the snapshots are %v; want the image's, and one for each volume", got)
	}
	c.wantParts(c.eucad("backup", "prune", "--yes", "--keep-last", "1", c.path("backups")), "backups kept: 1")
	c.wantParts(c.eucad("backup", "list", c.path("backups")), "full", backup)
	write(survivor, 0)

	c.head.stop(syscall.SIGKILL)
	for _, name := range c.files("head/volumes/*") {
		if !strings.HasSuffix(name, survivor) && !strings.HasSuffix(name, ".eucad-id") {
			c.must(os.RemoveAll(name))
		}
	}
	if out := c.restoreCloud("--key", c.loseFrontEnd(), backup); strings.Contains(out, "MISSING") {
		t.Errorf("restore:\n%s", out)
	}
	c.start(c.front)
	c.start(c.head)
	c.await("the volumes are back", func() error {
		_, err := c.try("check")
		return err
	})
	a.awaitInstance(instance, "running")
	for id, content := range want {
		c.wantVolume(id, instance, content)
	}
	c.wantCheckPasses()
}

func TestBackupIntoTheCloudItselfIsRefused(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.start(c.front)
	a := c.account("admin")
	a.call("s3", "PUT", "/backups", nil)
	c.front.env = []string{"AWS_ENDPOINT_URL_S3=" + a.Endpoint, "AWS_ACCESS_KEY_ID=" + a.AccessKeyID,
		"AWS_SECRET_ACCESS_KEY=" + a.SecretAccessKey, "AWS_REGION=" + region}
	for _, args := range []string{"backup --to s3://backups/x", "backup --records-only --to s3://backups/x"} {
		if _, err := c.try(strings.Fields(args)...); err == nil || !strings.Contains(err.Error(), "this cloud itself") {
			t.Errorf("eucad %s: %v", args, err)
		}
	}
}

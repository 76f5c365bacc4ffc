package model

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"eucad/api/admin"
	"eucad/api/sigv4/sigv4test"
)

// A release is a stored format that users have. Its fixture is testdata/released/COMMIT.tar.gz.
type release struct {
	commit     string
	localDisks bool // volumes are qcow2 files on nodes, and there are no snapshots of them, objects or backups
	secrets    bool // it has SecureString parameters and encrypted objects
	identities bool // it has IAM and KMS

	fullBackups bool // its fixture has one, with snapshots of all volumes
	postgres    bool // it also has a fixture in PostgreSQL
	services    bool // it has the messages and telemetry databases; see fillServices
}

var (
	firstRelease = release{commit: "14ec411", localDisks: true} // store schema 5

	// postgresRelease is 0.10.0, with store schema 73.
	postgresRelease = release{commit: "ef88efab", secrets: true, identities: true, fullBackups: true, postgres: true}

	// lastRelease has store schema 108. Like the one before it, it calls itself 0.11.0.
	lastRelease = release{commit: "a8884737", secrets: true, identities: true, fullBackups: true, postgres: true,
		services: true}

	releases = []release{
		firstRelease,
		{commit: "468d8a1"},                // 0.7.0, store schema 29
		{commit: "0126c1a", secrets: true}, // 0.8.0, store schema 65
		{commit: "0e14981", secrets: true, identities: true}, // 0.9.0, store schema 72
		postgresRelease,
		// 0.11.0, store schema 102
		{commit: "9ad16c91", secrets: true, identities: true, fullBackups: true, postgres: true, services: true},
		lastRelease,
	}
)

// A manifest says what a release was given. Content is named by the seeds that patternDisk and pattern expand.
type manifest struct {
	Accounts  map[string]admin.Credentials
	Template  string              `json:",omitempty"` // a launch template with userData
	Rows      map[string][]string // what the release answered, by Describe action; see leaves
	Instance  string              // stopped, with userData
	Root      string              // its root volume
	Image     string              // imported
	Volumes   map[string][]uint64
	Snapshots map[string][]uint64
	Images    map[string][]uint64 // the content of their root devices
	Objects   map[string]storedObject
	User      admin.Credentials `json:",omitzero"` // may only read objects
	Services  storedServices    `json:",omitzero"`
}

type storedObject struct {
	Seed uint64
	Size int
}

const userData = "#!/bin/sh\necho a secret of the owner\n"

const secureString = "a password of the owner"

// pattern returns bytes that compress well, but differ from seed to seed and from page to page.
func pattern(seed uint64, size int) []byte {
	b := bytes.Repeat(randomBytes(seed, 64), size/64+1)[:size]
	for at := 0; at+16 <= size; at += 16 << 10 {
		copy(b[at:], fmt.Sprint(at))
	}
	return b
}

// Writes that a seed can stand for; any other seed is 4 KiB in the second block.
const (
	seedImage  = 1 // the imported image
	seedZeroed = 2 // zeros over a part of it
	seedEnd    = 3 // the last bytes of the disk
)

func seededWrite(seed uint64) (offset int64, data []byte) {
	switch seed {
	case seedImage:
		data = pattern(seed, 3*blockSize)
		copy(data, "\xfa\xf4\xeb\xfd") // cli; hlt; jmp: a guest that boots from it idles
		copy(data[510:], "\x55\xaa")
		return 0, data
	case seedZeroed:
		return 2 * blockSize, make([]byte, 128<<10)
	case seedEnd:
		return 1<<30 - 1024, pattern(seed, 1024)
	}
	return blockSize + int64(seed)*1024, pattern(seed, 4096)
}

// patternDisk returns a disk of 1 GiB after the writes of these seeds.
func patternDisk(seeds ...uint64) disk {
	d := disk{gib: 1}
	for _, seed := range seeds {
		d = d.write(seededWrite(seed))
	}
	return d
}

// Today's binary opens the state directories of each release, and every row, secret and byte is there.
func TestReleasedStateDirectories(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			c, m := unpackRelease(t, r)
			c.startAndRejoin(m)
			c.verifyRelease(r, m)
		})
	}
}

// Today's binary restores the backup of each release that made backups, on a host that has lost its store.
func TestReleasedBackups(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		if r.localDisks {
			continue
		}
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			c, m := unpackRelease(t, r)
			lost := c.path("lost")
			c.must(os.Rename(c.front.dir, lost))
			c.must(os.Mkdir(c.front.dir, 0o711))
			for _, name := range []string{"images", "objects"} { // which that release's backups do not hold
				c.must(os.Rename(filepath.Join(lost, name), filepath.Join(c.front.dir, name)))
			}
			for _, name := range append(c.files("lost/messages.db*"), c.files("lost/telemetry.db*")...) { // nor these
				c.must(os.Rename(name, filepath.Join(c.front.dir, filepath.Base(name))))
			}
			c.restoreCloud("--key", filepath.Join(lost, "backup.key"), c.files("backup/*.backup")[0])
			for _, name := range []string{"eucad.db.key", "ca/ca.pem", "mesh.key", "name"} {
				want, err := os.ReadFile(filepath.Join(lost, name))
				if got, _ := os.ReadFile(filepath.Join(c.front.dir, name)); err == nil && !bytes.Equal(got, want) {
					t.Errorf("the restored %s differs", name)
				}
			}
			forgetDeleteOnTermination(m)
			c.startAndRejoin(m)
			c.verifyRelease(r, m)
		})
	}
}

// forgetDeleteOnTermination expects what a restore does; see TestKeptVolumeSurvivesRestore.
func forgetDeleteOnTermination(m manifest) {
	for action, want := range m.Rows {
		m.Rows[action] = slices.DeleteFunc(want, func(leaf string) bool {
			return action != "DescribeImages" && strings.HasSuffix(leaf, "/deleteOnTermination=true")
		})
	}
}

func unpackRelease(t *testing.T, r release) (c *cloud, m manifest) {
	c = newCloud(t)
	c.run("tar", "-xzf", "testdata/released/"+r.commit+".tar.gz", "--no-same-owner", "-C", c.dir)
	text, err := os.ReadFile(c.path("manifest.json"))
	c.must(err)
	c.must(json.Unmarshal(text, &m))
	return c, m
}

func (c *cloud) run(name string, args ...string) string {
	c.t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		c.t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
	return string(out)
}

// startAndRejoin starts a fixture under a new certificate authority, so that the test does not depend on the date.
// TestUpgradeFromRelease shows that hosts need not join again.
func (c *cloud) startAndRejoin(m manifest) {
	c.t.Helper()
	c.rejoin()
	c.signAs(m)
}

func (c *cloud) rejoin() {
	c.t.Helper()
	c.must(errors.Join(os.RemoveAll(c.path("front/ca")), os.Remove(c.path("head/peer/host.json"))))
	c.start(c.front)
	token := c.eucad("token", "create", "--role", "cluster", "--zone", zone, "--name", "head")
	c.must(os.WriteFile(c.path("token"), []byte(token), 0o600))
	c.start(c.head)
}

// signAs uses the access keys that the release has issued, and waits until the front end reaches the head.
func (c *cloud) signAs(m manifest) {
	c.t.Helper()
	c.admin, c.bob = &account{m.Accounts["admin"], c}, &account{m.Accounts["bob"], c}
	c.admin.Endpoint = c.account("admin").Endpoint
	c.bob.Endpoint = c.admin.Endpoint
	c.awaitOrphanSearch()
}

func (c *cloud) verifyRelease(r release, m manifest) {
	a := c.admin
	for name, want := range m.Accounts {
		if got := c.account(name); got.Account != want.Account || got.SecretAccessKey != want.SecretAccessKey {
			c.t.Errorf("the credentials of %s have changed", name)
		}
	}
	// This creates the default key, which must not change the kmsKeyId of older disks.
	key := a.field("CreateVolume", "kmsKeyId", "AvailabilityZone="+zone, "Size=1", "Encrypted=true")
	if !strings.Contains(key, ":key/") {
		c.t.Errorf("a new volume has the key %s, want a key's ARN", key)
	}
	for action, want := range m.Rows {
		got := a.leaves(action)
		for _, leaf := range want {
			leaf = strings.Replace(leaf, "/hypervisor=kvm", "/hypervisor=xen", 1) // kvm is no value of EC2's
			if !slices.Contains(got, leaf) {
				c.t.Errorf("%s has lost %s", action, leaf)
			}
		}
	}
	data := a.field("DescribeInstanceAttribute", "value", "InstanceId="+m.Instance, "Attribute=userData")
	if data != base64.StdEncoding.EncodeToString([]byte(userData)) {
		c.t.Errorf("the user data is %q", data)
	}
	if m.Template != "" && a.field("DescribeLaunchTemplateVersions", "userData", "LaunchTemplateId="+m.Template) != data {
		c.t.Error("the launch template has lost its user data")
	}
	if len(c.bob.ec2("DescribeVolumes").Volumes) > 0 {
		c.t.Error("bob sees another account's volumes")
	}
	for path, o := range m.Objects {
		if err := compareBytes(a.call("s3", "GET", path, nil), pattern(o.Seed, o.Size)); err != nil {
			c.t.Errorf("object %s: %v", path, err)
		}
	}
	if r.secrets {
		var out struct{ Parameter struct{ Value string } }
		c.must(json.Unmarshal(a.ssm("GetParameter", `{"Name": "/secret", "WithDecryption": true}`), &out))
		if out.Parameter.Value != secureString {
			c.t.Errorf("the SecureString is %q", out.Parameter.Value)
		}
	}
	if r.identities {
		m.User.Endpoint = a.Endpoint
		identities{user: &account{m.User, c}}.wantReadOnly("/bucket/encrypted", pattern(34, 1000))
	}
	if r.services {
		c.verifyServices(m.Services)
	}
	for id, seeds := range m.Snapshots {
		c.await("the snapshot "+id+" is readable", func() error { // empty copies are being repaired
			_, err := a.readSnapshot(id)
			return err
		})
		a.wantSnapshot(id, patternDisk(seeds...))
	}
	for id, seeds := range m.Images {
		instance, volumes := a.launch(id)
		c.wantVolume(volumes[rootDevice], instance, patternDisk(seeds...))
		a.stop(instance) // a real guest would ignore the request to shut down
		a.terminate(instance)
	}
	if r.localDisks {
		c.awaitMigrations()
	}
	a.ec2("StartInstances", "InstanceId.1="+m.Instance)
	a.awaitInstance(m.Instance, "running")
	device := 'p'
	for id, seeds := range m.Volumes {
		if a.ec2("DescribeVolumes", "VolumeId.1="+id).Volumes[0].State == "available" {
			a.attach(id, m.Instance, "/dev/sd"+string(device))
			device++
		}
		c.wantVolume(id, m.Instance, patternDisk(seeds...))
		a.wantSnapshot(a.snapshotOf(id), patternDisk(seeds...)) // unlike wantVolume, this covers every block
	}
	if orphans := c.eucad("orphan", "list", "--long"); strings.Contains(orphans, "\n") {
		c.t.Errorf("there are orphans:\n%s", orphans)
	}
	c.eucad("check")
}

func (a *account) ssm(action, body string) []byte {
	a.c.t.Helper()
	return a.call("ssm", "POST", "/", []byte(body), "X-Amz-Target=AmazonSSM."+action)
}

func (a *account) snapshotOf(volume string) string {
	a.c.t.Helper()
	id := a.ec2("CreateSnapshot", "VolumeId="+volume).SnapshotID
	a.awaitSnapshot(id, "completed")
	return id
}

func (a *account) terminate(instance string) {
	a.c.t.Helper()
	a.ec2("TerminateInstances", "InstanceId.1="+instance)
	a.awaitInstance(instance, "terminated")
}

func (a *account) stop(instance string) {
	a.c.t.Helper()
	a.ec2("StopInstances", "InstanceId.1="+instance, "Force=true")
	a.awaitInstance(instance, "stopped")
}

// tryEC2 calls an action that may fail. Its parameters are NAME=VALUE.
func (a *account) tryEC2(action string, params ...string) ([]byte, error) {
	form := url.Values{"Action": {action}, "Version": {"2016-11-15"}}
	for _, p := range params {
		name, value, _ := strings.Cut(p, "=")
		form.Set(name, value)
	}
	r, err := sigv4test.Post(a.Endpoint, form.Encode(), a.AccessKeyID, a.SecretAccessKey)
	if err != nil {
		return nil, err
	}
	return send(r)
}

// leaves returns the values of an answer as PATH=VALUE. The items of its list are named by their first value.
func (a *account) leaves(action string, params ...string) (all []string) {
	a.c.t.Helper()
	body, err := a.tryEC2(action, params...)
	a.c.must(err)
	var path []string
	item := ""
	for d := xml.NewDecoder(bytes.NewReader(body)); ; {
		token, err := d.Token()
		if err == io.EOF {
			return all
		}
		a.c.must(err)
		switch t := token.(type) {
		case xml.StartElement:
			if path = append(path, t.Name.Local); len(path) <= 3 {
				item = ""
			}
		case xml.EndElement:
			path = path[:len(path)-1]
		case xml.CharData:
			if len(path) < 2 || path[1] == "requestId" {
				continue
			}
			if item == "" && len(path) > 3 {
				item = string(t)
			}
			all = append(all, item+"/"+strings.Join(path[1:], "/")+"="+string(t))
		}
	}
}

// field returns the first value of that name in an answer.
func (a *account) field(action, name string, params ...string) string {
	a.c.t.Helper()
	for _, leaf := range a.leaves(action, params...) {
		if _, value, ok := strings.Cut(leaf, "/"+name+"="); ok {
			return value
		}
	}
	a.c.t.Fatalf("%s %v answers without %s", action, params, name)
	return ""
}

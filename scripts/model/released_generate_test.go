package model

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"encoding/json"
	"encoding/xml"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"eucad/api/admin"
	"eucad/hyper/libvirt/libvirttest"
	"eucad/scripts/tier"
	"eucad/store/sql/sqlite"
)

var updateReleased = flag.Bool("update-released", false, "rewrite testdata/released with the binaries of the releases")

// releasedBinary returns the binary of a release: the one that EUCAD_BINARY_COMMIT names, or a new build.
func releasedBinary(t testing.TB, r release) string {
	if path := os.Getenv("EUCAD_BINARY_" + r.commit); path != "" {
		return path
	}
	if !tier.Full() && !*updateReleased {
		t.Skipf("builds commit %s: set EUCAD_SLOW=1, or name its binary in EUCAD_BINARY_%[1]s", r.commit)
	}
	path, err := build(releasedSource(t, r), "eucad-"+r.commit)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// releasedSource returns a directory with the source of a release.
func releasedSource(t testing.TB, r release) string {
	if exec.Command("git", "cat-file", "-e", r.commit).Run() != nil {
		t.Skipf("builds commit %s, which this clone's history lacks", r.commit)
	}
	source := t.TempDir()
	if out, err := exec.Command("sh", "-c", `git -C ../.. archive "$1" | tar -x -C "$0"`, source, r.commit).
		CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return source
}

// The real binary of each release fills a cloud, and today's binary takes it over without hosts joining again. The
// first release runs real guests, because only those have disk files. With -update-released the filled cloud becomes
// the release's fixture.
func TestUpgradeFromRelease(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			old := releasedBinary(t, r)
			if r.localDisks && rerunInNetworkNamespace(t, "EUCAD_BINARY_"+r.commit+"="+old) {
				return
			}
			c := newCloud(t)
			current := c.binary
			c.binary = old
			if r.localDisks {
				c.useLibvirt()
			}
			c.keepObjectsCompressible(r)
			c.bootWithTokenArgument(r.localDisks)
			m := c.fill(r)
			c.head.stop(syscall.SIGTERM)
			c.front.stop(syscall.SIGTERM)
			if *updateReleased {
				c.saveFixture(r, m)
			}
			c.binary = current
			c.start(c.front)
			c.start(c.head)
			c.signAs(m)
			c.verifyRelease(r, m)
		})
	}
}

// rerunInNetworkNamespace runs the test in a process with a network of its own, which a real node may configure. It
// returns false in that process.
func rerunInNetworkNamespace(t *testing.T, env ...string) bool {
	const marker = "EUCAD_TEST_IN_NAMESPACE"
	if os.Getenv(marker) != "" {
		return false
	}
	if why := libvirttest.Missing(); why != "" {
		t.Skip(why)
	}
	current, err := testBinary()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("sh", "-c", `ip link set lo up && exec "$@"`, "sh", os.Args[0], "-test.run=^"+t.Name()+"$",
		fmt.Sprint("-update-released=", *updateReleased))
	cmd.Env = slices.Concat(os.Environ(), env, []string{marker + "=1", "EUCAD_BINARY=" + current})
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return true
}

// keepObjectsCompressible turns off default encryption, which would add 12 MiB to a fixture. fill encrypts two objects.
func (c *cloud) keepObjectsCompressible(r release) {
	if r.services && *updateReleased {
		c.front.args = append(c.front.args, "--unencrypted-buckets")
	}
}

// useLibvirt makes the head run real guests on a private libvirtd.
func (c *cloud) useLibvirt() {
	d := libvirttest.New(c.t)
	address, _, _ := strings.Cut(c.head.args[slices.Index(c.head.args, "--peer-listen")+1], ":")
	c.run("ip", "address", "add", address+"/32", "dev", "lo") // tunnels need a device that has it
	c.must(os.MkdirAll(c.path("run"), 0o711))
	c.must(os.Symlink(filepath.Dir(d.Socket), c.path("run/libvirt")))
	c.head.args = append(c.head.args, "--hypervisor", "libvirt", "--libvirt", d.Socket, "--mesh", "off")
	c.front.args = append(c.front.args, "--mesh", "off")
}

// bootWithTokenArgument starts a new cloud whose hosts have fixed names. With literal, --token gets the token itself
// instead of a file.
func (c *cloud) bootWithTokenArgument(literal bool) {
	c.t.Helper()
	for _, p := range []*process{c.front, c.head} {
		c.must(os.MkdirAll(p.dir, 0o711))
		c.must(os.WriteFile(filepath.Join(p.dir, "name"), []byte(p.name+"\n"), 0o600))
	}
	c.start(c.front)
	token := c.eucad("token", "create", "--role", "cluster", "--zone", zone)
	if literal {
		c.head.args = append(c.head.args, "--token", token)
	} else {
		c.must(os.WriteFile(c.path("token"), []byte(token), 0o600))
	}
	c.start(c.head)
	c.await("the node has joined", func() error {
		if out := c.eucad("node", "list"); !strings.Contains(out, zone) {
			return fmt.Errorf("the nodes are %s", out)
		}
		return nil
	})
	c.eucad("account", "create", "bob")
	c.admin, c.bob = c.account("admin"), c.account("bob")
}

// fill creates one of everything that the release stores.
func (c *cloud) fill(r release) manifest {
	a := c.admin
	m := manifest{Accounts: map[string]admin.Credentials{"admin": a.Credentials, "bob": c.bob.Credentials},
		Rows: map[string][]string{}, Volumes: map[string][]uint64{}, Snapshots: map[string][]uint64{}}
	m.Image, _ = c.importImage("imported", patternDisk(seedImage))
	m.Images = map[string][]uint64{m.Image: {seedImage}}
	a.ec2("CreateKeyPair", "KeyName=mine", "KeyType=ed25519")
	group := a.field("CreateSecurityGroup", "groupId", "GroupName=web", "GroupDescription=of web servers")
	a.ec2("AuthorizeSecurityGroupIngress", "GroupId="+group, "IpProtocol=tcp", "FromPort=80", "ToPort=443",
		"CidrIp=192.0.2.0/24")

	const mapping = "BlockDeviceMapping.1."
	var volumes map[string]string
	m.Instance, volumes = a.launch(m.Image, "KeyName=mine", "SecurityGroupId.1="+group,
		"UserData="+base64.StdEncoding.EncodeToString([]byte(userData)),
		mapping+"DeviceName=/dev/sdf", mapping+"Ebs.VolumeSize=1")
	m.Root = volumes[rootDevice]
	other, kept := a.launch(m.Image, mapping+"DeviceName="+rootDevice, mapping+"Ebs.DeleteOnTermination=false")
	a.ec2("CreateTags", "ResourceId.1="+m.Instance, "ResourceId.2="+m.Root, "Tag.1.Key=Name", "Tag.1.Value=größer")
	a.ec2("AssociateAddress", "InstanceId="+m.Instance, "AllocationId="+a.field("AllocateAddress", "allocationId"))

	m.Volumes[m.Root] = []uint64{seedImage, 10, seedZeroed, seedEnd}
	m.Volumes[volumes["/dev/sdf"]] = []uint64{11, seedEnd}
	m.Volumes[kept[rootDevice]] = []uint64{seedImage, 12}
	attachedTo := map[string]string{m.Root: m.Instance, volumes["/dev/sdf"]: m.Instance, kept[rootDevice]: other}
	if r.localDisks {
		a.stop(m.Instance)
		a.stop(other)
	}
	for id, seeds := range m.Volumes {
		for _, seed := range seeds {
			switch {
			case seed == seedImage:
			case r.localDisks:
				c.writeQcow2(c.files("head/node/machines/*/" + id + ".qcow2")[0], seed)
			default:
				c.writeSeed(id, attachedTo[id], seed)
			}
		}
	}
	if !r.localDisks {
		c.fillSnapshots(&m)
		c.fillObjects(&m)
		a.stop(m.Instance)
	}
	if r.secrets {
		a.ssm("PutParameter", `{"Name": "/secret", "Type": "SecureString", "Value": "`+secureString+`"}`)
		m.Objects["/bucket/encrypted"] = storedObject{34, 1000}
		a.call("s3", "PUT", "/bucket/encrypted", pattern(34, 1000), "X-Amz-Server-Side-Encryption=AES256")
	}
	if r.identities {
		m.User = a.addIdentities().user.Credentials
		m.Objects["/bucket/kms"] = storedObject{35, 1000}
		a.putUnder(a.createKey(), "/bucket/kms", pattern(35, 1000))
	}
	if r.services {
		m.Services = c.fillServices(m.Image)
		m.Template = a.field("CreateLaunchTemplate", "launchTemplateId", "LaunchTemplateName=secret",
			"LaunchTemplateData.UserData="+base64.StdEncoding.EncodeToString([]byte(userData)))
	}
	a.terminate(other)
	if r.fullBackups {
		if *updateReleased { // saveFixture cannot change what backups hold
			c.setIndexHome(c.dir, "unknown")
		}
		c.eucad("backup", "--all", "--snapshot-volumes", "--to", c.path("backup/full"))
		if *updateReleased { // the store records where that backup is
			c.editDatabase(c.path("front/eucad.db"),
				`UPDATE setting SET value = replace(value, '`+c.dir+`', '/mnt'); VACUUM`)
		}
	}
	for _, action := range []string{"Addresses", "Images", "KeyPairs", "NetworkInterfaces", "SecurityGroups", "Snapshots",
		"Subnets", "Tags", "Volumes", "Vpcs", "Instances"} {
		m.Rows["Describe"+action] = a.leaves("Describe" + action)
	}
	m.Rows["DescribeInstances"] = a.leaves("DescribeInstances", "InstanceId.1="+m.Instance) // terminated ones expire
	if !r.localDisks {
		c.must(os.MkdirAll(c.path("backup"), 0o700))
		c.eucad("backup", "--to", c.path("backup"))
	}
	return m
}

func (c *cloud) writeSeed(volume, instance string, seed uint64) {
	c.t.Helper()
	offset, data := seededWrite(seed)
	command := uint16(nbdWrite)
	if seed == seedZeroed {
		command = nbdWriteZeroes
	}
	c.writeVolume(volume, instance, command, offset, data)
}

// writeQcow2 writes to a stopped guest's disk with QEMU's own code.
func (c *cloud) writeQcow2(file string, seed uint64) {
	c.t.Helper()
	offset, data := seededWrite(seed)
	c.must(os.WriteFile(c.path("data"), data, 0o600))
	how := "-s " + c.path("data")
	if seed == seedZeroed {
		how = "-z"
	}
	c.run("qemu-io", "-f", "qcow2", "-c", fmt.Sprintf("write %s %d %d", how, offset, len(data)), file)
}

func (c *cloud) fillSnapshots(m *manifest) {
	a := c.admin
	encrypted := a.ec2("CreateVolume", "AvailabilityZone="+zone, "Size=1", "Encrypted=true").VolumeID
	a.attach(encrypted, m.Instance, "/dev/sdg")
	c.writeSeed(encrypted, m.Instance, 20)
	m.Snapshots[a.snapshotOf(encrypted)] = []uint64{20}

	first := a.snapshotOf(m.Root)
	m.Snapshots[first] = slices.Clone(m.Volumes[m.Root])
	restored := a.volumeFrom(first)
	a.awaitVolume(restored, "available")
	m.Volumes[restored] = m.Snapshots[first]

	c.writeSeed(m.Root, m.Instance, 22)
	m.Volumes[m.Root] = append(m.Volumes[m.Root], 22)
	image := a.ec2("CreateImage", "InstanceId="+m.Instance, "Name=created", "NoReboot=true").ImageID
	a.awaitImage(image, "available")
	m.Images[image] = m.Volumes[m.Root]
	c.writeSeed(encrypted, m.Instance, 21) // not earlier: each encrypted block adds 512 KiB to the fixture
	m.Volumes[encrypted] = []uint64{20, 21}

	// Version 0.7.0 completes these two without content.
	imageCopy, _ := a.copyImage(image, "copied")
	m.Images[imageCopy] = m.Images[image]
	direct := a.putSnapshot(patternDisk(23), false)
	snapshotCopy := a.ec2("CopySnapshot", "SourceSnapshotId="+direct, "SourceRegion="+region).SnapshotID
	a.awaitSnapshot(snapshotCopy, "completed")
	m.Snapshots[direct], m.Snapshots[snapshotCopy] = []uint64{23}, []uint64{23}
}

func (c *cloud) fillObjects(m *manifest) {
	a := c.admin
	a.call("s3", "PUT", "/bucket", nil)
	m.Objects = map[string]storedObject{"/bucket/empty": {30, 0}, "/bucket/small": {31, 100},
		"/bucket/dir/large": {32, 1<<20 + 1}}
	for path, o := range m.Objects {
		a.call("s3", "PUT", path, pattern(o.Seed, o.Size))
	}
	const path, partSize = "/bucket/multipart", 5 << 20
	m.Objects[path] = storedObject{33, partSize + 1000}
	var upload struct{ UploadId string }
	c.must(xml.Unmarshal(a.call("s3", "POST", path+"?uploads=", nil), &upload))
	parts := "<CompleteMultipartUpload>"
	for n, part := range slices.Collect(slices.Chunk(pattern(33, partSize+1000), partSize)) {
		a.call("s3", "PUT", fmt.Sprintf("%s?partNumber=%d&uploadId=%s", path, n+1, upload.UploadId), part)
		parts += fmt.Sprintf(`<Part><PartNumber>%d</PartNumber><ETag>"%x"</ETag></Part>`, n+1, md5.Sum(part))
	}
	a.call("s3", "POST", path+"?uploadId="+upload.UploadId, []byte(parts+"</CompleteMultipartUpload>"))
}

// setIndexHome removes this machine's ID and path from the object index below dir.
func (c *cloud) setIndexHome(dir, home string) {
	c.editDatabase(filepath.Join(dir, "front/objects/index.db"), `UPDATE origin SET home = '`+home+`'; VACUUM`)
}

func (c *cloud) editDatabase(file, script string) {
	db, err := sqlite.Open(file, waitMax)
	c.must(err)
	c.must(errors.Join(db.Script(script), db.Close()))
}

// saveFixture archives the stopped cloud as if its state directories had been /var/lib/eucad.
func (c *cloud) saveFixture(r release, m manifest) {
	const home = "/var/lib/eucad"
	dir := c.t.TempDir()
	c.run("cp", append([]string{"-a", "--sparse=always", "-t", dir, c.front.dir, c.head.dir}, c.files("backup")...)...)
	if r.secrets && len(c.files("front/objects/index.db")) > 0 { // from that release on, it records where it is
		c.setIndexHome(dir, "*")
	}
	c.rewritePacks(dir, decryptPack)
	text, err := json.MarshalIndent(m, "", "\t")
	c.must(err)
	c.must(os.WriteFile(filepath.Join(dir, "manifest.json"), text, 0o600))
	host, err := os.Hostname()
	c.must(err)
	c.must(filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || d.IsDir() || d.Name() == "data": // the large sparse file of a volume
			return err
		case !d.Type().IsRegular() || strings.HasSuffix(path, "lock"): // a lock names its host
			return os.Remove(path)
		}
		b, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		switch at := bytes.Index(b, []byte(c.head.dir)); {
		case at >= 0 && filepath.Ext(path) == ".qcow2":
			base, _, _ := bytes.Cut(b[at+len(c.head.dir):], []byte{0})
			c.run("qemu-img", "rebase", "-u", "-F", "qcow2", "-b", home+string(base), path)
		case at >= 0 && filepath.Ext(path) == ".json":
			c.must(os.WriteFile(path, bytes.ReplaceAll(b, []byte(c.head.dir), []byte(home)), 0o600))
		}
		b, err = os.ReadFile(path)
		if bytes.Contains(b, []byte(filepath.Base(c.dir))) || len(host) > 8 && bytes.Contains(b, []byte(host)) {
			return fmt.Errorf("%s names this machine or a path on it", path)
		}
		return err
	}))
	c.run("tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "-I", "gzip -9n",
		"-cf", "testdata/released/"+r.commit+".tar.gz", "-C", dir, ".")
}

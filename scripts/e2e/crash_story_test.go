package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// TestCrashPoints lives the life of an instance again and again, and has eucad
// killed in each step of it: right before, or right after, one effect on the host
// or one commit. All that was accepted arrives soon after eucad was started
// again, the host looks as if nothing had happened, and nothing is left behind.
//
// With EUCAD_SLOW it goes through all marks, else through some for a while.
func TestCrashPoints(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	s := newStory(newCrasher(t, "--role", "all"))
	s.live()
	s.host.clean()
}

// newStory begins the front end, and returns the story of an instance of its.
func newStory(c *crasher) *story {
	c.t.Helper()
	c.begin()
	c.soon("the front end answers", func() error {
		_, err := c.try(c.eucad, "credentials")
		return err
	})
	c.credentials()
	blank := c.idleDisk()
	c.bucket("disks")
	c.upload("disks", "blank", blank)
	return &story{crasher: c, file: blank, image: c.ok(c.eucad, "image", "import", "--name", "blank", blank)}
}

// live goes through the story again and again.
func (s *story) live() {
	s.t.Helper()
	s.soon("a node is in service", func() error {
		out, err := s.try(s.eucad, "node", "list")
		if m := regexp.MustCompile(`(?m)^(\S+) .*in service`).FindStringSubmatch(out); m != nil {
			s.node = m[1]
			return nil
		}
		return errors.Join(err, errors.New(out))
	})
	s.address = one(s.crasher, `<allocationId>(.*)</allocationId>`, "Action=AllocateAddress&Domain=vpc")
	s.zone = one(s.crasher, `(?s)^.*<zoneName>(.*?)</zoneName>`, "Action=DescribeAvailabilityZones")
	s.group = one(s.crasher, `<groupId>(.*)</groupId>`, "Action=CreateSecurityGroup&GroupName=mine&GroupDescription=mine")
	sweep(s.crasher, s.begin)
	s.must("Action=ReleaseAddress&AllocationId=" + s.address)
	s.t.Logf("killed %d times; the longest until all was well took %v", s.kills, s.slow.Round(time.Millisecond))
}

// one makes a request and returns what the pattern finds in the answer.
func one(c *crasher, pattern, form string) string {
	c.t.Helper()
	body := c.must(form)
	m := regexp.MustCompile(pattern).FindStringSubmatch(body)
	if m == nil {
		c.t.Fatalf("no %s in %s", pattern, body)
	}
	return m[1]
}

// A story is the life of an instance.
type story struct {
	*crasher
	file, image, address, group, node, zone string
	told                                    int // stories so far

	id   string
	boot uint64
}

// doneBefore are refusals of what was done before.
var doneBefore = regexp.MustCompile(
	`<Code>(InvalidPermission\.(Duplicate|NotFound)|VolumeInUse|InvalidAMIName\.Duplicate)<`)

// asks returns what makes requests, and takes one for done that was done before.
func (s *story) asks(form func() string) func() error {
	return func() error {
		body, err := s.call(form())
		if err != nil &&
			doneBefore.MatchString(err.Error()) {
			return nil
		}
		if m := regexp.MustCompile(`<instanceId>(i-[0-9a-f]{17})</instanceId>`).FindStringSubmatch(body); m != nil {
			s.id = m[1]
		}
		return err
	}
}

// is returns what waits for a state of the instance.
func (s *story) is(state string) func() error {
	return func() error {
		body, err := s.call("Action=DescribeInstances&InstanceId.1=" + s.id)
		if err == nil && !strings.Contains(body, "<name>"+state+"</name>") {
			err = fmt.Errorf("%s is not %s: %s", s.id, state, body)
		}
		return err
	}
}

// filtered returns what waits for a port in the filters, or for its end. The
// digits may be part of a group's name or of a mark, too.
func (s *story) filtered(port string, there bool) func() error {
	line := regexp.MustCompile(`(?m)^.*\b` + port + `\b.*$`)
	return func() error {
		out, err := s.try("sh", "-ec",
			`for ns in $(ip netns list | cut -d' ' -f1); do ip netns exec $ns nft list ruleset; done`)
		if err == nil && line.MatchString(out) != there {
			err = fmt.Errorf("%s is in the filters: %q", port, line.FindAllString(out, -1))
		}
		return err
	}
}

// booted waits until the machine was started or reset once more.
func (s *story) booted() error {
	b, err := os.ReadFile(filepath.Join(s.process.dir, "node/machines", s.id, "state.json"))
	if err != nil {
		return err
	}
	m := regexp.MustCompile(`"Boot":(\d+)`).FindSubmatch(b)
	if m == nil {
		return fmt.Errorf("no boot in %s", b)
	}
	n, err := strconv.ParseUint(string(m[1]), 10, 64)
	if err == nil && n <= s.boot {
		err = fmt.Errorf("the machine is at boot %d, as before", n)
	}
	return err
}

// routed waits until the host leads the address to the instance, or does not.
func (s *story) routed(there bool) func() error {
	return func() error {
		body, err := s.call("Action=DescribeAddresses&AllocationId.1=" + s.address)
		if err != nil {
			return err
		}
		ip := regexp.MustCompile(`<publicIp>(.*)</publicIp>`).FindStringSubmatch(body)
		out, err := s.try("ip", "-4", "route")
		if err == nil && strings.Contains(out, ip[1]+" ") != there {
			err = fmt.Errorf("the host has a route to %s: %v\n%s", ip[1], !there, out)
		}
		return err
	}
}

// nodes waits until the cloud says something of its nodes, or no more.
func (s *story) nodes(word string, there bool) func() error {
	return func() error {
		out, err := s.try(s.eucad, "node", "list")
		if err == nil && strings.Contains(out, word) != there {
			err = errors.New(out)
		}
		return err
	}
}

// cli returns what runs a command of eucad's.
func (s *story) cli(args ...string) func() error {
	return func() error {
		out, err := s.try(s.eucad, args...)
		if err != nil && !strings.Contains(out, "is already in use") { // done before
			return fmt.Errorf("eucad %s: %w: %s", strings.Join(args, " "), err, out)
		}
		return nil
	}
}

func (s *story) begin() []operation {
	s.told++
	s.id, s.boot = "", 0
	token := fmt.Sprint("story", s.told)
	form := func(format string, args ...any) func() string {
		return func() string { return fmt.Sprintf(format, args...) }
	}
	ofInstance := func(format string) func() string {
		return func() string { return fmt.Sprintf(format, s.id) }
	}
	rule := "GroupId=" + s.group +
		"&IpPermissions.1.IpProtocol=tcp&IpPermissions.1.FromPort=4711&IpPermissions.1.ToPort=4711" +
		"&IpPermissions.1.IpRanges.1.CidrIp=10.0.0.0/8"
	fine := func() error { return nil }
	return []operation{
		{name: "launch", done: s.is("running"),
			do: s.asks(
				form(
					"Action=RunInstances&ImageId=%s&InstanceType=t2.nano&MinCount=1&MaxCount=1&PrivateIpAddress=%s"+
						"&SecurityGroupId.1=%s&ClientToken=%s&BlockDeviceMapping.1.DeviceName=/dev/sdf"+
						"&BlockDeviceMapping.1.Ebs.VolumeSize=1&BlockDeviceMapping.1.Ebs.DeleteOnTermination=false",
					s.image, crashRange, s.group, token,
				),
			)},
		{name: "rule", done: s.filtered("4711", true), do: s.asks(form("Action=AuthorizeSecurityGroupIngress&%s", rule))},
		{name: "associate", done: s.routed(true), do: s.asks(func() string {
			return "Action=AssociateAddress&AllowReassociation=true&AllocationId=" + s.address + "&InstanceId=" + s.id
		})},
		{name: "make a volume", done: s.says(spare, "<status>available<"), do: s.asks(form(
			"Action=CreateVolume&AvailabilityZone=%s&Size=3&ClientToken=%s", s.zone, token))},
		{name: "snapshot", done: s.says(snapshots, "<status>completed<"), do: s.unless(snapshots, "snapshotId",
			s.on(spare, "volumeId", form("Action=CreateSnapshot&Description=spare&VolumeId=")))},
		{name: "stop", cuts: true, done: s.is("stopped"), do: s.asks(
			ofInstance("Action=StopInstances&Force=true&InstanceId.1=%s"))},
		// While it is stopped: a guest without a system never lets go of a disk.
		{name: "attach", done: s.says(spare, "<status>attached<"), do: s.on(spare, "volumeId",
			ofInstance("Action=AttachVolume&InstanceId=%s&Device=/dev/sdg&VolumeId="))},
		{name: "detach", done: s.says(spare, "<status>available<"), do: s.ends(spare+attachedOnly, "volumeId",
			"Action=DetachVolume&VolumeId=")},
		{name: "delete a volume", done: s.says(spare, "<volumeSet/>"), do: s.ends(spare, "volumeId",
			"Action=DeleteVolume&VolumeId=")},
		{name: "delete a snapshot", done: s.says(snapshots, "<snapshotSet/>"), do: s.ends(snapshots, "snapshotId",
			"Action=DeleteSnapshot&SnapshotId=")},
		{name: "make an image", done: s.says(made, "<imageState>available<"), do: s.asks(
			ofInstance("Action=CreateImage&Name=made&InstanceId=%s"))},
		{name: "export", done: s.transferred("Action=DescribeExportImageTasks", token),
			do: s.asks(form("Action=ExportImage&ImageId=%s&DiskImageFormat=VMDK&S3ExportLocation.S3Bucket=disks"+
				"&ClientToken=%s&Description=%[2]s", s.image, token))},
		{name: "import a snapshot", done: s.transferred("Action=DescribeImportSnapshotTasks", token),
			do: s.asks(form("Action=ImportSnapshot&DiskContainer.UserBucket.S3Bucket=disks"+
				"&DiskContainer.UserBucket.S3Key=blank&Encrypted=true&ClientToken=%s&Description=%[1]s", token))},
		{name: "delete the image", done: s.says(made, "<imagesSet/>"), do: s.ends(made, "imageId",
			"Action=DeregisterImage&DeleteAssociatedSnapshots=true&ImageId=")},
		{name: "start", done: s.is("running"), do: s.asks(ofInstance("Action=StartInstances&InstanceId.1=%s"))},
		{name: "reboot", idle: true, cuts: true, done: s.booted, do: func() error {
			if s.boot == 0 {
				s.boot = s.bootNow()
			}
			return s.asks(ofInstance("Action=RebootInstances&InstanceId.1=%s"))()
		}},
		{name: "restart", idle: true, done: fine, do: func() error {
			if !s.dead() {
				s.restart()
			}
			return nil
		}},
		{name: "disassociate", done: s.routed(false), do: s.ends("Action=DescribeAddresses&AllocationId.1="+s.address,
			"associationId", "Action=DisassociateAddress&AssociationId=")},
		{name: "unrule", done: s.filtered("4711", false), do: s.asks(form("Action=RevokeSecurityGroupIngress&%s", rule))},
		{name: "drain", idle: true, done: s.nodes("cordoned", true), do: s.cli("node", "drain", s.node)},
		{name: "undrain", done: s.nodes("cordoned", false), do: s.cli("node", "uncordon", s.node)},
		{name: "terminate", cuts: true, done: s.is("terminated"), do: s.asks(
			ofInstance("Action=TerminateInstances&InstanceId.1=%s"))},
		{name: "delete the volume", done: s.dropped, do: s.ends("Action=DescribeVolumes&Filter.1.Name=status&"+
			"Filter.1.Value.1=available", "volumeId", "Action=DeleteVolume&VolumeId=")},
		{name: "import", idle: true, done: s.imported(token), do: s.cli("image", "import", "--name", token, s.file)},
		{name: "deregister", done: fine, do: s.ends("Action=DescribeImages&"+named+token,
			"imageId", "Action=DeregisterImage&ImageId=")},
	}
}

// What a story has beside its instance.
const (
	spare        = "Action=DescribeVolumes&Filter.1.Name=size&Filter.1.Value.1=3"
	attachedOnly = "&Filter.2.Name=status&Filter.2.Value.1=in-use"
	snapshots    = "Action=DescribeSnapshots&Owner.1=self&Filter.1.Name=description&Filter.1.Value.1=spare"
	made         = "Action=DescribeImages&" + named + "made"
)

// says returns what waits until the answer to a request has the text.
func (s *story) says(form, text string) func() error {
	return func() error {
		body, err := s.call(form)
		if err == nil && !strings.Contains(body, text) {
			err = fmt.Errorf("no %s in %s", text, body)
		}
		return err
	}
}

// transferred returns what waits until all transfers of a kind are complete, and the described one among them.
func (s *story) transferred(form, description string) func() error {
	return func() error {
		body, err := s.call(form)
		if err == nil && (!strings.Contains(body, ">"+description+"<") ||
			strings.Count(body, "<status>") != strings.Count(body, "<status>completed<")) {
			err = fmt.Errorf("%s is not complete: %s", description, body)
		}
		return err
	}
}

// on returns what makes a request about the thing that the answer to another one has in the element.
func (s *story) on(find, element string, form func() string) func() error {
	return func() error {
		body, err := s.call(find)
		if err != nil {
			return err
		}
		m := regexp.MustCompile("<" + element + ">(.*?)</" + element + ">").FindStringSubmatch(body)
		if m == nil {
			return fmt.Errorf("no %s in %s", element, body)
		}
		return s.asks(func() string { return form() + m[1] })()
	}
}

// unless returns what does something that can't be asked for twice, unless that is there.
func (s *story) unless(find, element string, do func() error) func() error {
	return func() error {
		body, err := s.call(find)
		if err != nil || strings.Contains(body, "<"+element+">") {
			return err
		}
		return do()
	}
}

// named is the filter for things of a name.
const named = "Filter.1.Name=name&Filter.1.Value.1="

// imported waits until there is an image of that name.
func (s *story) imported(name string) func() error {
	return func() error {
		body, err := s.call("Action=DescribeImages&" + named + name)
		if err == nil && !strings.Contains(body, "<imageId>") {
			err = fmt.Errorf("there is no image %s", name)
		}
		return err
	}
}

// ends returns what ends the thing that the answer to a request has in the
// element. When it has none that was done before.
func (s *story) ends(find, element, end string) func() error {
	id := regexp.MustCompile("<" + element + ">(.*?)</" + element + ">")
	return func() error {
		body, err := s.call(find)
		if err != nil {
			return err
		}
		m := id.FindStringSubmatch(body)
		if m == nil {
			return nil
		}
		_, err = s.call(end + m[1])
		return err
	}
}

// dropped waits until no volume is left, nor a file of one.
func (s *story) dropped() error {
	body, err := s.call("Action=DescribeVolumes")
	if err != nil {
		return err
	}
	files, err := filepath.Glob(filepath.Join(s.process.dir, "node/volumes/*"))
	if err == nil && (strings.Contains(body, "<volumeId>") || len(files) > 0) {
		err = fmt.Errorf("there is a volume yet: %s %v", body, files)
	}
	return err
}

func (s *story) bootNow() uint64 {
	b, err := os.ReadFile(filepath.Join(s.process.dir, "node/machines", s.id, "state.json"))
	m := regexp.MustCompile(`"Boot":(\d+)`).FindSubmatch(b)
	if m == nil {
		s.t.Fatalf("no boot in %s: %v", b, err)
	}
	n, _ := strconv.ParseUint(string(m[1]), 10, 64)
	return n
}

// restart kills eucad and starts it again; the new one counts its marks.
func (s *story) restart() {
	s.t.Helper()
	n, err := os.ReadFile(s.at)
	if err != nil {
		s.t.Fatal(err)
	}
	s.disarm()
	s.end()
	if err := os.WriteFile(s.at, n, 0o600); err != nil {
		s.t.Fatal(err)
	}
	s.crasher.begin()
	s.answers()
}

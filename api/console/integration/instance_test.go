package integration

import (
	"context"
	"encoding/base64"
	"log/slog"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path"
	"strconv"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/api/console/login"
	"eucad/api/service/servicetest"
	"eucad/roles/config"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
)

func TestMain(m *testing.M) {
	slog.SetLogLoggerLevel(slog.LevelWarn) // the benchmarks launch thousands of instances

	// All sites share these, and parallel tests must not time out waiting for each other.
	login.HashSlots = make(chan struct{}, 64)
	os.Exit(m.Run())
}

// nodeName must appear on no page.
const nodeName = "secret-node"

type site struct {
	*consoletest.Site
	image string
}

// newSite returns a cloud with a large node in each zone, and with no image yet.
func newSite(t testing.TB, zones ...string) *site {
	zones = append([]string{"test-1a"}, zones...)
	s := &site{Site: consoletest.New(t, func(o *sim.Options) {
		o.Config.PublicRange, o.Zones = netip.MustParsePrefix("10.0.0.0/8"), zones
	})}
	for _, zone := range zones {
		_, err := s.AddHosts(t.Context(), sim.HostOptions{Node: sim.Node(nodeName+"-"+zone, zone,
			cloud.Capacity{CPUs: 1 << 20, MemoryMiB: 1 << 30, DiskGiB: 1 << 30}, config.Default().Overcommit)})
		s.Must(err)
	}
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		for _, id := range []string{s.Root.Account, s.Other.Account} {
			a, _, err := store.Accounts.Find(ctx, tx, id)
			if a.Limits.Unlimited = true; err == nil {
				err = store.Accounts.Put(ctx, tx, a)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}))
	return s
}

func (s *site) addImage(t testing.TB) *site {
	image, _, err := s.AddImage(t.Context(), s.Root.Account, "debian-12", 2)
	s.Must(err)
	s.image = image.ID
	return s
}

// run launches instances, and returns the ID of the first.
func (s *site) run(c *servicetest.Client, count int, name string, more ...string) string {
	n := strconv.Itoa(count)
	return c.Query("ec2:RunInstances", append([]string{"ImageId", s.image, "InstanceType", "t2.nano", "MinCount", n,
		"MaxCount", n, "TagSpecification.1.ResourceType", "instance", "TagSpecification.1.Tag.1.Key", "Name",
		"TagSpecification.1.Tag.1.Value", name}, more...)...).OK().Field("instanceId")
}

func (s *site) await(id, state string) *servicetest.Response {
	return s.awaitAnswer("<name>"+state+"<", "ec2:DescribeInstances", "InstanceId.1", id)
}

func (s *site) awaitAnswer(text, action string, parameters ...string) *servicetest.Response {
	for {
		changed := s.FrontEnd().DB().Changed()
		if r := s.Root.Query(action, parameters...).OK(); strings.Contains(r.Body, text) {
			return r
		}
		<-changed
	}
}

func TestLaunchFormListsTypesThatFit(t *testing.T) {
	t.Parallel()
	s := &site{Site: consoletest.New(t)}
	_, err := s.AddHosts(t.Context(), sim.HostOptions{Node: sim.Node(nodeName, "test-1a",
		cloud.Capacity{CPUs: 64, MemoryMiB: 65536, DiskGiB: 1000}, config.Default().Overcommit)})
	s.Must(err)
	s.addImage(t)
	s.Login(s.Root).Get("/instances/launch").Has("m5d.4xlarge").
		Lacks("m5.8xlarge", "i3.2xlarge") // too much memory, and too much disk
}

func TestLife(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	b := s.Login(s.Root)
	b.Get("/instances").Has("No instances yet").Click("Launch instance").Has("Ask the cloud's operator")
	s.addImage(t)
	s.Root.Query("ec2:CreateKeyPair", "KeyName", consoletest.Hostile, "KeyType", "ed25519").OK()
	id := path.Base(b.Get("/instances/launch").Has("t2.micro (1 vCPU, 1 GiB)", "--image-id "+s.image).
		Fill("Name", consoletest.Hostile).Fill("Key pair", consoletest.Hostile).
		Check("Allow SSH from my address", false).Press("Launch").Has("Launched i-").URL)
	described := s.await(id, "running").OK("t2.micro", "<keyName>", "<groupName>default<")
	home, root := "/instances/"+id, described.Field("volumeId")
	p := b.Get(home).Has(consoletest.Hostile, "debian@"+described.Field("ipAddress"), described.Field("privateDnsName"),
		root, "2 GiB", "Host chosen", "in all", "CPU", "Termination protection No").Lacks(nodeName)
	for _, link := range p.Links() {
		if strings.Contains(link, id) {
			b.Get(link).Is(http.StatusOK).Lacks(nodeName)
		}
	}
	s.Hosts()[0].CutFrontEnd(true)
	b.Get(home).Has("Last hour", root).Lacks(nodeName)
	s.Hosts()[0].CutFrontEnd(false)

	group := s.Root.Query("ec2:CreateSecurityGroup", "GroupName", "web", "GroupDescription", "web").OK().Field("groupId")
	p.Click("Change security groups").Check("default ("+described.Field("groupId")+")", false).Press("Save").
		Refused("Security groups", "at least one").Check("web ("+group+")", true).Press("Save").Has(group)
	p.Click("Change type").Has("only while it is stopped").Click("Stop").Press("Stop").Has("Stopping " + id)
	s.await(id, "stopped")
	b.Get("/instances/reboot?id=" + id).Press("Reboot").Has("cannot be rebooted")
	b.Get(home).Click("Change type").Fill("Type", "t2.small").Press("Save").Press("Start").Has("Starting " + id)
	s.await(id, "running").OK("t2.small", group)

	data := s.Root.Query("ec2:CreateVolume", "AvailabilityZone", "test-1a", "Size", "1").OK().Field("volumeId")
	s.awaitAnswer("<status>available<", "ec2:DescribeVolumes", "VolumeId.1", data)
	s.Root.Query("ec2:AttachVolume", "VolumeId", data, "InstanceId", id, "Device", "/dev/sdf").OK()
	p.Click("Change protection").Check("Protect from termination", true).Press("Save").Has("Termination protection Yes").
		Click("Terminate").Has("also deletes: "+root, "These are kept: "+data).
		Has("Protected by termination protection", "Change protection")
	b.Post("/instances/terminate?id="+id, nil).Has("has termination protection").Lacks("disableApi")

	reader := s.Login(s.ReadOnlyUser())
	reader.Get("/instances").Has(id).Disabled("Launch instance", "Start", "Stop", "Reboot", "Terminate")
	reader.Get(home).Disabled("Stop", "Terminate", "Change type", "Attach volume")
	reader.Post("/instances/stop?id="+id, nil).Has("Not allowed")
	s.Login(s.Root.AddUser("nobody")).Get(home).Is(http.StatusForbidden).Lacks("Host chosen")
	s.Login(s.Other).Get(home).Is(http.StatusNotFound)
	b.Get("/instances/start").Is(http.StatusNotFound)

	p.Click("Change protection").Check("Protect from termination", false).Press("Save").
		Click("Terminate").Press("Terminate").Has("Terminating " + id)
	s.await(id, "terminated")
	b.Get(home).Has("terminated", "User initiated").Lacks(root)
}

func TestLaunchOptions(t *testing.T) {
	t.Parallel()
	s := newSite(t).addImage(t)
	b := s.Login(s.Root)
	vpc := s.Root.Query("ec2:CreateVpc", "CidrBlock", "192.168.0.0/16").OK().Field("vpcId")
	subnet := s.Root.Query("ec2:CreateSubnet", "VpcId", vpc, "CidrBlock", "192.168.1.0/24").OK().Field("subnetId")
	s.Root.Query("iam:CreateInstanceProfile", "InstanceProfileName", "web").OK()
	s.Root.Query("iam:CreateRole", "RoleName", "web", "AssumeRolePolicyDocument", servicetest.Policy(
		`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "ec2.amazonaws.com"}`)).OK()
	s.Root.Query("iam:AddRoleToInstanceProfile", "InstanceProfileName", "web", "RoleName", "web").OK()
	b.Get("/instances/launch?image=ami-00000000").Has("does not exist or is not available")

	const password = "a secret word"
	p := b.Get("/instances/launch?image="+s.image).Fill("Subnet", subnet).Fill("Public IP address", "Yes").
		Fill("Instance profile", "web").Check("Spot instance", true).Fill("User data", consoletest.Hostile).
		Fill("Serial console password", password).Changed().Has("does not set the serial console password").
		Lacks(password, "$6$")
	if command := p.Text("pre"); !strings.Contains(command, subnet) || strings.Contains(command, "sg-") {
		t.Errorf("want the subnet, and no group of another VPC, in %s", command)
	}
	p = p.Fill("Key pair", "None").
		Fill("Number of instances", "0").Press("Launch").Refused("Number of instances", "whole number").
		Fill("Number of instances", "1").Fill("Serial console password", "short").Press("Launch").
		Refused("Serial console password", "8 to 128").
		Fill("Root volume size in GiB", "1").Press("Launch").Refused("Root volume size in GiB", "smaller").
		Fill("Root volume size in GiB", "5").Fill("Serial console password", password)
	id := path.Base(p.Press("Launch").Has("Launched i-", "5 GiB").URL)
	p.Press("Launch").Has("Launched " + id) // a second click
	s.await(id, "running").OK(subnet, "instance-profile/web", "<instanceLifecycle>spot<", "<ipAddress>")
	data, err := base64.StdEncoding.DecodeString(s.Root.Query("ec2:DescribeInstanceAttribute", "InstanceId", id,
		"Attribute", "userData").OK().Field("value"))
	if err != nil || !strings.Contains(string(data), "root:$6$") || strings.Contains(string(data), password) {
		t.Errorf("the user data is %q, %v; want the password's hash", data, err)
	}

	launcher := s.Root.AddUser("launcher", servicetest.Policy(
		`"Effect": "Allow", "Action": ["ec2:RunInstances", "ec2:DescribeInstances"], "Resource": "*"`))
	s.Login(launcher).Get("/instances/launch").Has("not allowed to list").Fill("Image", s.image).Press("Launch").
		Has("Launched i-", "Not allowed")
}

func TestList(t *testing.T) {
	t.Parallel()
	s := newSite(t).addImage(t)
	b := s.Login(s.Root)
	oldest := s.run(s.Root, 1, "Zebra", "InstanceType", "t2.small", "DisableApiStop", "true")
	s.run(s.Root, 50, "many")
	s.run(s.Other, 1, "foreign")
	s.Root.Query("ec2:CreateTags", "ResourceId.1", oldest, "Tag.1.Key", "Team", "Tag.1.Value", "Blue").OK()
	address := s.await(oldest, "running").Field("ipAddress")

	b.Get("/instances").Has("1–50 of 51").Lacks(oldest, "foreign").Click("Next").Has(oldest)
	for _, query := range []string{"q=zEB", "q=" + oldest, "q=team%3Dblue", "type=t2.small&state=running&zone=test-1a"} {
		b.Get("/instances?"+query).Has("1–1 of 1", oldest)
	}
	b.Get("/instances?q=" + address + "&sort=launched").Has(oldest)
	b.Get("/instances?q=" + url.QueryEscape(consoletest.Hostile)).Has("Nothing matches")
	for _, column := range []string{"State", "Zone", "Private IP", "Public IP"} {
		b.Get("/instances").Click(column).Has("1–50 of 51")
	}
	b.Get("/instances").Click("Launched").Has(oldest)
	b.Get("/instances").Click("Type").Lacks(oldest)
	p := b.Get("/instances").Click("Name").Lacks(oldest).Click("Name").Has(oldest)

	var ids []string
	for _, link := range p.Links() {
		if id, ok := strings.CutPrefix(link, "/instances/i-"); ok && len(ids) < 8 {
			ids = append(ids, "i-"+id)
			s.await("i-"+id, "running")
		}
	}
	p.Select(ids...).Press("Reboot").Press("Reboot").Has("Rebooting all 8")
	p.Press("Stop").Has("Zebra", "Protected by stop protection").Check("Power off at once",
		true).Press("Stop").Has("Stopping 7 of 8", "has stop protection")
	for _, id := range ids[1:] {
		s.await(id, "stopped")
	}
	p.Press("Start").Has("Starting all 8")
	p.Press("Terminate").Press("Terminate").Has("Terminating all 8")
	s.await(ids[7], "terminated")
}

func TestUnreadableProtection(t *testing.T) {
	t.Parallel()
	s := newSite(t).addImage(t)
	id := s.run(s.Root, 1, "protected", "DisableApiTermination", "true")
	s.Login(s.Root.AddUser("writer", servicetest.Policy(
		`"Effect": "Allow", "Action": ["ec2:ModifyInstanceAttribute", "ec2:DescribeInstances"], "Resource": "*"`))).
		Get("/instances/"+id+"/protection").Has("Not allowed").Lacks("Protect from termination", "Save")
}

package integration

import (
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/api/cloudformation/cfntest"
	"eucad/api/service/servicetest"
)

// A database is a stack with a server and its two volumes.
type database struct {
	*cfntest.Stack
	c *cfntest.Cloud
}

// resources returns the stack's. Another address replaces the server.
func (d database) resources(server string, attached ...string) []string {
	all := []string{"Server Instance AvailabilityZone: test-1a, ImageId: " + d.c.Image + ", " + server,
		"Data Volume AvailabilityZone: test-1a, Size: 1", "Log Volume AvailabilityZone: test-1a, Size: 1"}
	for _, name := range attached {
		device := map[string]string{"Data": "/dev/sdf", "Log": "/dev/sdg"}[name]
		all = append(all, name+"Attachment VolumeAttachment InstanceId: !Ref Server, VolumeId: !Ref "+name+
			", Device: "+device)
	}
	return all
}

const oldServer, newServer = "PrivateIpAddress: 172.31.0.10", "PrivateIpAddress: 172.31.0.11"

func newDatabase(c *cfntest.Cloud, server string, attached ...string) database {
	d := database{c.Stack("db"), c}
	d.Create(ec2Template(d.resources(server, attached...)...))
	c.Host("node-test-1a").Driver.SetDelays(time.Second, 10*time.Second)
	return d
}

func (d database) describe(instance string) *servicetest.Response {
	return d.c.Root.Query("ec2:DescribeInstances", "InstanceId.1", instance).OK()
}

// expectEvents checks the reasons of the last operation, and that no guest has lost a disk while it ran.
func (d database) expectEvents(want ...string) {
	d.c.T.Helper()
	events := d.Events().LastOperation().String()
	if slices.ContainsFunc(want, func(part string) bool { return !strings.Contains(events, part) }) {
		d.c.T.Errorf("the events lack some of %q:\n%s", want, events)
	}
	if n := d.c.Host("node-test-1a").Driver.Unplugged(); n > 0 {
		d.c.T.Errorf("%d disks were taken from running guests", n)
	}
}

func TestReplacedServerStopsBeforeItLosesItsVolumes(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		d := newDatabase(c, oldServer, "Data", "Log")
		old := d.PhysicalID("Server")
		address := d.describe(old).Field("ipAddress")

		rollBackEC2(c, d.Stack, d.resources(newServer, "Data", "Log")...)
		d.expectEvents("Stopping "+old, "Starting "+old+" again")
		d.describe(old).OK("<name>running<", "<ipAddress>"+address+"<", d.PhysicalID("Data"), d.PhysicalID("Log"))
		d.ExpectInSync()

		d.Update(ec2Template(d.resources(newServer, "Data", "Log")...))
		d.expectEvents("Stopping " + old)
		next := d.PhysicalID("Server")
		d.describe(next).OK("<name>running<", d.PhysicalID("Data"), d.PhysicalID("Log"))

		d.Delete()
		d.expectEvents("Stopping " + next)
		if left := d.describe(next).Body; strings.Contains(left, "<ipAddress>") {
			t.Errorf("a public address remains: %s", left)
		}
	})
}

func TestServerThatStaysRebootsToLoseAVolume(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		d := newDatabase(c, oldServer, "Data")
		server := d.PhysicalID("Server")
		address := d.describe(server).Field("ipAddress")
		expectWithout := func(volume string) {
			t.Helper()
			d.expectEvents("Rebooting " + server)
			d.describe(server).OK("<name>running<", "<ipAddress>"+address+"<")
			c.Root.Query("ec2:DescribeVolumes", "VolumeId.1", d.PhysicalID(volume)).OK("<status>available<")
		}
		rollBackEC2(c, d.Stack, d.resources(oldServer, "Data", "Log")...)
		expectWithout("Log")

		d.Update(ec2Template(d.resources(oldServer + ", Volumes: [{VolumeId: !Ref Log, Device: /dev/sdg}]")...))
		expectWithout("Data")

		d.Update(ec2Template(d.resources(oldServer)...))
		expectWithout("Log")
	})
}

func TestServerThatCannotStopIsRebooted(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		d := newDatabase(c, oldServer, "Data")
		server := d.PhysicalID("Server")
		c.Root.Query("ec2:ModifyInstanceAttribute", "InstanceId", server, "DisableApiStop.Value", "true").OK()
		d.Update(ec2Template(d.resources(newServer, "Data")...))
		d.expectEvents("Rebooting " + server)
	})
}

func TestWaitForADeadServerNamesTheFix(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		d := newDatabase(c, oldServer, "Data", "Log")
		server := d.PhysicalID("Server")
		c.Host("node-test-1a").Driver.SetDelays(0, 24*time.Hour)
		want := "Waiting: " + server + " has not released " + d.PhysicalID("Log") + ". If its guest does not respond, " +
			"run aws ec2 stop-instances --force --instance-ids " + server
		d.Update(ec2Template(d.resources(oldServer, "Data")...))
		d.expectEvents("Rebooting "+server, want)

		d.Update(ec2Template(d.resources(newServer, "Data")...))
		d.expectEvents("Stopping "+server, "Waiting: "+server)
	})
}

package integration

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
)

// runningService returns a browser, and the URL of a web service that serves.
func runningService(t *testing.T) (*consoletest.Site, *consoletest.Browser, string) {
	s := consoletest.New(t)
	s.Equip()
	b := s.Login(s.Root)
	home := b.Get("/web-services/create").Fill("Name", "sg").Press("Create").Refused("Name", "the word sg").
		Fill("Name", "shop").Press("Create").URL
	time.Sleep(5 * time.Minute)
	return s, b, home
}

func TestServiceWithoutTargetsIsNotGreen(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, b, home := runningService(t)
		group := s.Root.Query("elbv2:DescribeTargetGroups").Field("TargetGroupArn")
		for _, id := range regexp.MustCompile(`i-[0-9a-f]{17}`).FindAllString(
			s.Root.Query("elbv2:DescribeTargetHealth", "TargetGroupArn", group).Body, -1) {
			s.Root.Query("elbv2:DeregisterTargets", "TargetGroupArn", group, "Targets.1.Id", id).OK()
		}
		b.Get(home).Has("shop not serving") // during the deregistration delay
		time.Sleep(time.Minute)
		b.Get(home).Has("shop not serving", "It is not registered in shop-Targets")
		b.Get("/web-services").Has("shop not serving")
	})
}

// The instances still serve, but the group could not replace one.
func TestServiceWarnsOfMissingLaunchResources(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, b, home := runningService(t)
		s.Root.Query("ec2:CreateKeyPair", "KeyName", "admin").OK()
		b.Get(home).Click("Release new version").Fill("Key pair", "admin").Press("Release")
		time.Sleep(10 * time.Minute)
		b.Get(home).Has("shop serving")

		// A lookup that is denied proves nothing.
		for _, action := range []string{"DescribeLaunchTemplateVersions", "DescribeImages", "DescribeKeyPairs"} {
			s.Login(s.Root.AddUser(action, servicetest.Policy(`"Effect":"Allow","NotAction":"ec2:`+action+
				`","Resource":"*"`))).Get(home).Has("health is not fully known")
		}

		b.Get("/").Lacks("degraded")
		s.Root.Query("ec2:DeleteKeyPair", "KeyName", "admin").OK()
		b.Get("/").Has("shop Web service", "degraded: The group cannot launch instances. Its key pair admin")
		b.Get(home).Has("shop degraded", "cannot launch instances. Its key pair admin has been deleted.")

		image := s.Root.Query("ec2:DescribeInstances").OK().Field("imageId")
		s.Root.Query("ec2:DeregisterImage", "ImageId", image).OK()
		b.Get(home).Has("shop degraded", "cannot launch instances. Its image "+image+" is no longer available.")
		for _, list := range []string{"/web-services", "/auto-scaling-groups"} {
			b.Get(list).Has("degraded The group cannot launch instances. Its image " + image)
		}
	})
}

func TestRefusedReleaseLeavesNoVersion(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, b, home := runningService(t)
		first, second := b.Get(home).Click("Release new version"), b.Get(home).Click("Release new version")
		first = first.Fill("Name of the instances", strings.Repeat("x", 300)).Press("Release").
			Refused("Name of the instances", "256").Fill("Name of the instances", "shop").Fill("User data", "two")
		first.Press("Release").Has("Saved version 2, and started")
		first.Press("Release").Has("Saved version 2, and started") // a double click
		second.Fill("User data", "from another tab").Press("Release").Has("A rollout is in progress", "from another tab")
		s.Root.Query("ec2:DescribeLaunchTemplateVersions", "LaunchTemplateVersion.1", "$Latest").OK("<versionNumber>2<")
		b.Crawl("/launch-templates")
	})
}

func TestStackUpdateWarnsOfLosingARelease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, b, home := runningService(t)
		const warning = "Servers now launches version 2 of its template"
		preview := func(name string) *consoletest.Page {
			params := append(serviceUpdate("InstanceType", "t2.small"), "ChangeSetName", name)
			id := s.Root.Query("cloudformation:CreateChangeSet", params...).OK().Field("Id")
			time.Sleep(time.Minute)
			return b.Get("/stacks/change-set?name=" + id)
		}
		preview("before").Has("InstanceType").Lacks("outside the stack")
		b.Get(home).Click("Release new version").Fill("User data", "two").Press("Release")
		time.Sleep(10 * time.Minute)
		b.Get(home).Lacks("will differ")
		preview("after").Has(warning).Click("Execute").Has(warning).Press("Execute")
		time.Sleep(time.Minute)
		b.Get(home).Has("launches version 3 of its template, but 2 of its instances run another version")
	})
}

func TestHomeShowsBlockedRollout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, b, home := runningService(t)
		s.Root.Query("autoscaling:SuspendProcesses", "ScalingProcesses.member.1", "Launch", "AutoScalingGroupName",
			s.Root.Query("autoscaling:DescribeAutoScalingGroups").Field("AutoScalingGroupName")).OK()
		b.Get("/").Lacks("cannot launch")
		b.Get(home).Click("Release new version").Fill("User data", "two").Press("Release")
		b.Get("/").Has("cannot launch")
		b.Get("/web-services").Has("shop degraded The group cannot launch")
	})
}

func TestServiceReturnsToThePreviousVersion(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, b, home := runningService(t)
		stale := b.Get(home).Click("Release new version").Fill("User data", "stale")
		b.Get(home).Lacks("Return to").Click("Release new version").Fill("User data", "two").Press("Release").
			Lacks("Return to")
		time.Sleep(10 * time.Minute)
		stale.Press("Release").Has("somebody else has released version 2", "stale")
		b.Get(home).Click("Return to version 1").Press("Return").Has("rolling out")
		time.Sleep(10 * time.Minute)
		b.Get(home).Has("shop serving", "healthy 1", "Return to version 2").Lacks("healthy 2")

		s.Volumes.Stall(s.Root.Query("ec2:DescribeVolumes").OK().Field("volumeId"))
		time.Sleep(40 * time.Second)
		for _, path := range []string{home, "/web-services", "/auto-scaling-groups"} {
			b.Get(path).Has("degraded", "An attached volume cannot complete I/O.")
		}
	})
}

func TestServiceDeletionExplainsWhatStays(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := consoletest.New(t)
		base, b := s.Equip(), s.Login(s.Root)
		other := s.RunningInstance(base)
		image := s.Root.Query("ec2:CreateImage", "InstanceId", other, "Name", "with-data", "NoReboot", "true",
			"BlockDeviceMapping.1.DeviceName", "/dev/sdf", "BlockDeviceMapping.1.Ebs.VolumeSize", "1",
			"BlockDeviceMapping.1.Ebs.DeleteOnTermination", "false").OK().Field("imageId")
		time.Sleep(time.Minute)
		form := b.Get("/web-services/create").Fill("Name", "shop").Fill("Image", image).Changed().
			Has("This image keeps /dev/sdf after termination")
		home := form.Press("Create").URL
		time.Sleep(5 * time.Minute)
		group := s.Root.Query("ec2:DescribeSecurityGroups", "Filter.1.Name", "group-name",
			"Filter.1.Value.1", "shop-ServerAccess-*").OK().Field("groupId")
		s.Root.Query("ec2:ModifyInstanceAttribute", "InstanceId", other, "GroupId.1", group).OK()
		servers := s.Root.Query("autoscaling:DescribeAutoScalingGroups").Field("AutoScalingGroupName")
		b.Get("/auto-scaling-groups").Click(servers).Click("Delete").Has("This keeps:", "Volume /dev/sdf of i-")
		stack := b.Get(home).Click("Delete").Has("This keeps:", "Volume /dev/sdf of i-").Press("Delete").URL
		time.Sleep(10 * time.Minute)
		for _, path := range []string{home, stack} {
			b.Get(path).Has("The instance " + other + " still uses the security group " + group)
		}
		s.Root.Query("ec2:TerminateInstances", "InstanceId.1", other).OK()
		time.Sleep(5 * time.Minute)
		b.Get(home).Has("shop deleted")
		b.Get("/volumes").Has("shop vol-")
	})
}

func TestServiceNeedsTwoZones(t *testing.T) {
	t.Parallel()
	s := newSite(t, "test-1b").addImage(t)
	form := s.Login(s.Root).Get("/web-services/create").Fill("Name", "shop")
	subnet := regexp.MustCompile(`subnet-\w+, [\d./]+ in test-1b`).FindString(form.HTML())
	form.Check(subnet, false).Press("Create").Is(http.StatusUnprocessableEntity).Has("needs subnets in two zones")
}

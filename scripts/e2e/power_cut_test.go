package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/scripts/tier"
)

const (
	readData = "dd bs=64k count=64 iflag=direct status=none if=%s | md5sum"

	groupTemplate = `{"Resources": {
		"Servers": {"Type": "AWS::AutoScaling::LaunchConfiguration", "Properties": {
			"ImageId": %q, "InstanceType": "t2.nano", "KeyName": "mine", "SecurityGroups": [%q],
			"BlockDeviceMappings": [{"DeviceName": "/dev/sdf", "Ebs": {"VolumeSize": 1, "DeleteOnTermination": true}}]}},
		"Group": {"Type": "AWS::AutoScaling::AutoScalingGroup", "Properties": {"MinSize": 2, "MaxSize": 2,
			"LaunchConfigurationName": {"Ref": "Servers"}, "AvailabilityZones": {"Fn::GetAZs": ""}}}}}`
)

// TestGroupSurvivesAPowerCut outlasts the ten minutes after which a group replaces an unreachable member.
func TestGroupSurvivesAPowerCut(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	l := newLab(t, "zones")
	b := &balancedLab{lab: l, api: l.front("front"), outside: l.host("outside")}
	image := b.api.ok("eucad", "image", "import", "--name", "tiny", l.tiny)
	key, group := b.api.access(l.dir)
	login := func(id string) guest {
		b.api.says("running", "describe-instances", "--instance-ids", id, "--query", "Reservations[].Instances[].State.Name")
		g := b.api.guest(id, key)
		g.from = b.outside
		g.up()
		return g
	}
	serving := func(zones ...string) (members []guest) {
		var ids []string
		b.api.eventually(fmt.Sprint("the group serves in ", zones), func() error {
			got := strings.Fields(b.call("autoscaling", "describe-auto-scaling-instances", "--query",
				"sort_by(AutoScalingInstances[?LifecycleState=='InService' && HealthStatus=='HEALTHY'], &AvailabilityZone)"+
					"[].[AvailabilityZone,InstanceId]"))
			if len(got) != 4 || got[0] != zones[0] || got[2] != zones[1] {
				return fmt.Errorf("it has %q", got)
			}
			ids = []string{got[1], got[3]}
			return nil
		})
		return []guest{login(ids[0]), login(ids[1])}
	}
	dataVolume := func(g guest) string {
		return b.api.ec2("describe-instances", "--instance-ids", g.id, "--query",
			"Reservations[].Instances[].BlockDeviceMappings[?DeviceName=='/dev/sdf'][].Ebs.VolumeId")
	}
	b.call("cloudformation", "create-stack", "--stack-name", "web", "--template-body",
		fmt.Sprintf(groupTemplate, image, group))
	zones := []string{"az1", "az2"}
	var volumes, sums []string
	for _, g := range serving(zones...) {
		v := dataVolume(g)
		g.sh("dd if=/dev/urandom bs=64k count=64 iflag=fullblock conv=fsync status=none of=" + diskOf(v))
		volumes, sums = append(volumes, v), append(sums, g.sh(fmt.Sprintf(readData, diskOf(v))))
	}
	verify := func(g guest, n int) {
		if got := g.sh(fmt.Sprintf(readData, diskOf(volumes[n]))); got != sums[n] {
			t.Errorf("the data of %s has the sum %s, want %s", volumes[n], got, sums[n])
		}
	}

	hosts := [][]string{{"h1", "n1a", "n1b"}, {"h2", "n2a", "n2b"}}
	power := func(order string, hosts []string) {
		for _, h := range hosts {
			l.do(order, h)
		}
	}
	power("crash", slices.Concat(hosts...))
	time.Sleep(12 * time.Minute)
	power("boot", hosts[0])
	serving("az1", "az1")
	power("boot", hosts[1])
	for n, g := range serving(zones...) {
		verify(g, n) // the members that have the data are the ones that stay
	}
	t.Log(b.call("autoscaling", "describe-scaling-activities", "--query", "Activities[].[StartTime,Cause]"))

	b.call("cloudformation", "delete-stack", "--stack-name", "web")
	b.api.says("", "describe-volumes", "--query", "Volumes[].VolumeId")
	page := openLink(t, b.api, b.api.ok("eucad", "console"))
	page.Follow("Recycle Bin")
	page.Has(volumes...)
	page.Until(fmt.Sprintf(`([...document.querySelectorAll("tr")].find(row => row.innerText.includes(%q))
		.querySelector("button").click(), true)`, volumes[1]))
	page.Await("body", "Restored "+volumes[1])
	reader := login(b.api.ec2("run-instances", "--image-id", image, "--instance-type", "t2.nano", "--key-name", "mine",
		"--security-group-ids", group, "--placement", "AvailabilityZone=az2", "--query", "Instances[0].InstanceId"))
	reader.attach(volumes[1], "/dev/sdf")
	verify(reader, 1)
}

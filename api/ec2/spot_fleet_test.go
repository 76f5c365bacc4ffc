package ec2_test

import (
	"strings"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/module/ec2"
)

func TestSpotFleetKeepsItsTarget(t *testing.T) {
	t.Parallel()
	playFleets(t, func(t *testing.T, c *site) {
		const config, spec = "&SpotFleetRequestConfig.", "&SpotFleetRequestConfig.LaunchSpecifications."

		// The request's price rules out the cheaper pool. The other pool has a price of its own.
		c.must("Action=RequestSpotFleet" + config + "IamFleetRole=arn:aws:iam::ALICE:role/fleet" +
			config + "TargetCapacity=2" + config + "SpotPrice=0.001" +
			spec + "1.ImageId=ami-#1" + spec + "1.InstanceType=t3.small" +
			spec + "2.ImageId=ami-#1" + spec + "2.InstanceType=t3.micro" + spec + "2.SpotPrice=5" +
			spec + "2.Placement.AvailabilityZone=test-1b" + spec + "2.UserData=c2VjcmV0")
		c.write(func(tx store.Tx) error {
			f, err := ec2.Fleets.Get(c.ctx(), tx, c.account["alice"], c.randomText("sfr-#1"))
			if strings.Contains(string(f.Config), "c2VjcmV0") {
				t.Errorf("the store has the user data in plaintext: %s", f.Config)
			}
			return err
		})
		c.expectLive("2 t3.micro b spot")
		c.must("Action=TerminateInstances&InstanceId.1=" + c.live("alice")[0].ID)
		time.Sleep(time.Minute)
		c.expectLive("2 t3.micro b spot")

		const modify = "Action=ModifySpotFleetRequest&SpotFleetRequestId=sfr-#1&ExcessCapacityTerminationPolicy="
		c.must(modify + "noTermination&TargetCapacity=1")
		c.expectLive("2 t3.micro b spot")
		c.must(modify + "default")
		c.expectLive("1 t3.micro b spot")
	})
}

func TestSpotFleetNeedsLaunchRights(t *testing.T) {
	t.Parallel()
	s := newLaunchSite(t)
	const (
		config, spec = " SpotFleetRequestConfig.", " SpotFleetRequestConfig.LaunchSpecifications.1."
		pass         = `"Effect": "Allow", "Action": "iam:PassRole", "Resource": "arn:aws:iam::*:role/fleet"`
	)
	request := config + "IamFleetRole=arn:aws:iam::" + s.Root.Account + ":role/fleet" + config + "TargetCapacity=1" +
		spec + "ImageId=" + s.image + spec + "InstanceType="
	launchCall(s.launcher("plain"), "RequestSpotFleet", request+"t2.nano").Fails(launchDenied, "iam:PassRole")
	user := s.launcher("dev", pass, denyLaunch("instance/*", onlyNano))
	launchCall(user, "RequestSpotFleet", request+"t2.small").Fails(launchDenied, "ec2:RunInstances")
	id := launchCall(user, "RequestSpotFleet", request+"t2.nano").OK().Field("spotFleetRequestId")
	launchCall(user, "DescribeSpotFleetInstances", "SpotFleetRequestId="+id).OK("t2.nano")

	id = launchCall(s.Root, "RequestSpotFleet", request+"t2.small").OK().Field("spotFleetRequestId")
	launchCall(user, "ModifySpotFleetRequest", "SpotFleetRequestId="+id, "TargetCapacity=2").
		Fails(launchDenied, "ec2:RunInstances")
}

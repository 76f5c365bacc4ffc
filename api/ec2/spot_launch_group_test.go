package ec2_test

import (
	"strings"
	"testing"
	"time"

	"eucad/store/cloud"
)

// Two c5.large fill the zone.
var (
	halfZone    = strings.Replace(fillZone, "c5.xlarge", "c5.large", 1)
	requestPair = strings.Replace(requestZone, "c5.xlarge", "c5.large", 1) + "&InstanceCount=2&LaunchGroup=pair"
)

func TestSpotLaunchGroupStartsAndEndsTogether(t *testing.T) {
	playSpot(t, func(t *testing.T, c spotSite) {
		c.must(halfZone)
		c.must(requestPair + "&Type=persistent")
		c.pass(10 * time.Second)
		c.wantStates("running")
		c.wantRequest("sir-#1", "open launch-group-constraint")
		c.wantRequest("sir-#2", "open launch-group-constraint")

		c.must("Action=TerminateInstances&InstanceId.1=i-#1")
		c.pass(30 * time.Second)
		c.wantStates("terminated running running")
		c.wantRefused("Action=StopInstances&InstanceId.1=i-#2", "UnsupportedOperation")

		c.must(halfZone) // needs the place of only one
		c.restart()
		c.pass(cloud.SpotNotice + time.Minute)
		c.wantStates("terminated terminated terminated running")

		c.must("Action=TerminateInstances&InstanceId.1=i-#4")
		c.pass(cloud.SpotNotice + time.Minute)
		c.wantStates("terminated terminated terminated terminated running running")
	})
}

func TestSpotLaunchGroupMembers(t *testing.T) {
	playSpot(t, func(t *testing.T, c spotSite) {
		one := strings.Replace(requestPair, "Count=2", "Count=1", 1)
		c.wantRefused(one+strings.Repeat("x", 252), "InvalidParameterValue")
		c.wantRefused(one+"&Type=persistent&InstanceInterruptionBehavior=stop", "InvalidParameterCombination")
		c.must(requestPair)
		c.wantRefused(strings.Replace(requestPair, "Count=2", "Count=99", 1), "ResourceCountExceeded")
		c.pass(10 * time.Second)
		c.wantStates("running running")

		// Its owner can terminate one instance alone, and a later request joins the group.
		c.must("Action=TerminateInstances&InstanceId.1=i-#1")
		c.must(one)
		c.pass(cloud.SpotNotice + time.Minute)
		c.wantStates("terminated running running")
		c.must(halfZone)
		c.pass(cloud.SpotNotice + time.Minute)
		c.wantStates("terminated terminated terminated running")

		c.must(one + "2")
		got := c.values("Action=DescribeSpotInstanceRequests&Filter.1.Name=launch-group&Filter.1.Value.1=pair",
			"launchGroup|code")
		if strings.Count(got, "pair") != 3 || strings.Count(got, "instance-terminated-launch-group-constraint") != 1 {
			t.Errorf("the group's requests are %q, want three, of which one ended for the group", got)
		}
	})
}

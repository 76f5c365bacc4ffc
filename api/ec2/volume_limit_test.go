package ec2_test

import (
	"fmt"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/module/ec2"
)

func TestVolumeLimitFollowsTheType(t *testing.T) {
	playSpot(t, func(t *testing.T, c spotSite) {
		do := func(form string) { c.must(form); c.pass(20 * time.Second) }
		do("Action=RunInstances&ImageId=ami-#1&MinCount=1&MaxCount=1&InstanceType=t3.micro" + inFirstZone)
		var attach []string
		for n := range 40 {
			id := c.values("Action=CreateVolume&Size=1&AvailabilityZone=test-1a", "volumeId")
			attach = append(attach,
				fmt.Sprintf("Action=AttachVolume&InstanceId=i-#1&VolumeId=%s&Device=/dev/xvd%c%c", id, 'a'+n/26, 'a'+n%26))
		}
		c.pass(10 * time.Second)
		disks := 1
		fill := func(limit int) {
			t.Helper()
			for ; disks < limit; disks++ {
				c.must(attach[disks-1])
			}
			c.wantRefused(attach[disks-1], "AttachmentLimitExceeded")
			c.pass(10 * time.Second)
		}

		c.write(func(tx store.Tx) error { // as an older release started it
			i, _, _ := ec2.Instances.Find(c.ctx(), tx, c.random["i-#1"])
			i.VolumeSlots = 0
			return ec2.Instances.Put(c.ctx(), tx, i)
		})
		fill(24)
		do("Action=StopInstances&InstanceId.1=i-#1")
		do("Action=StartInstances&InstanceId.1=i-#1")
		fill(27)

		const change = "Action=ModifyInstanceAttribute&InstanceId=i-#1&InstanceType.Value="
		do("Action=StopInstances&InstanceId.1=i-#1")
		c.must(change + "t2.micro")
		fill(40)
		c.wantRefused(change+"t3.micro", "AttachmentLimitExceeded")
		c.must(change + "c7a.medium")
		do("Action=StartInstances&InstanceId.1=i-#1")
		c.wantStates("running")
	})
}

package ec2_test

import (
	"slices"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/module/deletion"
	"eucad/store/module/ec2"
)

// acrossPause lets time pass while deletions are paused, and then after they have resumed. It checks after each.
func (c *site) acrossPause(d time.Duration, paused, resumed func()) {
	c.write(func(tx store.Tx) error {
		_, err := deletion.AfterRestore(c.ctx(), tx, false)
		return err
	})
	time.Sleep(d)
	paused()
	c.write(func(tx store.Tx) error { return deletion.Disable(c.ctx(), tx) })
	time.Sleep(2 * time.Minute)
	resumed()
}

func inOneMinute() string { return time.Now().Add(time.Minute).UTC().Format(time.RFC3339) }

func TestPausedFleetExpiry(t *testing.T) {
	t.Parallel()
	playFleets(t, func(_ *testing.T, c *site) {
		c.must(fleetForm("request", "on-demand", 1, "&O1.AvailabilityZone=test-1a&TerminateInstancesWithExpiration=true"+
			"&ValidUntil="+inOneMinute()))
		c.acrossPause(3*time.Minute, func() { c.expectLive("1 t3.micro a") }, func() { c.expectLive("") })
	})
}

func TestPausedSpotExpiry(t *testing.T) {
	playSpot(t, func(_ *testing.T, c spotSite) {
		c.must(requestZone + "&Type=persistent&ValidUntil=" + inOneMinute())
		c.acrossPause(3*time.Minute, func() { c.wantRequest("sir-#1", "active fulfilled i-#1") },
			func() { c.wantRequest("sir-#1", "cancelled request-canceled-and-instance-running i-#1") })
	})
}

func TestPausedEndOfCapacityBlock(t *testing.T) {
	t.Parallel()
	playReserving(t, func(t *testing.T, c reserving) {
		offering := c.get("alice", "Action=DescribeCapacityBlockOfferings&InstanceType=t2.small&InstanceCount=1"+
			"&CapacityDurationHours=1&StartDateRange="+inOneMinute(), "capacityBlockOfferingId")[0]
		id := c.get("alice", "Action=PurchaseCapacityBlock&InstancePlatform=Linux/UNIX&CapacityBlockOfferingId="+offering,
			"capacityReservationId")[0]
		c.wait(70 * time.Second)
		ids := c.run("alice", 1, "&InstanceMarketOptions.MarketType=capacity-block"+intoReservation+id)
		c.acrossPause(63*time.Minute, func() { c.wantRunningIn(id, ids[0]) }, func() {
			if got := c.get("alice", "Action=DescribeInstances", "name"); !slices.Equal(got, []string{"terminated"}) {
				t.Errorf("the instance is %v", got)
			}
		})
	})
}

func TestPausedSnapshotCollection(t *testing.T) {
	t.Parallel()
	playFleets(t, func(t *testing.T, c *site) {
		wantGarbage := func(want int) {
			c.write(func(tx store.Tx) error {
				left, err := ec2.SnapshotsToCollect(c.ctx(), tx.Rx)
				if len(left) != want {
					t.Errorf("the blocks of %v are left, want %d snapshots", left, want)
				}
				return err
			})
		}
		c.acrossPause(0, func() {
			for _, call := range []string{"CreateVolume&Size=1&AvailabilityZone=test-1a", "CreateSnapshot&VolumeId=vol-#1",
				"DeleteSnapshot&SnapshotId=snap-#2"} {
				c.must("Action=" + call)
				time.Sleep(time.Minute)
			}
			wantGarbage(1)
		}, func() { wantGarbage(0) })
	})
}

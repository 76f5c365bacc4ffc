package model

import (
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// binVolume puts a volume with so many MiB of data into the safety net.
func (a *account) binVolume(instance string, mib int64) string {
	id := a.addVolume(instance, "/dev/sdg", 1)
	a.c.writeMiB(id, instance, 0, mib)
	a.recycle(id)
	return id
}

func (c *cloud) wantInBin(id string, want bool) {
	c.t.Helper()
	if list := c.eucad("recycle-bin", "list"); strings.Contains(list, id) != want {
		c.t.Errorf("%s is in the bin: %t, want %t\n%s", id, !want, want, list)
	}
}

func TestLargestAccountLosesItsSafetyNetFirst(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t)
	leave := c.smallDisk(c.head.dir, 200)
	image := c.boot().imageForBob()
	other, _ := c.admin.launch(image)
	small := []string{c.admin.binVolume(other, 1), c.admin.binVolume(other, 1), c.admin.binVolume(other, 4)}
	volume, instance := c.bob.guestVolume(image)
	large := c.bob.binVolume(instance, 100)
	c.eucad("automation", "hold", "--reason", "test")
	c.writeMiB(volume, instance, 0, 72)
	c.awaitFinding("entries were purged early", true)
	c.awaitFinding("the safety net in", false)
	c.wantInBin(large, false)

	leave(7) // the other account's entries would let Bob write again
	c.awaitFinding("the volumes in "+zone+" of the account "+c.bob.Account, true)
	c.awaitFinding("the safety net in", true)
	for _, id := range small {
		c.wantInBin(id, true)
	}
}

func TestPurgeThatDoesNotHelpWaits(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t)
	leave := c.smallDisk(c.head.dir, 200)
	instance, _ := c.boot().bob.launch(c.imageForBob())
	volume := c.bob.binVolume(instance, 2)
	leave(16) // df shows 87 %
	c.wantParts(c.awaitFinding("the safety net in the volume storage of "+zone, true), "only 16 MiB are free")
	c.wantInBin(volume, true)
	leave(18) // now it would reach the threshold, but its owner is not who uses the space
	c.awaitFinding("only 18 MiB are free", true)
	c.wantInBin(volume, true)

	leave(0)
	c.awaitFinding("entries were purged early", true)
}

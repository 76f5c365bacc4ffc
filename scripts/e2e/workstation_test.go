package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// TestWorkstation lends a host while its owner is idle. The host must not take its own guest for the owner, and must
// evict that guest when the owner reclaims it.
func TestWorkstation(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	// The load includes other tests, so its limit is out of reach.
	h := newMachine(t, "--role", "all", "--lend-idle", "1m", "--lend-load", "10000")
	h.start()
	h.credentials("--dir", h.dir)
	image := h.ok(h.eucad, "image", "import", "--dir", h.dir, "--name", "tiny", h.tiny)
	key, group := h.access(h.Dir)
	h.tells("workstation: open", "node", "list", "--dir", h.dir)

	launch := []string{"run-instances", "--image-id", image, "--instance-type", "t2.nano", "--key-name", "mine",
		"--security-group-ids", group, "--query", "Instances[].InstanceId"}
	launchSpot := append(launch, "--instance-market-options", "MarketType=spot")
	h.ec2Fails("InsufficientInstanceCapacity", launch...)
	id := h.ec2(launchSpot...)
	h.await("running", id)
	noticed := time.After(20 * time.Second) // a check for the owner, and the delay of the node's notice
	g := h.guest(id, key)
	g.up()
	<-noticed
	if got := h.ok(h.eucad, "node", "lending", "--dir", h.dir); got != "this workstation is open" {
		t.Fatalf("with a guest and no owner, %s", got)
	}
	const readNotice = "imds meta-data/spot/instance-action"
	if got := g.sh("imds meta-data/instance-life-cycle; " + readNotice + " || true"); got != "spot" {
		t.Fatalf("before the reclaim, the metadata says %q", got)
	}

	h.ok(h.eucad, "node", "reclaim", "--dir", h.dir)
	h.eventually("the guest reads its notice", func() error {
		if got, err := g.ssh(g.public, readNotice); !strings.Contains(got, `"action": "terminate"`) {
			return fmt.Errorf("the metadata says %q, %v", got, err)
		}
		return nil
	})
	h.ec2Fails("InsufficientInstanceCapacity", launchSpot...)
	h.await("terminated", id)
	if got := h.ec2("describe-instances", "--instance-ids", id, "--query",
		"Reservations[0].Instances[0].StateReason.Code"); got != "Server.SpotInstanceTermination" {
		t.Errorf("the instance was terminated with the reason %q", got)
	}

	h.ok(h.eucad, "node", "lend", "--dir", h.dir)
	h.tells("workstation: open", "node", "list", "--dir", h.dir)
	h.ok(h.eucad, "check", "--dir", h.dir)
}

func TestReclaimWithoutDaemon(t *testing.T) {
	tier.Require(t, tier.Site)
	l := newLab(t, "host outside -\nhost desk eucad-1a lan=10.77.0.1/24 -- --role all --lend-windows Mon-Sun\n")
	h := l.front("desk")
	id := h.ec2("run-instances", "--image-id", simImage(h), "--instance-type", "t2.nano", "--query",
		"Instances[].InstanceId", "--instance-market-options", "MarketType=spot")
	h.await("running", id)
	l.do("kill", "desk")
	out := h.ok("eucad", "node", "reclaim", "--wait")
	if left := h.ok("virsh", "-q", "list"); left != "" || !strings.Contains(out, "shut down "+id) {
		t.Errorf("the reclaim left %q, and said: %s", left, out)
	}
}

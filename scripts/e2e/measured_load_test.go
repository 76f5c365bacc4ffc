package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// The policy fails with the figures of a busy guest, so that eucad doctor shows them.
const tellLoad = `
def consolidate(nodes):
    for n in nodes:
        for g in n.guests:
            if g.measured and g.measured.cpu > 0.02 and g.measured.memory_mib > 16 and g.targets:
                fail(g.id, "is busy on", n.name, g.measured, n.measured.cpu, g.targets)
`

func TestPolicySeesTheLoadOfARealGuest(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	policy := filepath.Join(t.TempDir(), "load.star")
	if err := os.WriteFile(policy, []byte(tellLoad), 0o600); err != nil {
		t.Fatal(err)
	}
	l := newLab(t, `
host outside -
host first   eucad-1a lan=10.77.0.1/24 -- --role all --peer-listen 10.77.0.1:8774 --public-routing head `+
		`--policy `+policy+`
host second  eucad-1a lan=10.77.0.2/24 -- --role node --join 10.77.0.1:8774
`)
	head := l.front("first")
	image := head.ok("eucad", "image", "import", "--name", "tiny", l.tiny)
	key, group := head.access(l.dir)
	head.ok("eucad", "node", "cordon", "first")
	id := head.ec2("run-instances", "--image-id", image, "--instance-type", "t2.nano", "--key-name", "mine",
		"--security-group-ids", group, "--query", "Instances[0].InstanceId")
	head.await("running", id)
	head.ok("eucad", "node", "uncordon", "first")
	g := head.guest(id, key)
	g.up()
	g.sh("yes </dev/null >/dev/null 2>&1 &")
	tier.Wait(t, 4*time.Minute, "the policy sees the guest's load", func() error {
		out, _ := head.try("eucad", "doctor") // it fails once it has the finding
		if found := regexp.MustCompile(id + " is busy on second.*").FindString(out); found != "" {
			t.Log(found)
			return nil
		}
		return errors.New(out)
	})
	out := head.ok("eucad", "rebalance", "preview")
	if t.Log(out); !regexp.MustCompile(`first +\S+ +\d+%.*\nsecond +\S+ +\d+%`).MatchString(out) {
		t.Error("the preview lacks the load of a node")
	}
}

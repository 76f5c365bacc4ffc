package e2e

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

const disklessLayout = `
host     outside -
host     front   -   wan=10.9.0.1/24                  -- --role frontend --peer-listen 10.9.0.1:8774
host     head    az1 wan=10.9.0.2/24 lan=10.0.0.1/24  -- --role cluster --join 10.9.0.1:8774 --public-routing head
diskless d1      az1 lan=10.0.0.2/24                  -- --role node --join 10.0.0.1:8774
diskless twin    az1 lan=10.0.0.3/24                  -- --role node --join 10.0.0.1:8774
`

// A diskless node behind a head reboots, resists a copy of its token, and is replaced by that copy while it is frozen.
func TestDisklessNode(t *testing.T) {
	tier.Require(t, tier.Site)
	t.Parallel()
	l := newLab(t, disklessLayout)
	front, node, twin := l.front("front"), l.host("d1"), l.host("twin")
	logs := func(m *machine, words string) {
		t.Helper()
		m.eventually("the log says: "+words, func() error {
			if !strings.Contains(m.said(), words) {
				return errors.New("not yet")
			}
			return nil
		})
	}
	checkTokenFiles(front)
	l.do("crash", "twin")
	front.ok("eucad", "node", "remove", "twin")
	l.do("boot", "twin")
	logs(twin, "was revoked")

	image := front.ok("eucad", "image", "import", "--name", "tiny", l.tiny)
	key, group := front.access(l.dir)
	id := front.ec2("run-instances", "--image-id", image, "--instance-type", "t2.nano", "--key-name", "mine",
		"--security-group-ids", group, "--maintenance-options", "AutoRecovery=disabled", // so nothing pauses it
		"--query", "Instances[0].InstanceId")
	front.await("running", id)
	g := front.guest(id, key)
	g.from = l.host("head")
	g.up()
	const bootID = "cat /proc/sys/kernel/random/boot_id"
	boot := g.sh("echo kept >/root/file; sync; " + bootID)
	awaitRestart := func() {
		t.Helper()
		front.eventually("the guest has restarted", func() error {
			got, err := g.ssh(g.public, "grep -q kept /root/file && "+bootID)
			if err != nil || got == boot {
				return fmt.Errorf("%s: %v", got, err)
			}
			boot = got
			return nil
		})
	}

	checkReport(front, node)
	front.ok("eucad", "node", "cordon", "d1")
	l.do("crash", "d1")
	l.do("boot", "d1")
	logs(node, "its lease has not expired")
	awaitRestart()
	if list := front.ok("eucad", "node", "list"); !regexp.MustCompile(`d1 .* 0/0 .*cordoned`).MatchString(list) {
		t.Errorf("d1 must stay cordoned, and offer no instance store:\n%s", list)
	}

	twin.ok("sh", "-ec", "cp $0/d1/token $0/twin/token; echo d1 >/run/eucad/name", filepath.Join(l.dir, "lab/hosts"))
	l.do("start", "twin")
	logs(twin, "its lease has not expired")
	vol := front.volume(id, "--size", "1")
	g.attach(vol, "/dev/sdf")
	g.sh("(while :; do echo predecessor | dd of=" + diskOf(vol) + " seek=1 conv=sync,fsync; sleep 0.1; done) " +
		"</dev/null >/dev/null 2>&1 & sleep 2; sync")

	l.do("freeze", "d1")
	awaitRestart()
	if got := g.get(vol, 1); !strings.HasPrefix(got, "predecessor") {
		t.Fatalf("before the thaw, the volume has %q", got)
	}
	g.put(vol, 1, "successor")
	l.do("thaw", "d1")
	logs(node, "was replaced after its lease had expired")
	if g.sh("sleep 5"); g.get(vol, 1) != "successor" || g.sh(bootID) != boot {
		t.Errorf("the thawed predecessor has disturbed the guest: the volume has %q", g.get(vol, 1))
	}
}

func checkTokenFiles(front *machine) {
	const create = "cd /run; eucad token create --reusable --zone az1 "
	front.ok("sh", "-c", create+"--name 'n[09-10]' --out tokens")
	for options, want := range map[string]string{
		"--name 'n[08-09]' --out tokens": "n09.token already exists", "--name 'n[1-2]'": "--out DIRECTORY",
		"--name n1 --role cluster": "only for --role node", "--name n1,head --json": "not a plain node",
		"--name 'n[1'": "brackets", "--name n1 --ttl 0s": "omit --ttl", "": "needs --name",
	} {
		if out, err := front.try("sh", "-c", create+options); err == nil || !strings.Contains(out, want) {
			front.t.Errorf("%s: got %q, %v; want %q", options, out, err, want)
		}
	}
	got := front.ok("sh", "-c", "cd /run/tokens; stat -c '%a %n' *; eucad token list | grep -c '  reusable by n'")
	if got != "600 n09.token\n600 n10.token\n2" {
		front.t.Errorf("the files and the number of valid tokens:\n%s", got)
	}
}

// checkReport covers what simulated hosts lack: a router, rules and a WireGuard key.
func checkReport(front, node *machine) {
	all := front.ok("sh", "-ec", "eucad report --out /run/report 2>/dev/null; tar -xOf /run/report eucad-report/hosts/d1")
	if !regexp.MustCompile(`nsenter \S+ nft list ruleset\ntable `).MatchString(all) {
		front.t.Error("the report lacks the rules of d1's router")
	}
	if strings.Contains(all, node.ok("cat", "/run/eucad/mesh.key")) {
		front.t.Error("the report has d1's WireGuard key")
	}
}

package e2e

import (
	"bufio"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

const threeNodes = `
host outside -
host first  eucad-1a lan=10.77.0.1/24 -- --role all --peer-listen 10.77.0.1:8774 --public-routing head
host second eucad-1a lan=10.77.0.2/24 -- --role node --join 10.77.0.1:8774
host third  eucad-1a lan=10.77.0.3/24 -- --role node --join 10.77.0.1:8774
`

// selfTest matches the output of eucad selftest with patterns.
func (l *lab) selfTest(passes bool, patterns ...string) {
	l.t.Helper()
	out, err := l.try("selftest")
	l.t.Log(out)
	if (err == nil) != passes {
		l.t.Errorf("the self-test ended with %v", err)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)" + pattern).MatchString(out) {
			l.t.Errorf("its output lacks %s", pattern)
		}
	}
}

func TestSelfTest(t *testing.T) {
	tier.Require(t, tier.Site)
	l := newLab(t, threeNodes)
	first, second, third := l.host("first"), l.host("second"), l.host("third")
	const allPass = `( +ok \S+){6} +skipped +ok \S+$` // a service guest needs a pack
	l.selfTest(true, "^first"+allPass, "^second"+allPass, "^third"+allPass)
	l.clean("first", "second", "third")

	second.ok("ip", "link", "set", "lan", "mtu", "1400")
	l.selfTest(false, "^first"+allPass, "^third"+allPass, `^packets failed on second: wrong MTU.*\n  fix: .*1500`)
	second.ok("ip", "link", "set", "lan", "mtu", "1500")

	second.ok("nft", "add table inet site; add chain inet site in { type filter hook input priority 0; }; "+
		"add rule inet site in udp dport 8777 drop")
	libvirtd, err := os.ReadFile(filepath.Join(l.dir, "lab/hosts/third/libvirtd.pid"))
	if err != nil {
		t.Fatal(err)
	}
	third.ok("kill", strings.TrimSpace(string(libvirtd)))
	l.selfTest(false, "^packets failed on second: .*8777/udp", "fix: nft 'insert rule inet site",
		"^boot failed on third: libvirt does not answer", "^eucad doctor on third: .*libvirt")
	if accounts := first.ok("eucad", "account", "list"); strings.Contains(accounts, "selftest") {
		t.Errorf("left:\n%s", accounts)
	}
}

// The front end is not on the public network, and reaches the nodes only through their heads.
func TestSelfTestOfZones(t *testing.T) {
	tier.Require(t, tier.Site)
	l := newLab(t, "zones")
	l.selfTest(true, `(^n[12][ab]( +ok \S+){5} +warning +skipped +ok \S+\n){4}`, "guests can reach its public address")
}

func TestSelfTestOfOneHost(t *testing.T) {
	tier.Require(t, tier.Guests)
	l := newLab(t, "host outside -\nhost only eucad-1a lan=10.77.0.1/24 -- --role all\n")
	only := l.host("only")
	out, err := l.command(t.Context(), "selftest", "--json").Output()
	var report struct {
		Passed bool
		Nodes  []struct {
			Checks []struct{ Check, Status string }
		}
	}
	if err := errors.Join(err, json.Unmarshal(out, &report)); err != nil || !report.Passed {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, c := range report.Nodes[0].Checks {
		if (c.Status == "passed") == (c.Check == "packets" || c.Check == "service guest" || c.Check == "migration") {
			t.Errorf("%s is %s", c.Check, c.Status)
		}
	}

	for _, signal := range []string{"INT", "KILL"} {
		c := only.command(t.Context(), "sh", "-c", `echo $$; exec eucad selftest --kernel "$EUCAD_LAB/kernel"`)
		var said strings.Builder
		c.Stderr = &said
		stdout, err := c.StdoutPipe()
		if err := errors.Join(err, c.Start()); err != nil {
			t.Fatal(err)
		}
		pid, _ := bufio.NewReader(stdout).ReadString('\n')
		only.eventually("the test guest runs", func() error {
			_, err := only.try("sh", "-c", "virsh -q list | grep running")
			return err
		})
		only.ok("kill", "-"+signal, strings.TrimSpace(pid))
		if err := c.Wait(); err == nil || signal == "INT" && !strings.Contains(said.String(), "interrupted") {
			t.Errorf("after %s: %v\n%s", signal, err, &said)
		}
		l.clean("only")
	}
}

package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// releasedBinary returns the binary of a commit, which it builds once.
func releasedBinary(t *testing.T, commit string) string {
	binary := filepath.Join(filepath.Dir(needs(t).eucad), commit, "eucad")
	if _, err := os.Stat(binary); err != nil {
		inDir(t, t.TempDir(), `git -C ../.. archive $1 | tar -C $0 -x; cd $0; CGO_ENABLED=0 go build -trimpath -o $2 .`,
			commit, binary)
	}
	return binary
}

// TestGuestsSurviveUpgrade upgrades two hosts from the last release in turn, while a guest on each writes to a volume
// of the first. One guest also uses a server of the site, which the upgrade announces and then closes.
func TestGuestsSurviveUpgrade(t *testing.T) {
	tier.Require(t, tier.Site)
	l := emptyLab(t, (*lab).printLogs)
	current := l.env
	l.env = append(slices.Clone(current), "EUCAD_BINARY="+releasedBinary(t, "a8884737"))
	layout := filepath.Join(l.dir, "layout") // without --region and --zones, whose defaults have changed
	err := os.WriteFile(layout, []byte(`host outside -
host mirror - lan=10.77.0.3/24
host first  eucad-1a lan=10.77.0.1/24 -- --role all --peer-listen 10.77.0.1:8774 --public-routing head
host second eucad-1a lan=10.77.0.2/24 -- --role node --join 10.77.0.1:8774
`), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	l.do("up", layout)
	l.serveWeb("mirror", l.dir+"/ca")
	h := l.front("first")
	key, group := h.access(l.dir)
	image := h.ok("eucad", "image", "import", "--name", "tiny", l.tiny)
	hosts := []string{"first", "second"}
	var writers []writer
	var boots []string
	for n, host := range hosts {
		h.ok("eucad", "node", "cordon", hosts[1-n])
		id := h.ec2("run-instances", "--image-id", image, "--instance-type", "t2.nano", "--key-name", "mine",
			"--security-group-ids", group, "--query", "Instances[0].InstanceId")
		h.await("running", id)
		h.ok("eucad", "node", "uncordon", hosts[1-n])
		if on := nodeOf(h, id); on != host {
			t.Fatalf("%s runs on %s, want %s", id, on, host)
		}
		g := h.guest(id, key)
		g.up()
		g.install("pattern")
		volume := h.volume(id, "--size", "1")
		g.attach(volume, "/dev/sdf")
		writers, boots = append(writers, g.write("write", volume)), append(boots, g.bootID())
	}

	const fetch = "timeout 5 wget -q -O - http://10.77.0.3/"
	writers[0].sh(fetch)
	if steps := h.ok(needs(t).eucad, "doctor", "--upgrade-from", "0.11.0"); !strings.Contains(steps, "10.77.0.3:80") {
		t.Errorf("the upgrade steps do not name the guest's server:\n%s", steps)
	}

	l.env = current
	for _, host := range hosts {
		l.do("kill", host, "TERM")
		l.do("start", host)
		h.eventually(host+" is in service", inService(h, host))
		for _, w := range writers {
			w.up() // WireGuard in user space restarts with eucad
			w.flushed()
		}
	}

	writers[0].sh("! " + fetch)
	remote := writers[1]
	remote.restores(remote.snapshot())
	h.ec2("modify-volume", "--volume-id", remote.vol, "--size", "2")
	remote.sh("until [ $(blockdev --getsz " + diskOf(remote.vol) + ") = 4194304 ]; do sleep 0.3; done")
	h.ok("eucad", "instance", "migrate", remote.id, "--to", "first")
	for n, w := range writers {
		if w.end(); w.bootID() != boots[n] {
			t.Errorf("%s has rebooted", w.id)
		}
	}
}

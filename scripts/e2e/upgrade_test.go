package e2e

import (
	"slices"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// TestGuestsSurviveUpgrade upgrades two hosts from 0.11.0 in turn, while a guest on each writes to a volume of the
// first. Those guests have no I/O thread. Until both hosts are upgraded, volume traffic stays in TLS.
func TestGuestsSurviveUpgrade(t *testing.T) {
	tier.Require(t, tier.Site)
	l := emptyLab(t, (*lab).printLogs)
	current := l.env
	l.env = append(slices.Clone(current), "EUCAD_BINARY="+lastWholeHostRelease(t))
	l.do("up", "pair")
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

	remote := writers[1]
	remote.restores(remote.snapshot())
	h.ec2("modify-volume", "--volume-id", remote.vol, "--size", "2")
	remote.sh("until [ $(blockdev --getsz " + diskOf(remote.vol) + ") = 4194304 ]; do sleep 0.3; done")
	h.ok("eucad", "instance", "migrate", remote.id, "--to", "first")
	for n, w := range writers {
		if w.end(); w.bootID() != boots[n] {
			t.Errorf("%s has rebooted", w.id)
		}
		if has := strings.Contains(h.ok("virsh", "dumpxml", w.id), "<iothreads>"); has != (w.id == remote.id) {
			t.Errorf("%s has an I/O thread: %v; only the migrated guest gets one", w.id, has)
		}
	}
}

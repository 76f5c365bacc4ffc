package e2e

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// A guest keeps its memory while its head is away, even with a write in flight and across a restart
// of its node's eucad. It is restarted when the head loses power with writes that were not flushed.
func TestHeadOutage(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	l := newLab(t, "pair")
	headOutage(t, l, 0, l.tiny)
}

// This outage outlasts the timeout of SATA commands.
func TestHeadOutageWithSATA(t *testing.T) {
	tier.Require(t, tier.Workloads)
	t.Parallel()
	headOutage(t, newLab(t, "pair"), 40*time.Second, "--hardware", "emulated", installerFiles(t)+"/disk.vmdk")
}

func headOutage(t *testing.T, l *lab, longer time.Duration, importArgs ...string) {
	head, node := l.front("first"), l.host("second")
	image := head.ok("eucad", append([]string{"image", "import", "--name", "tiny"}, importArgs...)...)
	key, group := head.access(l.dir)
	head.ok("eucad", "node", "cordon", "first")
	id := head.ec2("run-instances", "--image-id", image, "--instance-type", "t2.nano", "--key-name", "mine",
		"--security-group-ids", group, "--query", "Instances[0].InstanceId")
	head.await("running", id)
	g := head.guest(id, key)
	g.up()
	const bootID = "cat /proc/sys/kernel/random/boot_id"
	boot := g.sh(`(while [ ! -e /tmp/stop ]; do n=$((n+1)); echo $n >>/root/count; sync; sleep 0.2; done; ` +
		`echo $n >/tmp/last) </dev/null >/dev/null 2>&1 & ` + bootID)

	l.do("kill", "first")
	frozen := func() error {
		if state := node.ok("sh", "-c", "cut -d' ' -f3 /proc/$(cat /run/libvirt/qemu/"+id+".pid)/stat"); state != "T" {
			return errors.New("QEMU is in state " + state)
		}
		return nil
	}
	node.eventually("the guest is paused", frozen)
	l.do("kill", "second")
	l.do("start", "second")
	if err := frozen(); err != nil {
		t.Errorf("after a restart of the node without a lease: %v", err)
	}
	time.Sleep(longer)
	l.do("start", "first")
	g.up()
	if got := g.sh(bootID); got != boot {
		t.Fatalf("the guest was restarted: boot %s, was %s", got, boot)
	}
	if got := g.sh(`touch /tmp/stop; until [ -s /tmp/last ]; do sleep 0.1; done; echo 3 >/proc/sys/vm/drop_caches; ` +
		`seq $(cat /tmp/last) | cmp - /root/count && echo whole`); !strings.HasSuffix(got, "whole") {
		t.Errorf("what the guest wrote around the pause: %s", got)
	}

	vol := head.volume(id, "--size", "1")
	g.attach(vol, "/dev/sdf")
	g.sh("echo flushed >/root/flushed; sync")
	g.put(vol, 1, "acknowledged, never flushed")
	l.do("crash", "first")
	l.do("boot", "first")
	head.eventually("the guest is restarted", func() error {
		// QEMU reconnects, and is refused, only when the guest uses the disk.
		read := "dd if=" + diskOf(vol) + " count=1 iflag=direct </dev/null >/dev/null 2>&1 & "
		if got, err := g.ssh(g.public, read+bootID, "-o", "ServerAliveInterval=3"); err != nil || got == boot {
			return fmt.Errorf("%s: %v", got, err)
		}
		return nil
	})
	if got := g.sh("cat /root/flushed"); got != "flushed" {
		t.Errorf("after the restart the guest has %q", got)
	}
	head.await("running", id)
}

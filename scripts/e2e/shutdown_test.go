package e2e

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
)

// What a guest wrote without sync survives a reboot, a shutdown of its host, and its termination.
func TestGracefulShutdown(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	h := newHost(t)
	image := h.ok(h.eucad, "image", "import", "--dir", h.dir, "--name", "tiny", h.tiny)
	key, group := h.access(h.Dir)
	launch := func() guest {
		id := h.ec2("run-instances", "--image-id", image, "--instance-type", "t2.nano", "--key-name", "mine",
			"--security-group-ids", group, "--instance-initiated-shutdown-behavior", "terminate",
			"--query", "Instances[0].InstanceId")
		h.await("running", id)
		g := h.guest(id, key)
		g.up()
		return g
	}
	g := launch()

	// survives writes a file that only a clean shutdown flushes, and reads it in the next boot.
	survives := func(name string, restart func()) {
		t.Helper()
		const bootID = "cat /proc/sys/kernel/random/boot_id"
		boot := g.sh("cd /proc/sys/vm; echo 0 >dirty_writeback_centisecs; echo " + name + " >/root/" + name + "; " + bootID)
		restart()
		h.eventually("a boot after the "+name, func() error {
			if got, err := g.ssh(g.public, bootID); err != nil || got == boot {
				return fmt.Errorf("%s: %v", got, err)
			}
			return nil
		})
		if got := g.sh("cat /root/" + name + "; dmesg | grep 'recovery complete'; true"); got != name {
			t.Errorf("after the %s the guest has %q", name, got)
		}
		h.await("running", g.id)
		if now := h.guest(g.id, key); now.public != g.public || now.private != g.private {
			t.Errorf("after the %s the addresses are %s, %s; were %s, %s", name, now.public, now.private, g.public, g.private)
		}
	}
	survives("reboot", func() { h.ec2("reboot-instances", "--instance-ids", g.id) })
	survives("host-shutdown", func() {
		if out := h.ok(h.eucad, "shutdown-guests", "--dir", h.dir); !strings.Contains(out, "shut down: 1, powered off: 0") {
			t.Errorf("eucad shutdown-guests says %q", out)
		}
		h.stop(syscall.SIGTERM)
		h.start()
	})

	root := h.ec2("describe-instances", "--instance-ids", g.id, "--query",
		"Reservations[0].Instances[0].BlockDeviceMappings[0].[DeviceName,Ebs.VolumeId]")
	device, volume, _ := strings.Cut(root, "\t")
	h.ec2("modify-instance-attribute", "--instance-id", g.id, "--block-device-mappings",
		"DeviceName="+device+",Ebs={DeleteOnTermination=false}")
	g.sh("echo 0 >/proc/sys/vm/dirty_writeback_centisecs; echo terminate >/root/terminate")
	h.ec2("terminate-instances", "--instance-ids", g.id)
	h.await("terminated", g.id)
	h.available(volume)
	g = launch()
	g.attach(volume, "/dev/sdf")
	g.sh(`mkdir /old && mount "$(readlink -f ` + diskOf(volume) + `)1" /old`)
	if got := g.sh("cat /old/root/terminate"); got != "terminate" {
		t.Errorf("after the termination the volume has %q", got)
	}

	// A guest that ignores its power button keeps disks, network and metadata until it is forced.
	g.sh("rm /etc/acpi/PWRF/00000080")
	h.ec2("terminate-instances", "--instance-ids", g.id)
	h.await("shutting-down", g.id)
	if got := g.sh("imds meta-data/instance-id"); got != g.id {
		t.Errorf("while the guest shuts down its metadata says %q", got)
	}
	h.ok(h.eucad, "instance", "terminate", "--yes", "--dir", h.dir, "--force", g.id)
	h.await("terminated", g.id)
}

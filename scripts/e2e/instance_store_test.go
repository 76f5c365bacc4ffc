package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
)

func TestDiskShareOfInstanceStore(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	types := filepath.Join(t.TempDir(), "types.json")
	const small = `[{"Name": "d1.nano", "CPUs": 1, "MemoryMiB": 512, "DisksGiB": [1]}]`
	if err := os.WriteFile(types, []byte(small), 0o600); err != nil {
		t.Fatal(err)
	}
	h := newHost(t, "--types", types)
	image := h.importDirectBoot("--public", "--dir", h.dir)
	h.stop(syscall.SIGTERM)
	h.ok("sh", "-ec", fmt.Sprintf(`mkdir -p %[1]s; cp -a %[1]s %[1]s.keep
		mount -t tmpfs -o size=1500m,mode=711 small %[1]s; cp -a %[1]s.keep/. %[1]s/`, h.dir+"/node"))
	h.start()
	h.tells("in service", "node", "list", "--dir", h.dir)
	h.ok(h.eucad, "account", "create", "--dir", h.dir, "bob")
	h.env = nil
	h.credentials("--account", "bob", "--dir", h.dir)
	key, group := h.access(h.Dir)
	id := h.ec2("run-instances", "--image-id", image, "--instance-type", "d1.nano", "--key-name", "mine",
		"--security-group-ids", group, "--block-device-mappings", "DeviceName=/dev/sdb,VirtualName=ephemeral0",
		"--query", "Instances[0].InstanceId")
	h.await("running", id)
	g := h.guest(id, key)
	g.up()
	g.sh(`dd if=/dev/urandom of=/dev/chunk bs=1M count=1
		for n in $(seq 0 39); do dd if=/dev/chunk of=/dev/vdb bs=1M seek=$n; done 2>/dev/null; sync`)
	pauses := func() int { return strings.Count(h.log.String(), "its account has reached its share") }
	awaitPause := func(n int) {
		tier.WaitUntil(t, "the guest is paused", func() bool { return pauses() == n })
		h.ok("sh", "-c", "test $(df -m --output=avail "+h.dir+"/node | tail -1) -gt 90")
	}
	// Others take all but 105 MiB. Of those, 75 are the host's reserve, so the disk is in its last 5 %.
	fill := func() {
		h.ok("sh", "-ec", fmt.Sprintf(
			"fallocate -l $(($(df -m --output=avail %[1]s | tail -1) - 105))M $(mktemp %[1]s/ballast.XXXX)", h.dir+"/node"))
		h.tells("the instance store on", "doctor", "--dir", h.dir)
	}
	write := func(from, to int) {
		g.sh(fmt.Sprintf(`rm -f /dev/done; (sleep 2; for n in $(seq %d %d); do
			dd if=/dev/chunk of=/dev/vdb bs=1M seek=$n conv=fsync; sleep 0.1; done; : >/dev/done) </dev/null >/dev/null 2>&1 &`,
			from, to))
	}
	fill()
	g.sh("dd if=/dev/chunk of=/dev/vdb bs=1M conv=fsync; sleep 2") // overwrites continue
	write(40, 59)
	awaitPause(1)

	h.ok("sh", "-c", "rm "+h.dir+"/node/ballast.*")
	h.eventually("the guest writes the rest", func() error {
		_, err := g.ssh(g.public, "ls /dev/done")
		return err
	})
	if got, want := g.sh("echo 3 >/proc/sys/vm/drop_caches; dd if=/dev/vdb bs=1M count=60 2>/dev/null | md5sum"),
		g.sh("for n in $(seq 60); do cat /dev/chunk; done | md5sum"); got != want {
		t.Errorf("the disk has the sum %s, want %s", got, want)
	}

	fill()
	write(60, 99)
	awaitPause(2)
	h.terminate(id) // its owner can free the space
}

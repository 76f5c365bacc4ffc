package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
	"eucad/store/block/cephtest"
)

// TestCeph has an instance boot from an image in Ceph, and write there while eucad is killed.
func TestCeph(t *testing.T) {
	tier.Require(t, tier.Ceph)
	h := newMachine(t, "--role", "all", "--volumes", "rbd:eucad")
	dir := filepath.Join(h.Dir, "ceph")
	script, err := filepath.Abs("../lab.d/ceph")
	if err != nil {
		t.Fatal(err)
	}
	cephtest.Start(t, dir, h.Command(context.Background(), script, dir))
	h.start()
	h.credentials("--dir", h.dir)
	image := h.ok(h.eucad, "image", "import", "--dir", h.dir, "--name", "tiny", h.tiny)
	key, group := h.access(h.Dir)
	id := h.ec2("run-instances", "--image-id", image, "--instance-type", "t2.nano", "--key-name", "mine",
		"--security-group-ids", group, "--query", "Instances[0].InstanceId")
	h.await("running", id)
	g := h.guest(id, key)
	g.up()
	g.sh("echo one >/root/file; sync")
	h.stop(syscall.SIGKILL)
	h.start()
	if got := g.sh("echo two >>/root/file; sync; echo 3 >/proc/sys/vm/drop_caches; cat /root/file"); got != "one\ntwo" {
		t.Errorf("the file has %q", got)
	}
	h.terminate(id)
	h.stop(syscall.SIGTERM) // while there is a Ceph
}

// headLayout is a zone whose head has its volumes in a directory that another host reaches.
const headLayout = `
host outside -
host front   -   lan=10.9.0.1/24  -- --role frontend --peer-listen 10.9.0.1:8774
host h1      az1 lan=10.9.0.11/24 -- --role cluster --join 10.9.0.1:8774 --hypervisor sim --volumes VOLUMES
host n1      az1 lan=10.9.0.21/24 -- --role node --join 10.9.0.11:8774 --hypervisor sim
host h2      az1 lan=10.9.0.12/24
`

// TestNewHead loses the head of a zone, and has another host take its place as docs/reference/failures.md
// says: with its volumes.
func TestNewHead(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	volumes := t.TempDir()
	l := newLab(t, strings.ReplaceAll(headLayout, "VOLUMES", volumes))
	front := l.front("front")
	vol := front.ec2("create-volume", "--availability-zone", "az1", "--size", "1", "--query", "VolumeId")
	front.ec2("wait", "volume-available", "--volume-ids", vol)
	l.do("crash", "h1")

	front.ok("eucad", "node", "remove", "h1")
	join := func(host, role, to string, more ...string) {
		token := filepath.Join(l.dir, host+".token")
		front.ok("sh", "-ec", "umask 077; eucad token create --role "+role+" --zone az1 >"+token)
		m := l.host(host)
		c := m.command(context.Background(), "eucad", append([]string{"--role", role, "--hypervisor", "sim", "--join", to,
			"--token", token}, more...)...)
		if err := c.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { // the lab ends what is left of it
			c.Process.Kill()
			c.Wait()
		})
	}
	join("h2", "cluster", "10.9.0.1:8774", "--volumes", volumes)
	l.do("kill", "n1")
	front.eventually("the new head has its zone", func() error {
		if list := front.ok("eucad", "members"); !strings.Contains(list, "h2") {
			return errors.New(list)
		}
		return nil
	})
	join("n1", "node", "10.9.0.12:8774")

	snap := front.ec2("create-snapshot", "--volume-id", vol, "--query", "SnapshotId")
	front.ec2("wait", "snapshot-completed", "--snapshot-ids", snap)
	id := front.ec2("run-instances", "--image-id", simImage(front), "--instance-type", "t2.nano", "--query",
		"Instances[0].InstanceId")
	front.await("running", id)
	front.terminate(id)
	front.ec2("delete-volume", "--volume-id", vol)
	front.eventually("the volume's files are gone", func() error {
		if _, err := os.Stat(filepath.Join(volumes, vol)); !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("%s is there: %v", vol, err)
		}
		return nil
	})
}

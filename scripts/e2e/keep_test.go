package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// A file written without sync is in an instance of a copy of the guest's image after the original was deleted,
// and again after a full backup is restored into an empty directory.
func TestFileSurvivesCopyAndRestore(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	tiny := h.ok(h.eucad, "image", "import", "--dir", h.dir, "--name", "tiny", h.tiny)
	key, group := h.access(h.Dir)
	g := h.newGuest(tiny, key, group)
	check := g.writeUnsynced()

	available := func(image string) {
		h.says("available", "describe-images", "--image-ids", image, "--query", "Images[0].State")
	}
	original := h.ec2("create-image", "--instance-id", g.id, "--name", "original", "--query", "ImageId")
	available(original)
	copied := h.ec2("copy-image", "--source-image-id", original, "--source-region", "eucad-1", "--name", "copy",
		"--query", "ImageId")
	available(copied)
	snapshot := h.ec2("describe-images", "--image-ids", original, "--query",
		"Images[0].BlockDeviceMappings[0].Ebs.SnapshotId")
	h.ok(h.eucad, "instance", "terminate", "--yes", "--dir", h.dir, "--force", g.id)
	h.await("terminated", g.id)
	h.ec2("deregister-image", "--image-id", original)
	h.ec2("delete-snapshot", "--snapshot-id", snapshot)
	h.ec2("deregister-image", "--image-id", tiny)
	g = h.newGuest(copied, key, group)
	check(g)

	// This file is only on the instance's volume.
	boot := g.bootID()
	g.sh("echo " + boot + " >/root/later; sync")
	out := h.ok(h.eucad, "backup", "--dir", h.dir, "--to", filepath.Join(h.Dir, "backups"))
	backup := out[strings.LastIndex(out, "\n")+1:]
	h.stop(syscall.SIGTERM)
	h.ok(h.eucad, "purge", "--dir", h.dir, "--yes")
	if err := os.RemoveAll(h.dir); err != nil {
		t.Fatal(err)
	}
	t.Log(h.ok(h.eucad, "restore", "--dir", h.dir, "--take-over", backup))
	h.start()
	h.ok(h.eucad, "restore", "--dir", h.dir, "--confirm", "--yes")
	g.up()
	if got := g.sh("cat /root/later"); got != boot || g.bootID() == boot {
		t.Errorf("the restored volume has %q, want %q in a new boot", got, boot)
	}
	check(h.newGuest(copied, key, group))
	h.ok(h.eucad, "check", "--dir", h.dir, "--deep")
}

package e2e

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"eucad/scripts/browser"
	"eucad/scripts/tier"
)

// In Chromium, a new operator pulls one image and uploads another, and launches each with the form's defaults. The
// command on each instance's page logs in with the downloaded key. The guests run on different hosts, because their
// routers see different source addresses.
func TestEmptyCloudToSSH(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	l := newLab(t, "pair")
	front := l.front("first")
	b := openConsole(t, front)
	b.Open("/instances/launch")
	b.Inspect("first-1-empty")

	mirror := mirrorTinyAsDebian(l, front)
	pull := func() {
		b.Follow("Pull image")
		b.Choose("Image", "debian-12")
		b.Fill("Mirror", mirror)
		b.Inspect("first-2-pull")
		b.Follow("Pull")
	}
	// The first attempt finds a full disk, and must leave it as it was.
	front.ok("sh", "-ec", `cd /run/eucad; cp -a images /run/before
		mount -t tmpfs -o size=1m small images; cp -a /run/before/. images`)
	pull()
	b.Await(`[aria-label="Imports"]`, "failed")
	b.Has("is full")
	b.Inspect("first-2-full")
	front.ok("sh", "-ec", "cd /run/eucad; diff -r /run/before images; umount images")
	pull()
	b.Inspect("first-3-pulling")
	b.Await(`[aria-label="Imports"]`, "verified the sha512 checksum")

	front.ok("eucad", "node", "cordon", "second")
	b.Open("/instances/launch")
	b.Fill("Name", "web")
	b.Fill("User data", "#!/bin/sh\nsed -i '/^root:/{p;s/root/debian/}' /etc/passwd") // the catalog's user
	b.Toggle("Allow SSH from my address")
	b.Await(".notice", "no way to log in")
	b.Inspect("first-4-warning")
	b.Toggle("Allow SSH from my address")
	b.Until(`!document.querySelector("#form .notice")`)
	b.Inspect("first-5-launch")
	b.Follow("Launch")
	b.Inspect("first-6-key")
	key := b.Download("Download")
	if err := os.Rename(key, filepath.Join(l.dir, filepath.Base(key))); err != nil {
		t.Fatal(err)
	}
	b.Follow("Continue")
	logInAsShown(b, front, l.dir)
	b.Inspect("first-7-instance")

	uploadTiny(b, l)
	front.ok("eucad", "node", "uncordon", "second")
	front.ok("eucad", "node", "cordon", "first")
	b.Open("/images?source=Own")
	b.Follow("Launch")
	b.Follow("Launch") // with the same key
	logInAsShown(b, front, l.dir)
}

// mirrorTinyAsDebian serves the tiny guest on a host's loopback until the lab ends, and returns the mirror's URL.
func mirrorTinyAsDebian(l *lab, m *machine) string {
	const address = "127.0.0.1:8099"
	m.ok("sh", "-ec", `dir=$1/cloud.debian.org/images/cloud/bookworm/latest
		mkdir -p "$dir" && cd "$dir"
		cp "$2" debian-12-genericcloud-amd64.qcow2
		sha512sum *.qcow2 >SHA512SUMS
		busybox httpd -p "$3" -h "$1" >/dev/null 2>&1`, "sh", filepath.Join(l.dir, "mirror"), l.tiny, address)
	return "http://" + address
}

// uploadTiny uploads a file that is no disk, and then the tiny guest.
func uploadTiny(b *browser.Browser, l *lab) {
	upload := func(name, file string) {
		b.Open("/images/upload")
		b.ChooseFiles("Disk image", file)
		b.Fill("Name", name)
		b.Inspect("first-8-upload")
		b.Follow("Upload")
	}
	bad := filepath.Join(l.dir, "error-page.qcow2")
	if err := os.WriteFile(bad, []byte("<html>Not found</html>"), 0o600); err != nil {
		l.t.Fatal(err)
	}
	upload("broken", bad)
	b.Await(`[aria-label="Imports"]`, "failed")
	upload("tiny", l.tiny)
	b.Await(`[aria-label="Images"]`, "tiny")
	b.Inspect("first-9-images")
}

// logInAsShown runs the command on an instance's page in dir, and checks which guest answers.
func logInAsShown(b *browser.Browser, m *machine, dir string) {
	b.Await("pre", "ssh -i")
	id, command := path.Base(b.Path()), browser.Eval[string](b, `document.querySelector("pre").textContent`)
	m.eventually("SSH logs in to "+id, func() error {
		out, err := m.try("env", "-C", dir, "sh", "-ec", command+" -o BatchMode=yes -o IdentitiesOnly=yes "+
			"-o ConnectTimeout=20 -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null imds meta-data/instance-id")
		if err != nil || !strings.Contains(out, id) {
			return fmt.Errorf("%s: %v: %s", command, err, out)
		}
		return nil
	})
}

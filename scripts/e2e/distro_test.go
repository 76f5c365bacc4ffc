package e2e

import (
	"flag"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"eucad/roles/config"
	"eucad/scripts/tier"
)

var debian13Command = flag.String("debian13.command", "scripts/test", "what TestTestsOnDebian13 runs in the checkout")

// debian13Lab starts a head and so many other servers with Debian 13.
func debian13Lab(t *testing.T, others int) *lab {
	t.Helper()
	needs(t)
	t.Setenv("EUCAD_LAB_ROOT", inDir(t, "", "../image/trixie --server"))
	return newLab(t, servers(others))
}

// enterpriseLinux turns a server of debian13Lab into a stand-in for Enterprise Linux.
func (l *lab) enterpriseLinux(name string) *machine {
	l.t.Helper()
	m := l.server(name)
	m.give("testdata/enterprise-linux.sh", "/root/enterprise-linux.sh")
	m.ok("bash /root/enterprise-linux.sh")
	return m
}

// guestOnNode launches a guest on another server than the head.
func (l *lab) guestOnNode() guest {
	l.t.Helper()
	front := l.front("head")
	front.ok("eucad", "node", "cordon", "head")
	key, group := front.access(l.dir)
	return front.newGuest(front.ok("eucad", "image", "import", "--name", "tiny", l.tiny), key, group)
}

const setUpHead = "eucad setup --peer-listen 10.77.0.1:8774 --public-routing head --mesh off"

// The real RPM is installed by hand and deleted. Setup, install, upgrade, rollback and uninstall must work without it.
func TestEnterpriseLinux(t *testing.T) {
	tier.Require(t, tier.Site)
	l := debian13Lab(t, 1)
	head, node := l.enterpriseLinux("head"), l.enterpriseLinux("n1")
	head.give(inDir(t, l.dir, `EUCAD_BINARY=$1 ../package --rpm $0`, needs(t).eucad), "/root/first.rpm")
	head.give(inDir(t, l.dir, `EUCAD_VERSION=$1 ../package --rpm $0`, nextVersion), "/root/next.rpm")

	head.ok("dnf -y install ./first.rpm && rm first.rpm && echo '# a secret' >>/etc/eucad/eucad.conf")
	head.fails("mv /usr/bin/qemu-img .; trap 'mv qemu-img /usr/bin' EXIT; eucad doctor", "dnf install qemu-img",
		"ok .*/usr/libexec/qemu-kvm", "fix: systemctl start virtqemud.socket virtsecretd.socket virtlogd.socket")
	head.ok(setUpHead)
	head.ok("systemctl is-active virtsecretd.socket && ! systemctl is-active libvirtd.socket")

	// This site has chosen the other layout for its node, whose libvirt also lacks the secret driver.
	node.ok(`dnf -y install libvirt-daemon-kvm && systemctl disable virtqemud.socket virtsecretd.socket &&
		systemctl enable libvirtd.socket && rm /usr/lib/*/libvirt/connection-driver/libvirt_driver_secret.so`)
	head.ok("eucad install n1")
	node.ok("systemctl is-active libvirtd.socket && ! systemctl is-enabled virtqemud.socket")
	node.ok("! grep 'a secret$' /etc/eucad/eucad.conf")
	const contents = "rpm -q eucad; for o in dump requires recommends scripts; do rpm -q --$o eucad | grep .; done"
	if original, rebuilt := head.ok(contents), node.ok(contents); rebuilt != original {
		t.Errorf("the rebuilt package differs:\n%s", cmp.Diff(original, rebuilt))
	}
	head.fails("eucad doctor --cloud; false", "instances with a TPM can run here",
		"n1: .*TPM cannot run here: libvirt's secret driver.*dnf install libvirt-daemon-driver-secret")

	g := l.guestOnNode()
	node.ok("pgrep -u qemu qemu-kvm")
	g.sh("touch /run/same-boot")
	upgradeRPMs(head, node)
	g.sh("ls /run/same-boot")

	g.from.terminate(g.id)
	head.ok("eucad uninstall --yes n1")
	node.ok("! rpm -q eucad && ! ls -d /{etc,var/lib,var/cache,usr/bin}/eucad 2>/dev/null | grep .")
	head.ok("systemctl disable --now eucad && eucad purge --yes && dnf -y remove eucad")
}

// upgradeRPMs upgrades two hosts that have no package file, and rolls them back.
func upgradeRPMs(head, node *machine) {
	head.t.Helper()
	have := func(version string) {
		head.t.Helper()
		for _, m := range []*machine{head, node} {
			m.ok("rpm -q eucad-" + version)
		}
		if list := head.ok("eucad node list"); strings.Count(list, " "+version+" ") != 2 {
			head.t.Fatalf("not both hosts run %s:\n%s", version, list)
		}
	}
	node.ok("rm -r /var/cache/eucad")
	head.ok("rm -r /var/cache/eucad; cp /etc/dnf/dnf.conf .; echo exclude=eucad >>/etc/dnf/dnf.conf")
	head.fails("eucad upgrade next.rpm", `head: .*\n.*excludes`, "nothing was changed") // its turn is last
	have(config.Version)
	head.ok("cp dnf.conf /etc/dnf && eucad upgrade next.rpm")
	have(nextVersion)

	node.ok("mv /var/cache/eucad/eucad-" + config.Version + ".rpm .") // now the node's is
	head.fails("eucad upgrade --rollback", "n1: it has no package from before", "nothing was changed")
	have(nextVersion)
	node.ok("mv eucad-*.rpm /var/cache/eucad")
	head.ok("eucad upgrade --rollback && grep 'a secret$' /etc/eucad/eucad.conf")
	have(config.Version)
}

// Without Debian's packages, scripts/up installs with dnf, pulls a catalog image, and needs no AWS CLI.
func TestUpOnEnterpriseLinux(t *testing.T) {
	tier.Require(t, tier.Site)
	mirror := debianMirror(t)
	l := debian13Lab(t, 0)
	m := l.enterpriseLinux("head")
	inDir(t, l.dir, `tar -cf $0/checkout.tar -C ../.. scripts store/base/distro -C $1 cloud.debian.org`, mirror)
	m.give(l.dir+"/checkout.tar", "checkout.tar")
	m.give(needs(t).eucad, "eucad")
	// The server has no network, so this Go only delivers the binary. TestUpOnDebian13 compiles.
	m.ok(`tar -xf checkout.tar && ! command -v aws && cd /usr/local/bin &&
		printf '#!/bin/sh\n[ $1 = build ] || exec echo go9\ninstall /root/eucad build/eucad' >go && chmod +x go`)
	for _, want := range []string{"installing libvirt-daemon-kvm", "waiting for SSH"} {
		out, err := m.within(3*patience, "EUCAD_IMAGE_MIRROR=/root scripts/up")
		if err != nil || !strings.Contains(out, want) || !strings.Contains(out, "first-key.pem debian@") {
			t.Fatalf("scripts/up: %v, want %q:\n%s", err, want, out)
		}
	}
	m.ok("test $(pgrep -c qemu-kvm) = 1 && scripts/up --down && ! pgrep qemu-kvm")
}

func TestPackageOnDebian13(t *testing.T) {
	tier.Require(t, tier.Site)
	l := debian13Lab(t, 1)
	head := l.server("head")
	head.give(deb(t), "/tmp/eucad.deb")
	head.ok("apt-get install /tmp/eucad.deb && rm /tmp/eucad.deb && systemctl mask --now libvirtd.{socket,service}")
	head.fails(setUpHead, "cannot start libvirt.*masked")
	head.ok("systemctl unmask libvirtd.{socket,service} && " + setUpHead + " && eucad install n1")
	head.tells("n1: node: instances with a TPM can run here", "doctor", "--cloud")
	g := l.guestOnNode()

	_, next := nextPackage(t)
	head.give(next, "/tmp/next.deb")
	head.fails("apt-mark hold eucad; eucad upgrade /tmp/next.deb", "head: .*Held", "nothing was changed")
	head.ok("apt-mark unhold eucad && eucad upgrade /tmp/next.deb && eucad upgrade --rollback")
	g.sh("echo >/flushed; sync")
	g.from.terminate(g.id)
	head.ok("eucad uninstall --yes n1")
}

func TestUpOnDebian13(t *testing.T) {
	tier.Require(t, tier.Site)
	dir := freshSystem(t, "trixie", upPackages)
	t.Setenv("SHARED_GOCACHE", inDir(t, dir, "go env GOCACHE"))
	timeUp(t, dir, "current")
}

// scripts/test installs all that it needs on a fresh Debian 13, and leaves nothing out.
func TestTestsOnDebian13(t *testing.T) {
	tier.Require(t, tier.Install)
	dir := freshSystem(t, "trixie",
		`. scripts/lib.sh; packages() { echo "$@"; }; packages jq; unit_packages; libvirt_packages`)
	t.Setenv("SHARED_GOCACHE", inDir(t, dir, "go env GOCACHE"))
	inDir(t, dir, `cd $0/current; . scripts/test.d/run.sh; GOBIN=$0 go install $gotestsum; go mod download # for the mirror
		git init -q; git config gc.auto 0 # which would delete objects while they are copied
		git add -A; git -c user.name=test -c user.email=test@example.com commit -qm checkout`)
	out, err := exec.CommandContext(t.Context(), "testdata/fresh-debian", "up", dir, dir+"/current",
		*debian13Command).CombinedOutput()
	t.Logf("%s", out)
	if err != nil || strings.Contains(string(out), "PARTIAL") {
		t.Errorf("%s failed or left tests out: %v", *debian13Command, err)
	}
}

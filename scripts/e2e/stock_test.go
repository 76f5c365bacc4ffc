package e2e

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"image/jpeg"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// TestStockHost installs the package on an ordinary Debian server, with KVM, AppArmor, systemd, cgroups and the
// kernel's WireGuard, and follows one instance through what such a host does to it.
func TestStockHost(t *testing.T) {
	tier.Require(t, tier.Stock)
	s := bootStockServer(t)
	var g guest
	if !s.step("install and launch", func(*testing.T) { g = s.installAndLaunch() }) {
		return
	}
	for _, step := range []struct {
		name string
		run  func(*testing.T, guest)
	}{
		{"confinement", s.confinement},
		{"hot plug and snapshot", s.hotPlug},
		{"screenshot", s.screenshot},
		{"restart of eucad", s.restartService},
		{"load balancer", func(t *testing.T, _ guest) { balancerUnderSystemd(t, s.site, s.machine) }},
		{"restart of the public interface", s.restartInterface},
		{"nftables", s.nftables},
		{"Docker", s.docker},
		{"ufw", s.ufw},
		{"site network", s.siteNetwork},
		{"firewalld", s.firewalld},
		{"reboot of the instance", s.rebootInstance},
		{"live migration", s.liveMigration},
		{"reboot of the host", s.rebootHost},
	} {
		s.step(step.name, func(t *testing.T) { step.run(t, g) })
	}
	denied := s.ok("journalctl -q _TRANSPORT=audit + _TRANSPORT=kernel | grep 'apparmor=.DENIED' || true")
	if denied != "" {
		t.Errorf("AppArmor denied:\n%s", denied)
	}
}

func (s *stockServer) installAndLaunch() guest {
	s.install()
	return s.site.newGuest(s.setUp(""))
}

func (s *stockServer) install() {
	s.give(deb(s.t), "eucad.deb")
	s.give(s.lab.tiny, "tiny.qcow2")
	s.ok("apt-get install -y ./eucad.deb")
	s.ok("virsh capabilities") // libvirt probes QEMU once, which is slow here
}

// setUpOneZone starts the cloud of configtest.OneZone.
const setUpOneZone = "eucad setup --region eucad-1 --zones 1 --aws-names off "

// setUp starts a cloud with more options, and returns what a launch needs.
func (s *stockServer) setUp(options string) (image, key, group string) {
	s.ok(setUpOneZone + "--peer-listen " + stockLAN + ":8774 --public-routing head --public-interface eno1.100 " + options)
	s.ok("eucad doctor")
	return s.prepareLaunch()
}

func (s *stockServer) prepareLaunch() (image, key, group string) {
	image = s.ok("eucad image import tiny.qcow2 --name tiny")
	s.credentials()
	s.site.env = append(s.site.env, s.env...)
	key, group = s.site.access(s.lab.dir)
	return image, key, group
}

func (s *stockServer) confinement(t *testing.T, g guest) {
	qemu := s.ok("p=/proc/$(cat /run/libvirt/qemu/" + g.id + ".pid); " +
		"tr '\\0' ' ' <$p/cmdline; cat $p/attr/current $p/cgroup")
	for _, want := range []string{"-accel kvm", `"vhost":true`, "(enforce)", "/machine.slice/"} {
		if !strings.Contains(qemu, want) {
			t.Errorf("QEMU does not run with %s:\n%s", want, qemu)
		}
	}
	if flags := g.sh("grep -m1 ^flags /proc/cpuinfo"); strings.Contains(flags+" ", " svm ") {
		t.Errorf("the guest has nested virtualisation: %s", flags)
	}
	s.hasNetwork(g)
}

func (s *stockServer) hotPlug(t *testing.T, g guest) {
	cloud, line := s.site, rand.Text()
	vol := cloud.volume(g.id, "--size", "1")
	g.attach(vol, "/dev/sdf")
	g.put(vol, 7, line)
	snapshot := cloud.ec2("create-snapshot", "--volume-id", vol, "--query", "SnapshotId")
	cloud.completed(snapshot)
	restored := cloud.volume(g.id, "--snapshot-id", snapshot)
	g.attach(restored, "/dev/sdg")
	if got := g.get(restored, 7); got != line {
		t.Errorf("the snapshot has %q, want %q", got, line)
	}

	subnet := cloud.ec2("describe-instances", "--instance-ids", g.id, "--query", "Reservations[0].Instances[0].SubnetId")
	eni := cloud.ec2("create-network-interface", "--subnet-id", subnet, "--query", "NetworkInterface.NetworkInterfaceId")
	attachment := cloud.ec2("attach-network-interface", "--network-interface-id", eni, "--instance-id", g.id,
		"--device-index", "1", "--query", "AttachmentId")
	g.sh("until ip addr show eth1 2>&1 | grep -q 'inet '; do sleep 1; done")

	g.detach(vol)
	g.detach(restored)
	cloud.ec2("detach-network-interface", "--attachment-id", attachment)
	cloud.available(vol)
	cloud.available(restored)
	g.sh("while [ -e " + diskOf(vol) + " -o -e /sys/class/net/eth1 ]; do sleep 1; done")
	s.ok("! journalctl -u eucad | grep level=ERROR")
}

func (s *stockServer) screenshot(t *testing.T, g guest) {
	picture, err := base64.StdEncoding.DecodeString(s.site.ec2("get-console-screenshot", "--instance-id", g.id,
		"--query", "ImageData"))
	if err == nil {
		_, err = jpeg.Decode(bytes.NewReader(picture))
	}
	if err != nil {
		t.Errorf("the screenshot is no JPEG: %v", err)
	}
}

func (s *stockServer) restartService(t *testing.T, g guest) {
	boot := g.bootID()
	s.ok("systemctl restart eucad")
	g.sh("echo >/root/flushed; sync")
	if g.bootID() != boot {
		t.Error("the guest was restarted")
	}
	s.eventually("eucad answers", inService(s.machine, "stock"))
}

func (s *stockServer) rebootInstance(t *testing.T, g guest) {
	check := g.writeUnsynced()
	s.site.ec2("reboot-instances", "--instance-ids", g.id)
	check(g)
}

// liveMigration moves the guest to a second node and back. There its packets cross the kernel's WireGuard.
func (s *stockServer) liveMigration(t *testing.T, g guest) {
	s.ok("./second.sh")
	defer s.try("eucad node uncordon stock; systemctl stop second")
	s.eventually("the second node joins", inService(s.machine, "second"))
	s.migrateBothWays(t, g, "second")
}

func (s *stockServer) migrateBothWays(t *testing.T, g guest, other string) {
	boot, line := g.bootID(), rand.Text()
	g.sh("echo " + line + " >/dev/in-memory")
	for _, move := range [][2]string{{"stock", other}, {other, "stock"}} {
		if out, err := s.within(2*patience, "eucad node drain --live "+move[0]); err != nil {
			t.Fatalf("drain %s: %v\n%s", move[0], err, out)
		}
		if node := nodeOf(s.machine, g.id); node != move[1] {
			t.Fatalf("the instance is on %s, want %s", node, move[1])
		}
		g.up()
		if got := g.sh("echo >/root/flushed; sync; cat /dev/in-memory"); got != line || g.bootID() != boot {
			t.Errorf("on %s the guest's memory has %q, want %q", move[1], got, line)
		}
		s.hasNetwork(g)
		s.ok("eucad node uncordon " + move[0])
	}
	var device, peer string
	var received, sent int
	transfer := s.ok("wg show all transfer")
	if fmt.Sscan(transfer, &device, &peer, &received, &sent); received == 0 || sent == 0 {
		t.Errorf("the kernel's WireGuard carried nothing: %q", transfer)
	}
}

func (s *stockServer) rebootHost(t *testing.T, g guest) {
	check := g.writeUnsynced()
	before := s.serial.Len()
	console := func() string { return s.serial.String()[before:] }
	s.try("systemctl reboot") // the connection may drop first
	s.site.eventually("the host restarts", func() error {
		if !strings.Contains(console(), "Linux version") {
			return fmt.Errorf("its console ends with %q", console()[max(len(console())-500, 0):])
		}
		return nil
	})
	if strings.Contains(console(), "Waiting for guest") {
		t.Errorf("libvirt-guests held up the shutdown:\n%s", console())
	}
	// The old connection is dead, and would take a minute to notice.
	s.site.try("ssh", "-F", s.sshConfig(), "-O", "exit", "stock")
	s.connect()
	s.eventually("eucad answers", inService(s.machine, "stock"))
	s.site.await("running", g.id)
	if now := s.site.guest(g.id, g.key); now.public != g.public || now.private != g.private {
		t.Fatalf("addresses %s and %s, want %s and %s", now.public, now.private, g.public, g.private)
	}
	check(g)
	s.hasNetwork(g)
}

package e2e

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// An selinuxTest follows two guests on an enforcing host.
type selinuxTest struct {
	*enforcingCloud
	linux     *tpmGuest // has a volume, UEFI variables, a TPM and a seed
	neighbour string    // is a boot sector on a cached image, and has the PCI card
}

const machinesDir = "/var/lib/eucad/node/machines/"

// TestSELinux runs guests under Debian 13's policy and eucad's module, and fails on any denial.
func TestSELinux(t *testing.T) {
	tier.Require(t, tier.Site)
	s := &selinuxTest{enforcingCloud: startEnforcingCloud(t)}
	s.step("self-test", func(t *testing.T) {
		out, err := s.within(3*patience, "eucad selftest --timeout 20m")
		if t.Log(out); err != nil || !regexp.MustCompile(`stock( +ok \S+){4} +skipped +ok`).MatchString(out) {
			t.Error("a check of the only node did not pass")
		}
	})
	s.step("load balancer", func(t *testing.T) { balancerUnderSystemd(t, s.site, s.machine) })
	s.step("direct kernel boot", s.directBoot)
	if s.step("launch", s.launch) && s.step("cached image and PCI device", s.launchNeighbour) {
		s.step("hot plug", func(t *testing.T) { s.hotPlug(t, s.linux.guest) })
		s.step("screenshot", func(t *testing.T) { s.screenshot(t, s.linux.guest) })
		s.step("restart of eucad", func(t *testing.T) { s.restartService(t, s.linux.guest) })
		s.step("wrong labels", s.wrongLabels)
		s.step("isolation", s.isolation)
		s.step("resume with its categories taken", s.takenCategories)
		s.step("to and from a node without SELinux", s.mixedNodes)
	}
	s.step("purge", s.purge)
	s.step("upgrade of a permissive host", s.upgradePermissive)
}

func (s *selinuxTest) run(image, instanceType string, more ...string) string {
	id := s.site.ec2(append([]string{"run-instances", "--image-id", image, "--instance-type", instanceType,
		"--key-name", "mine", "--security-group-ids", s.group, "--query", "Instances[0].InstanceId"}, more...)...)
	s.site.await("running", id)
	return id
}

// bootSector returns a disk that only halts the CPU.
func bootSector(t *testing.T) string {
	path, disk := filepath.Join(t.TempDir(), "halt.raw"), make([]byte, 1<<20)
	copy(disk, "\xfa\xf4\xeb\xfd") // cli; hlt; jmp to the hlt
	copy(disk[510:], "\x55\xaa")
	if err := os.WriteFile(path, disk, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// discard terminates a guest that ignores its power button.
func (s *selinuxTest) discard(id string) {
	s.site.ec2("terminate-instances", "--instance-ids", id)
	s.try("virsh destroy " + id)
	s.site.await("terminated", id)
}

// directBoot does not wait for the whole boot, whose console output takes minutes here.
func (s *selinuxTest) directBoot(*testing.T) {
	add := func(kind, name string) string {
		s.give(filepath.Join(filepath.Dir(s.lab.tiny), name), name)
		return " --" + kind + " " + s.ok("eucad image import --name", kind, "--kind", kind, name)
	}
	id := s.run(s.ok("eucad image import tiny.qcow2 --name direct"+add("kernel", "vmlinuz")+add("ramdisk", "initrd")),
		"plain.nano")
	defer s.discard(id)
	s.ok("until grep -q 'Command line: root=/dev/vda1' " + machinesDir + id + "/console.log; do sleep 2; done")
}

func (s *selinuxTest) launch(t *testing.T) {
	// The server's emulator aborts when a nested guest runs OVMF. libvirt and QEMU treat its stand-in alike.
	s.give("testdata/stock/seabios.json", "/usr/share/qemu/firmware/00-seabios.json")
	out := s.ok("eucad image import tiny.qcow2 --name linux --tpm --nocloud")
	image := regexp.MustCompile(`ami-\w+`).FindString(out) // beside a notice that the disk has no UEFI loader
	userData := rand.Text()
	g := s.site.guest(s.run(image, "plain.nano", "--hibernation-options", "Configured=true", "--user-data", userData),
		s.key)
	g.up()
	s.linux = newTPMGuest(g)
	g.sh("grep -q " + userData + " /dev/vdb")
	s.hasNetwork(g)
	s.prints("ps -o label= -C swtpm", s.contextOf(g.id))
	s.prints("ls -l /proc/$(cat /run/libvirt/qemu/"+g.id+".pid)/fd", "/nvram.fd")
}

func (s *selinuxTest) launchNeighbour(t *testing.T) {
	s.ok("modprobe vfio-pci; cd /sys/bus/pci; echo vfio-pci >devices/" + selinuxCard + "/driver_override; " +
		"echo " + selinuxCard + " >drivers_probe; eucad setup --pci-devices card=" + selinuxCard)
	s.prints("! eucad doctor", "setsebool -P virt_use_vfio on")
	s.ok("setsebool virt_use_vfio on")
	s.site.text("s3 mb s3://disks")
	s.site.text("s3 cp", bootSector(t), "s3://disks/halt.raw")
	image := s.site.ec2("register-image", "--name", "stored", "--image-location", "disks/halt.raw", "--query", "ImageId")
	s.site.says("available", "describe-images", "--image-ids", image, "--query", "Images[0].State")
	s.neighbour = s.run(image, "card.nano")
	s.prints("virsh dumpxml "+s.neighbour, "queues='2'")
	s.prints("ls -l /proc/$(cat /run/libvirt/qemu/"+s.neighbour+".pid)/fd", "/dev/vfio/", "/var/lib/eucad/images/")
}

func (s *selinuxTest) wrongLabels(*testing.T) {
	s.ok("restorecon -RF /var/lib/eucad /run/libvirt/eucad /var/lib/libvirt/swtpm")
	s.prints("eucad doctor", "have the right SELinux labels")

	// As a restore from a copy without labels leaves them.
	s.ok("chcon -R system_u:object_r:var_lib_t:s0 /var/lib/eucad/node /run/libvirt/eucad/* /var/lib/libvirt/swtpm/*")
	s.prints("! eucad doctor", "wrong SELinux labels", "has var_lib_t:s0 instead of", "run eucad setup-selinux")
	s.prints("eucad setup-selinux", "up to date; labels repaired")
	s.prints("eucad doctor", "have the right SELinux labels")
	s.newDenials() // caused by the wrong labels
	s.linux.check("the repair")

	s.prints("! eucad doctor --dir /srv/other", "module is outdated")
}

const tpmState = "/var/lib/libvirt/swtpm/*/tpm2/tpm2-00.permall"

func (s *selinuxTest) isolation(t *testing.T) {
	linux, neighbour := s.contextOf(s.linux.id), s.contextOf(s.neighbour)
	for path, owner := range map[string]string{
		"/run/libvirt/eucad/vol-*." + s.linux.id: linux,
		machinesDir + s.linux.id + "/seed.iso":   linux,
		machinesDir + s.linux.id + "/nvram.fd":   linux,
		tpmState:                                 linux,
		machinesDir + s.neighbour + "/*.qcow2":   neighbour,
		machinesDir + s.linux.id + "/tpm.json":   "",
		"/var/lib/eucad/eucad.sock":              "",
	} {
		for _, context := range []string{linux, neighbour} {
			if got := s.canOpen(context, path); got != (context == owner) {
				t.Errorf("%s can open %s: %t", context, path, got)
			}
		}
	}
	s.prints("eucad doctor", "SELinux denied in the last hour", "svirt_t {")
}

func (s *selinuxTest) takenCategories(t *testing.T) {
	id, before, checkPCR := s.linux.id, s.contextOf(s.linux.id), s.linux.extendPCR()
	s.site.hibernate(id)
	if _, err := s.try("ls " + tpmState); err == nil && s.canOpen(s.contextOf(s.neighbour), tpmState) {
		t.Error("a guest can open the TPM state of a stopped one")
	}
	s.discard(s.neighbour)
	s.ok(`echo "<domain type='kvm'><name>foreign</name><memory>16384</memory><os><type>hvm</type></os>` +
		`<seclabel type='static' model='selinux' relabel='yes'><label>` + before + `</label></seclabel></domain>" | ` +
		"virsh create --paused /dev/stdin")
	defer s.try("virsh destroy foreign")
	s.linux.guest = s.site.startAgain(id, s.key)
	s.linux.check("a resume")
	checkPCR("a resume")
	if s.contextOf(id) == s.contextOf("foreign") || s.canOpen(before, tpmState) {
		t.Errorf("the guest still has the categories of %s", before)
	}
}

// mixedNodes uses the second node of the stock server. It has no selinuxfs, so its eucad and libvirt see no SELinux.
func (s *selinuxTest) mixedNodes(t *testing.T) {
	s.ok("systemd-run -qP --wait -p SELinuxContext=system_u:system_r:lab_t:s0 bash /root/second.sh")
	defer s.try("eucad node uncordon stock; systemctl stop second")
	s.eventually("the second node joins", inService(s.machine, "second"))
	id, checkPCR := s.linux.id, s.linux.extendPCR()
	for _, how := range []string{"migration", "resume"} {
		for _, move := range [][2]string{{"stock", "second"}, {"second", "stock"}} {
			if how == "migration" {
				s.ok("eucad node drain --live " + move[0])
			} else {
				s.site.hibernate(id)
				s.ok("eucad node cordon " + move[0])
				s.linux.guest = s.site.startAgain(id, s.key)
			}
			if node := nodeOf(s.machine, id); node != move[1] {
				t.Fatalf("after a %s the instance is on %s, want %s", how, node, move[1])
			}
			s.linux.check(how + " to " + move[1])
			checkPCR(how + " to " + move[1])
			s.linux.sh("echo >/root/flushed; sync")
			s.ok("eucad node uncordon " + move[0])
		}
		s.contextOf(id)
	}
}

func (s *selinuxTest) purge(t *testing.T) {
	s.ok("systemctl stop eucad && eucad purge --yes")
	if left := s.ok("semodule -l | grep eucad; grep -rl eucad /etc/selinux; true"); left != "" {
		t.Errorf("purge left: %s", left)
	}
}

// upgradePermissive starts a guest without the module, so that libvirt chooses its label, as with earlier releases.
func (s *selinuxTest) upgradePermissive(t *testing.T) {
	const sitePolicy = "/etc/eucad/selinux-policy-installed"
	s.ok("setenforce 0; touch " + sitePolicy)
	s.start()
	s.give(bootSector(t), "halt.raw")
	id := s.run(s.ok("eucad image import halt.raw --name halt"), "plain.nano")
	before := s.contextOf(id)
	s.prints("rm "+sitePolicy+"; eucad doctor", "SELinux is permissive, and eucad's module is missing")

	s.prints("dpkg -i eucad.deb", "installed eucad's SELinux module")
	readsVolume := func() { // its BIOS does after a reset
		s.eventually("eucad answers", inService(s.machine, "stock"))
		reads := "virsh domblkstat " + id + " vda | grep rd_req"
		s.ok("was=$(" + reads + "); virsh reset " + id + `; while [ "$(` + reads + `)" = "$was" ]; do sleep 3; done`)
	}
	readsVolume()
	s.newDenials() // from before the upgrade
	s.ok("setenforce 1; systemctl restart eucad")
	readsVolume()
	s.prints("eucad doctor", "SELinux is enforcing, and eucad's module is loaded", "have the right SELinux labels")
	s.prints("ls -Z /run/libvirt/eucad", "svirt_image_t:"+strings.SplitN(before, ":", 4)[3]+" ")
	if s.contextOf(id) != before {
		t.Error("the guest was restarted")
	}
}

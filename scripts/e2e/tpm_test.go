package e2e

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
)

// Parts of TPM 2.0 commands, in hexadecimal.
const (
	tpmOwner    = "40000001"
	tpmIndex    = "01000001"
	tpmPassword = "00000009 40000009 0000 00 0000" // a session with the empty password
	tpmSize     = "001a"                           // of rand.Text
)

// tpm sends a command to the guest's TPM, and returns the response after its header.
func (g guest) tpm(tag string, fields ...string) []byte {
	g.from.t.Helper()
	command, err := hex.DecodeString(strings.ReplaceAll(tag+"00000000"+strings.Join(fields, ""), " ", ""))
	if err != nil {
		g.from.t.Fatal(err)
	}
	binary.BigEndian.PutUint32(command[2:], uint32(len(command)))
	out := g.sh(fmt.Sprintf("exec 3<>/dev/tpm0; echo %x | xxd -r -p >&3; dd bs=4096 count=1 status=none <&3 | xxd -p",
		command))
	response, err := hex.DecodeString(strings.Join(strings.Fields(out), ""))
	if err != nil || len(response) < 10 || binary.BigEndian.Uint32(response[6:]) != 0 {
		g.from.t.Fatalf("the TPM answers %x with %s", command, out)
	}
	return response[10:]
}

// A tpmGuest has a secret in an NV index of its TPM.
type tpmGuest struct {
	guest
	secret string
}

func newTPMGuest(g guest) *tpmGuest {
	// NV_DefineSpace, which fails if the TPM already has the index.
	g.tpm("8002", "0000012a", tpmOwner, tpmPassword, "0000 000e", tpmIndex, "000b 00020002 0000", tpmSize)
	s := &tpmGuest{guest: g}
	s.write()
	return s
}

// write replaces the secret, by NV_Write.
func (g *tpmGuest) write() {
	g.secret = rand.Text()
	g.tpm("8002", "00000137", tpmOwner, tpmIndex, tpmPassword, tpmSize, hex.EncodeToString([]byte(g.secret)), "0000")
}

// check compares the secret, by NV_Read, and then replaces it.
func (g *tpmGuest) check(after string) {
	g.from.t.Helper()
	g.up()
	got := g.tpm("8002", "0000014e", tpmOwner, tpmIndex, tpmPassword, tpmSize, "0000")
	if !strings.Contains(string(got), g.secret) {
		g.from.t.Fatalf("after %s the TPM has %q, want %q", after, got, g.secret)
	}
	g.write()
}

// extendPCR changes the TPM's volatile state, and returns a function that checks it.
func (g *tpmGuest) extendPCR() (check func(after string)) {
	const read = "cat /sys/class/tpm/tpm0/pcr-sha256/16"
	before := g.sh(read)
	g.tpm("8002", "00000182 00000010", tpmPassword, "00000001 000b", strings.Repeat("5a", 32))
	want := g.sh(read)
	return func(after string) {
		g.from.t.Helper()
		if got := g.sh(read); got != want || got == before {
			g.from.t.Errorf("after %s the PCR is %s, want %s (first %s)", after, got, want, before)
		}
	}
}

// tinyKernel writes the test guest's vmlinuz and initrd to dir.
func tinyKernel(t *testing.T, dir string) {
	t.Helper()
	if out, err := exec.Command("../image/tiny", "--kernel", dir).CombinedOutput(); err != nil {
		t.Fatalf("scripts/image/tiny: %v\n%s", err, out)
	}
}

// importWithTPM imports the test guest. Its disk has no UEFI loader, so the firmware is given the kernel in dir.
func importWithTPM(m *machine, disk, dir string) string {
	kernel := m.ok(m.eucad, "image", "import", "--name", "kernel", "--kind", "kernel", dir+"/vmlinuz")
	ramdisk := m.ok(m.eucad, "image", "import", "--name", "ramdisk", "--kind", "ramdisk", dir+"/initrd")
	return m.ok(m.eucad, "image", "import", "--name", "tpm", "--tpm", "--kernel", kernel, "--ramdisk", ramdisk, disk)
}

func TestTPMAcrossNodes(t *testing.T) {
	tier.Require(t, tier.Workloads)
	l := newLab(t, "pair")
	head := l.front("first")
	tinyKernel(t, l.dir)
	key, group := head.access(l.dir)
	head.ok("eucad", "node", "cordon", "second")
	g := newTPMGuest(head.newGuest(importWithTPM(head, l.tiny, l.dir), key, group))
	checkPCR := g.extendPCR()

	head.ok("eucad", "node", "uncordon", "second")
	head.ok("eucad", "instance", "migrate", g.id)
	if node := nodeOf(head, g.id); node != "second" {
		t.Fatalf("the instance is on %s", node)
	}
	g.check("a live migration")
	l.do("kill", "second")
	l.do("start", "second")
	g.check("a restart of eucad")
	checkPCR("a live migration and a restart of eucad")

	for _, name := range []string{"first", "second"} {
		found := l.host(name).ok("sh", "-c", "virsh -q secret-list; grep -rlF -D skip --exclude-dir=volumes "+
			"--exclude-dir=images "+g.secret+" /var/lib/libvirt /run/eucad; [ $? = 1 ]")
		if found != "" {
			t.Errorf("%s keeps the key or the plaintext: %s", name, found)
		}
	}

	g.write()
	g.sh("echo >/root/later; sync")
	l.do("crash", "second")
	head.eventually("the instance fails over", func() error {
		if node := nodeOf(head, g.id); node != "first" {
			return errors.New("it is on " + node)
		}
		return nil
	})
	g.check("the loss of its node")
	l.do("boot", "second")
	head.ok("eucad", "check")
	head.terminate(g.id)
	for _, name := range []string{"first", "second"} {
		head.eventually(name+" deletes the TPM", func() error {
			if left := l.host(name).ok("ls", "-A", "/var/lib/libvirt/swtpm"); left != "" {
				return errors.New(left)
			}
			return nil
		})
	}
}

func TestTPMInBackup(t *testing.T) {
	tier.Require(t, tier.Workloads)
	h := newHost(t)
	h.env = append(h.env, "EUCAD_DIR="+h.dir)
	tinyKernel(t, h.Dir)
	key, group := h.access(h.Dir)
	g := newTPMGuest(h.newGuest(importWithTPM(&h.machine, h.tiny, h.Dir), key, group))
	h.ec2("stop-instances", "--instance-ids", g.id)
	h.await("stopped", g.id)
	// A power failure can leave swtpm's file empty.
	h.ok("sh", "-c", "truncate -s 0 /var/lib/libvirt/swtpm/*/tpm2/*.permall")
	h.ec2("start-instances", "--instance-ids", g.id)
	h.await("running", g.id)
	g.guest = h.guest(g.id, key)
	g.check("a stop and start")
	g.sh("echo >/root/later; sync")

	out := h.ok(h.eucad, "backup", "--all", "--snapshot-volumes", "--to", filepath.Join(h.Dir, "backups"))
	backup, backupKey := out[strings.LastIndex(out, "\n")+1:], filepath.Join(h.Dir, "backup.key")
	h.ok("cp", filepath.Join(h.dir, "backup.key"), backupKey)
	h.stop(syscall.SIGTERM)
	h.ok(h.eucad, "purge", "--yes")
	if err, left := os.RemoveAll(h.dir), h.ok("ls", "-A", "/var/lib/libvirt/swtpm"); err != nil || left != "" {
		t.Fatalf("eucad purge left %q (%v)", left, err)
	}
	h.ok(h.eucad, "restore", "--key", backupKey, "--take-over", backup)
	h.start()
	h.ok(h.eucad, "restore", "--confirm", "--yes")
	g.check("a restore")
}

// TestStockTPM runs a TPM, and starts a machine for Secure Boot, under KVM, AppArmor and the package's systemd unit.
//
// OVMF's files hold SeaBIOS here: QEMU's emulation of SVM aborts if a guest writes CR8 while an interrupt is pending,
// as OVMF does. The other tests run OVMF itself, without KVM.
func TestStockTPM(t *testing.T) {
	tier.Require(t, tier.Stock)
	s := bootStockServer(t)
	s.ok("for code in /usr/share/OVMF/OVMF_CODE*; do cp /usr/share/seabios/bios-256k.bin $code; done")
	tinyKernel(t, s.lab.dir)
	kernel := s.lab.dir + "/vmlinuz"
	for _, path := range []string{kernel, s.lab.dir + "/initrd", loaderDisk(s.site, kernel)} {
		s.give(path, filepath.Base(path))
	}
	s.install()
	_, key, group := s.setUp("")

	s.step("TPM", func(t *testing.T) {
		g := newTPMGuest(s.site.newGuest(importWithTPM(s.machine, "tiny.qcow2", "."), key, group))
		s.ok("p=/proc/$(pidof swtpm); grep enforce $p/attr/current && grep machine.slice $p/cgroup")
		checkPCR := g.extendPCR()
		s.ok("systemctl restart eucad")
		s.eventually("eucad answers", inService(s.machine, "stock"))
		g.check("a restart of eucad")
		checkPCR("a restart of eucad")

		s.site.ec2("stop-instances", "--instance-ids", g.id)
		s.site.await("stopped", g.id)
		s.ok("rm -r /var/lib/libvirt/swtpm/* /var/lib/eucad/node/machines/*/tpm.json && systemctl restart eucad")
		s.eventually("eucad answers", inService(s.machine, "stock"))
		s.site.ec2("start-instances", "--instance-ids", g.id)
		s.site.await("running", g.id)
		g.guest = s.site.guest(g.id, key)
		g.check("a start from the database's copy")
		s.site.terminate(g.id)
	})
	s.step("protected variable store", func(t *testing.T) {
		image := s.ok("eucad image import --name secure --secure-boot vmlinuz.qcow2 2>/dev/null")
		id := s.site.ec2("run-instances", "--image-id", image, "--instance-type", "t2.nano",
			"--query", "Instances[0].InstanceId")
		s.site.await("running", id)
		s.ok("grep -qa 'smm=on.*property=secure,value=on' /proc/$(cat /run/libvirt/qemu/" + id + ".pid)/cmdline")
	})
	// Debian's profile denies every swtpm this file, which it does not need.
	s.ok("! journalctl -q _TRANSPORT=audit + _TRANSPORT=kernel | grep 'apparmor=.DENIED' | " +
		"grep -v '/etc/ssl/openssl.cnf.*comm=.swtpm'")
}

package e2e

import (
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"eucad/scripts/browser"
	"eucad/scripts/tier"
)

// An importLab is a cloud of two nodes, with the files of scripts/image/installer. Guests start on "second".
type importLab struct {
	*machine
	lab                    *lab
	files, dir, key, group string
}

func installerFiles(t *testing.T) string {
	build := exec.Command("../image/installer")
	build.Stderr = t.Output()
	out, err := build.Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(out))
}

func newImportLab(t *testing.T) *importLab {
	l := &importLab{lab: newLab(t, "pair")}
	l.machine, l.files, l.dir = l.lab.front("first"), installerFiles(t), t.TempDir()
	l.eventually("both nodes are in service", inService(l.machine, "first", "second"))
	l.ok("eucad", "node", "cordon", "first")
	_, l.group = l.access(l.dir)
	l.key = filepath.Join(l.dir, "rsa.pem")
	pem := l.ec2("create-key-pair", "--key-name", "rsa", "--query", "KeyMaterial")
	if err := os.WriteFile(l.key, []byte(pem+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return l
}

func (l *importLab) launch(image string) string {
	return l.ec2("run-instances", "--image-id", image, "--instance-type", "t3.nano", "--key-name", "rsa",
		"--security-group-ids", l.group, "--hibernation-options", "Configured=true", "--query", "Instances[0].InstanceId")
}

func (l *importLab) login(id string) guest {
	l.await("running", id)
	g := l.guest(id, l.key)
	g.up()
	return g
}

// drain live-migrates an instance to "first".
func (l *importLab) drain(id string) {
	l.ok("eucad", "node", "uncordon", "first")
	l.ok("eucad", "node", "drain", "second")
	l.eventually("the guest has moved", func() error {
		if on := nodeOf(l.machine, id); on != "first" {
			return errors.New("it is on " + on)
		}
		return nil
	})
}

func (l *importLab) volumeAt(id, device string) string {
	return l.ec2("describe-volumes", "--filters", "Name=attachment.instance-id,Values="+id,
		"Name=attachment.device,Values="+device, "--query", "Volumes[0].VolumeId")
}

// wantOutput waits until a command prints these words in the guest.
func (l *importLab) wantOutput(g guest, command, want string) {
	l.t.Helper()
	l.eventually(command+" prints "+want, func() error {
		if got, _ := g.ssh(g.public, command); strings.Join(strings.Fields(got), " ") != want {
			return errors.New(got)
		}
		return nil
	})
}

const listNICDrivers = "for n in /sys/class/net/eth*; do basename $(readlink $n/device/driver); done"

// A two-disk OVA that claims to be Windows boots on SATA and e1000e, reports a password, takes hot-plugged devices,
// live-migrates, hibernates, and switches to virtio.
func TestImportedMachine(t *testing.T) {
	tier.Require(t, tier.Workloads)
	t.Parallel()
	l := newImportLab(t)
	pack := exec.Command("sh", "-ec", `sed s/Debian_64/Windows2022_64/ ../../hyper/disk/ovf/testdata/virtualbox.ovf >$1/a.ovf
		cd $1; cp $2/disk.vmdk system.vmdk; seq 300000 | head -c 1048576 >data
		qemu-img convert -f raw -O vmdk -o subformat=streamOptimized data data.vmdk
		sha1sum --tag a.ovf *.vmdk >a.mf; tar -cf a.ova a.ovf *.vmdk a.mf; md5sum <data`, "sh", l.dir, l.files)
	sum, err := pack.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, sum)
	}
	id := l.launch(l.ok("eucad", "image", "import", "--name", "appliance", "--nocloud", filepath.Join(l.dir, "a.ova")))
	g := l.login(id)
	wantData := func(disk string) {
		t.Helper()
		l.wantOutput(g, "dd if=/dev/"+disk+" bs=1M count=1 iflag=direct status=none | md5sum", string(sum[:32])+" -")
	}
	// Linux names SATA disks in the order in which they answer.
	data := g.sh("ls /sys/devices/pci*/*/ata2/host*/target*/*/block")
	wantData(data)
	l.wantOutput(g, listNICDrivers+"; findfs LABEL=cidata; cat /sys/bus/usb/devices/*-1/product",
		"e1000e /dev/sr0 QEMU USB Tablet")
	const password = "pä55;word"
	printPassword(t, g, password)
	getPassword := []string{"get-password-data", "--instance-id", id, "--priv-launch-key", l.key,
		"--query", "PasswordData"}
	l.says(password, getPassword...)

	volume := l.volumeAt(id, "/dev/sdf")
	l.ec2Fails("IncorrectState", "detach-volume", "--volume-id", volume)
	l.ec2("modify-volume", "--volume-id", volume, "--size", "2")
	l.says("completed", "describe-volumes-modifications", "--query", "VolumesModifications[0].ModificationState")
	zone, subnet, _ := strings.Cut(l.ec2("describe-instances", "--instance-ids", id, "--query",
		"Reservations[0].Instances[0].[Placement.AvailabilityZone,SubnetId]"), "\t")
	extra := l.ec2("create-volume", "--availability-zone", zone, "--size", "1", "--query", "VolumeId")
	l.says("available", "describe-volumes", "--volume-ids", extra, "--query", "Volumes[0].State")
	l.ec2("attach-volume", "--volume-id", extra, "--instance-id", id, "--device", "/dev/sdg")
	nic := l.ec2("create-network-interface", "--subnet-id", subnet, "--query", "NetworkInterface.NetworkInterfaceId")
	attachment := l.ec2("attach-network-interface", "--network-interface-id", nic, "--instance-id", id,
		"--device-index", "1", "--query", "AttachmentId")
	l.wantOutput(g, listNICDrivers+"; cat /sys/block/vda/serial", "e1000e e1000e "+strings.Replace(extra, "-", "", 1))

	g.sh("echo kept >/tmp/memory")
	l.drain(id)
	l.ec2("detach-network-interface", "--attachment-id", attachment)
	l.wantOutput(g, listNICDrivers, "e1000e")
	l.ec2("stop-instances", "--instance-ids", id, "--hibernate")
	l.await("stopped", id)
	l.ec2Fails("IncorrectInstanceState", "modify-instance-attribute", "--instance-id", id, "--ena-support")
	l.ec2("start-instances", "--instance-ids", id)
	g = l.login(id)
	l.wantOutput(g, "cat /tmp/memory", "kept")
	wantData(data)

	g.sh("seq 15000 >/dev/ttyS0") // the password scrolls out of the console output
	l.ec2("stop-instances", "--instance-ids", id)
	l.await("stopped", id)
	l.ec2("modify-instance-attribute", "--instance-id", id, "--ena-support")
	l.ec2("start-instances", "--instance-ids", id)
	g = l.login(id)
	wantData("vdb")
	l.wantOutput(g, listNICDrivers, "virtio_net")
	l.says(password, getPassword...)

	b := openConsole(t, l.machine)
	b.Open("/instances/" + id)
	b.Follow("Get Windows password")
	b.ChooseFiles("Private key", filepath.Join(l.dir, "key.pem"))
	b.Await("#password", "not an unencrypted RSA key")
	b.ChooseFiles("Private key", l.key)
	b.Await("#password", password)
	b.Inspect("windows-password")
	l.terminate(id)
}

// printPassword imitates a Windows launch agent. The guest has no program that encrypts.
func printPassword(t *testing.T, g guest, password string) {
	key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(g.sh("imds meta-data/public-keys/0/openssh-key")))
	if err != nil {
		t.Fatal(err)
	}
	public := key.(ssh.CryptoPublicKey).CryptoPublicKey().(*rsa.PublicKey)
	//lint:ignore SA1019 EC2's clients expect this padding
	encrypted, err := rsa.EncryptPKCS1v15(rand.Reader, public, []byte(password))
	if err != nil {
		t.Fatal(err)
	}
	g.sh(`printf 'Password: <Password>\n%s\n</Password>\n' ` + base64.StdEncoding.EncodeToString(encrypted) +
		" >/dev/ttyS0")
}

// A user answers an installer on the console's screen, boots the installed disk, and launches an image of it.
func TestInstallFromISO(t *testing.T) {
	tier.Require(t, tier.Workloads)
	t.Parallel()
	l := newImportLab(t)
	b := openConsole(t, l.machine)
	l.ec2("enable-serial-console-access")
	const facts = "cat /name; test -d /sys/firmware/efi && echo uefi; ls /sys/block"
	for n, tt := range []struct{ name, firmware, hardware, installed, launched string }{
		{"one", "--uefi=false", "virtio", "one sr0 vda", "one vda"},
		{"two", "--uefi", "emulated", "two uefi sda sr0", "two uefi sda"},
	} {
		id := l.launch(l.ok("eucad", "image", "import", "--name", tt.name, "--kind", "iso", tt.firmware,
			"--hardware", tt.hardware, filepath.Join(l.files, "install.iso")))
		l.tells("installer: ready", "instance", "console", id)
		if n == 0 { // the CD follows its instance
			l.drain(id)
		}
		b.Open("/instances/" + id + "/screen")
		b.Until(`!document.querySelector("#ctrl-alt-del").disabled`) // noVNC drops keys during its handshake
		browser.Eval[bool](b, `document.querySelector("#display canvas").focus(), true`)
		b.Type(tt.name + "\r")
		l.wantOutput(l.login(id), facts, tt.installed)
		b.Open("/images")

		l.ec2("stop-instances", "--instance-ids", id)
		l.await("stopped", id)
		image := l.ec2("create-image", "--instance-id", id, "--name", "installed-"+tt.name, "--query", "ImageId")
		l.says("available", "describe-images", "--image-ids", image, "--query", "Images[0].State")
		clone := l.launch(image)
		l.wantOutput(l.login(clone), facts, tt.launched)
		l.terminate(id, clone)
	}
}

package e2e

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// The server's card has two functions in one IOMMU group, as a GPU with audio has: an NVMe disk and QEMU's edu.
const nvmeFunction, eduFunction = "0000:01:00.0", "0000:01:00.1"

const sysfs = "/sys/bus/pci/devices/"

func (s *stockServer) bindVFIO(address string) {
	s.ok("modprobe vfio-pci; a=" + address + "; cd " + sysfs + "$a; echo vfio-pci >driver_override; " +
		"[ ! -e driver ] || echo $a >driver/unbind; echo $a >/sys/bus/pci/drivers_probe")
}

// TestStockPassthrough gives KVM guests a card of the stock server, through its kernel's VFIO and an emulated IOMMU.
func TestStockPassthrough(t *testing.T) {
	tier.Require(t, tier.Stock)
	medium, onCard := filepath.Join(t.TempDir(), "nvme.raw"), rand.Text()
	if err := os.WriteFile(medium, append([]byte(onCard+"\n"), make([]byte, 1<<20)...)[:1<<20], 0o600); err != nil {
		t.Fatal(err)
	}
	s := bootStockServerWith(t, "intel_iommu=on", "-device intel-iommu,intremap=on,caching-mode=on "+
		"-device pcie-root-port,id=rp,chassis=1 -drive if=none,id=medium,format=raw,file="+medium+
		" -device nvme,bus=rp,addr=0.0,multifunction=on,serial=card,drive=medium -device edu,bus=rp,addr=0.1")
	contains := func(got, want string) {
		t.Helper()
		if !strings.Contains(got, want) {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}

	s.install()
	contains(s.ok("! eucad doctor --pci-devices card="+nvmeFunction), nvmeFunction+" is not bound to vfio-pci")
	s.bindVFIO(nvmeFunction)
	contains(s.ok("! eucad doctor"), "is not offered to guests, and shares its IOMMU group with "+eduFunction)
	s.bindVFIO(eduFunction)
	s.ok(`echo '[{"Name": "card.nano", "CPUs": 1, "MemoryMiB": 256, "Devices": {"Model": "card", "Count": 1}}]' ` +
		">/etc/eucad/types.json")
	image, key, group := s.setUp("--types /etc/eucad/types.json --pci-devices card=" + nvmeFunction)
	site := s.site
	run := []string{"run-instances", "--image-id", image, "--instance-type", "card.nano", "--key-name", "mine",
		"--security-group-ids", group, "--query", "Instances[0].InstanceId"}
	useCard := func(id string) {
		t.Helper()
		site.await("running", id)
		g := site.guest(id, key)
		g.up()
		contains(g.sh("cat "+sysfs+"*.1/device"), "0x11e8") // edu
		contains(g.sh("head -n 1 /dev/nvme0n1"), onCard)
		onCard = rand.Text()
		g.sh("echo " + onCard + " | dd of=/dev/nvme0n1 conv=fsync")
		contains(site.ok("head", "-n", "1", medium), onCard)
	}

	first := site.ec2(run...)
	useCard(first)
	site.ec2Fails("InsufficientInstanceCapacity", run...)
	s.ok("systemctl kill --kill-who=main -s KILL eucad; systemctl restart eucad")
	s.eventually("eucad answers", inService(s.machine, "stock"))
	site.ec2Fails("InsufficientInstanceCapacity", run...)
	contains(s.ok("eucad node list"), "card:1/1")
	useCard(first)
	site.terminate(first)

	t.Log("the next guest waits while a process that eucad does not know has the group")
	s.ok("systemd-run -u holder sh -c 'exec sleep infinity <$(ls /dev/vfio/[0-9]*)'")
	second := site.ec2(run...)
	s.ok("until journalctl -u eucad | grep -q '" + nvmeFunction + " is still in use'; do sleep 2; done; " +
		"systemctl stop holder")
	useCard(second)
	site.terminate(second)

	t.Log("no guest gets a card that was not reset")
	s.ok("echo >" + sysfs + nvmeFunction + "/reset_method")
	third := site.ec2(run...)
	site.await("terminated", third)
	contains(site.ec2("describe-instances", "--instance-ids", third, "--query",
		"Reservations[0].Instances[0].StateReason.Message"), nvmeFunction+" could not be reset")

	s.ok("echo 1 >" + sysfs + nvmeFunction + "/remove")
	contains(s.ok("! eucad doctor"), nvmeFunction+" is missing")
	s.ok("! journalctl -q _TRANSPORT=audit + _TRANSPORT=kernel | grep 'apparmor=.DENIED'")
}

// A display with audio has only a bus reset, which sysfs refuses. A hook slows its guest's start, as pinning does.
func TestStockGPUWithAudio(t *testing.T) {
	tier.Require(t, tier.Stock)
	const display, audio = "0000:01:00.0", "0000:01:00.1"
	s := bootStockServerWith(t, "intel_iommu=on", "-device intel-iommu,intremap=on,caching-mode=on "+
		"-device pcie-root-port,id=rp,chassis=1 -device bochs-display,bus=rp,addr=0.0,multifunction=on,romfile= "+
		"-device ich9-intel-hda,bus=rp,addr=0.1")
	s.install()
	s.bindVFIO(display)
	s.bindVFIO(audio)
	s.ok("cd " + sysfs + display + " && grep -x bus reset_method && ! echo 1 >reset")
	s.ok(`mkdir -p /etc/libvirt/hooks; cd /etc/libvirt/hooks
		printf '#!/bin/sh\ncase $1.$2 in i-*.start) echo $1 >>/run/starts; sleep 130; esac\n' >qemu
		chmod +x qemu; systemctl restart libvirtd
		echo '[{"Name": "card.nano", "CPUs": 1, "MemoryMiB": 256, "Devices": {"Model": "card", "Count": 1}}]' \
			>/etc/eucad/types.json`)
	image, key, group := s.setUp("--types /etc/eucad/types.json --pci-devices card=" + display)
	id := s.site.ec2("run-instances", "--image-id", image, "--instance-type", "card.nano", "--key-name", "mine",
		"--security-group-ids", group, "--query", "Instances[0].InstanceId")
	time.Sleep(130 * time.Second)
	s.site.await("running", id)
	if got := s.ok("cat /run/starts"); got != id {
		t.Errorf("libvirt started %q, want %s once", got, id)
	}
	g := s.site.guest(id, key)
	g.up()
	g.sh("grep 0x0380 " + sysfs + "*.0/class && grep 0x0403 " + sysfs + "*.1/class")
}

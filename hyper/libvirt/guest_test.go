package libvirt

import (
	"context"
	"encoding/binary"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"eucad/hyper"
	"eucad/hyper/hypertest"
	"eucad/hyper/libvirt/libvirttest"
	"eucad/scripts/tier"
)

// boot starts m with a guest, removes it when the test ends, and waits until the guest is ready.
func boot(t *testing.T, d *Driver, m *hyper.Machine, guest hypertest.Guest) {
	t.Helper()
	m.MemoryMiB, m.Kernel, m.Initrd = 160, guest.Kernel, guest.Initrd
	m.Cmdline = "no_timer_check " + guest.Cmdline // that check fails on a busy host
	if err := d.Apply(t.Context(), *m); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.Remove(context.Background(), m.ID) })
	hypertest.AwaitConsole(t, d, m.ID, hypertest.Ready, 1)
}

// The guest has the pvpanic driver, and is set to reboot after a panic.
func TestPanicIsLeftToTheGuest(t *testing.T) {
	t.Parallel()
	dm := libvirttest.NewPrivate(t)
	d, m, guest := open(t, dm), machine(dm.Dir), hypertest.NewGuest(t)
	guest.Cmdline += " do=panic panic=-1"
	boot(t, d, &m, guest)
	hypertest.AwaitConsole(t, d, m.ID, "Kernel panic", 1)
	hypertest.AwaitConsole(t, d, m.ID, hypertest.Ready, 2)
	if all, err := d.List(t.Context()); err != nil || len(all) != 1 || all[0].State != hyper.Running {
		t.Errorf("List = %+v, %v; want one running machine", all, err)
	}
}

// The udev rule of docs/use/instances.md, run by the real udevd, names volumes as EC2's NVMe disks are named.
func TestDocumentedUdevRule(t *testing.T) {
	t.Parallel()
	udevadm, err := exec.LookPath("udevadm")
	if err != nil {
		tier.Missing(t, "udev is not installed")
	}
	page, err := os.ReadFile("../../docs/use/instances.md")
	if err != nil {
		t.Fatal(err)
	}
	rules := regexp.MustCompile(`(?m)^ *(KERNEL==.*)$`).FindAllString(string(page), -1)
	files := map[string][]byte{"/etc/udev/rules.d/70-volumes.rules": []byte(strings.Join(rules, "\n") + "\n")}
	libraries, err := exec.Command("ldd", udevadm).Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range append(regexp.MustCompile(`/\S+`).FindAllString(string(libraries), -1), udevadm) {
		if files[path], err = os.ReadFile(path); err != nil {
			t.Fatal(err)
		}
	}
	dm := libvirttest.NewPrivate(t)
	guest := hypertest.NewGuest(t).With(t, dm.Dir, `mkdir -p /run
ln -s `+udevadm+` /sbin/systemd-udevd
/sbin/systemd-udevd --daemon --resolve-names=never
`+udevadm+` trigger --subsystem-match=block --action=add --settle
for link in /dev/disk/by-id/*; do echo "$link is $(readlink -f "$link")."; done
echo listed`, files)

	mbr := make([]byte, 1<<20) // one Linux partition
	mbr[446+4], mbr[510], mbr[511] = 0x83, 0x55, 0xaa
	binary.LittleEndian.PutUint32(mbr[446+8:], 64)
	binary.LittleEndian.PutUint32(mbr[446+12:], 64)
	data := hyper.Disk{ID: "vol-0123456789abcdef0", Path: filepath.Join(dm.Dir, "data"), Format: "raw", Target: "vdb"}
	if err := os.WriteFile(data.Path, mbr, 0o600); err != nil {
		t.Fatal(err)
	}
	d, m := open(t, dm), machine(dm.Dir)
	m.Disks = append(m.Disks, data)
	boot(t, d, &m, guest)
	console := hypertest.AwaitConsole(t, d, m.ID, "listed", 1)
	const link = "/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_vol"
	for _, want := range []string{
		link + m.ID[2:] + " is /dev/vda.",
		link + "0123456789abcdef0 is /dev/vdb.",
		link + "0123456789abcdef0-part1 is /dev/vdb1.",
	} {
		if !strings.Contains(console, want) {
			t.Errorf("the console lacks %q:\n%s", want, console)
		}
	}
}

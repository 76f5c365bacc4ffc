package libvirt

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"eucad/hyper"
	"eucad/hyper/hypertest"
	"eucad/hyper/libvirt/libvirttest"
	"eucad/scripts/tier"
)

// A UEFI guest with the most ports boots a loader that Microsoft's keys do not cover. The boot
// entry that its firmware made follows it in a live migration, and to a start on another host.
func TestUEFI(t *testing.T) {
	t.Parallel()
	if found, _ := filepath.Glob("/usr/share/qemu/firmware/*edk2*"); len(found) == 0 {
		tier.Missing(t, "ovmf is not installed")
	}
	dm := libvirttest.NewPrivate(t)
	d, guest := open(t, dm), hypertest.NewGuest(t)
	other, here, there := moves(t, dm, guest)
	for _, m := range []*hyper.Machine{&here, &there} {
		m.UEFI, m.Kernel, m.Initrd, m.MemoryMiB, m.MaxDevices = true, "", "", 256, 40+15
	}
	esp := t.TempDir()
	loader, err := os.ReadFile(guest.Kernel) // signed by Debian only
	err = errors.Join(err, os.MkdirAll(esp+"/EFI/BOOT", 0o700), os.WriteFile(esp+"/EFI/BOOT/BOOTX64.EFI", loader, 0o600))
	err = errors.Join(err, qemuImg(t.Context(), "convert", "-n", "--target-is-zero", "-O", "raw", "fat:"+esp,
		"nbd+unix:///"+here.Disks[0].ID+"?socket="+here.Disks[0].Path))
	if err := errors.Join(err, d.Apply(t.Context(), here)); err != nil {
		t.Fatal(err)
	}
	console := hypertest.AwaitConsole(t, d, here.ID, "BdsDxe: starting", 1)
	if strings.Contains(console, "Access Denied") {
		t.Fatalf("the loader does not start:\n%s", console)
	}
	hasBootEntry := func(d *Driver, when string) {
		t.Helper()
		entry := strings.Join(strings.Split("UEFI Misc Device", ""), "\x00") // UTF-16
		store, err := os.ReadFile(filepath.Join(d.machineDir(here.ID), nvramFile))
		if err != nil || !bytes.Contains(store, []byte(entry)) {
			t.Fatalf("%s the variables have no boot entry for the disk (%v)", when, err)
		}
	}
	hasBootEntry(d, "after the first boot")

	migrate(t, d, other, there)
	hasBootEntry(other, "after a live migration")

	there.Power = hyper.Cut
	if err := errors.Join(other.Apply(t.Context(), there), d.Remove(t.Context(), here.ID)); err != nil {
		t.Fatal(err)
	}
	if here.NVRAM, err = other.NVRAM(here.ID); err != nil {
		t.Fatal(err)
	}
	t.Logf("the variables take %d bytes", len(here.NVRAM))
	here.Disks = nil // so the firmware cannot make the entry again
	if err := d.Apply(t.Context(), here); err != nil {
		t.Fatal(err)
	}
	hasBootEntry(d, "after a start on another host")
}

func TestRestoreNVRAM(t *testing.T) {
	t.Parallel()
	d, err := New(Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	m := machine("")
	path := filepath.Join(d.machineDir(m.ID), nvramFile)
	saved := func(content []byte) []byte {
		t.Helper()
		err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600))
		packed, rerr := d.NVRAM(m.ID)
		if err != nil || rerr != nil {
			t.Fatal(err, rerr)
		}
		return packed
	}
	m.UEFI, m.NVRAM = true, saved([]byte("older"))
	saved([]byte("newer"))
	err = d.restoreNVRAM(m)
	if got, _ := os.ReadFile(path); err != nil || string(got) != "newer" {
		t.Errorf("the host's own variables became %q, %v", got, err)
	}
	os.Remove(path)
	m.NVRAM = m.NVRAM[:len(m.NVRAM)-1]
	if err := d.restoreNVRAM(m); !errors.Is(err, hyper.ErrInvalid) || exists(path) {
		t.Errorf("restoring damaged variables = %v; want ErrInvalid and no file", err)
	}
}

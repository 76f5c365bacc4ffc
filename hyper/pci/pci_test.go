package pci

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

const gpu, audio, other = "0000:01:00.0", "0000:01:00.1", "0000:02:00.0"

// newHost builds the files of a host whose GPU shares group 7 with its audio function and a bridge. It then runs a
// script in the directory of devices. TestStockPassthrough in scripts/e2e has a real kernel.
func newHost(t *testing.T, script string) Host {
	t.Helper()
	dir := t.TempDir()
	out, err := exec.Command("sh", "-ec", `root=$0 gpu=$1 audio=$2 other=$3 tables=$0/sys/firmware/acpi/tables
		mkdir -p $root/sys/bus/pci/devices $root/7/devices $root/dev/vfio $root/proc $tables
		cd $root/sys/bus/pci/devices
		bind() { ln -sfn $2 $1/driver; }
		add() { mkdir $1 $root/7/devices/$1; echo $2 >$1/class; ln -s $root/7 $1/iommu_group; bind $1 $3; }
		add 0000:00:01.0 0x060400 pcieport; add $gpu 0x030000 vfio-pci; add $audio 0x040300 vfio-pci
		touch $gpu/reset $root/dev/vfio/7
		`+script, dir, gpu, audio, other).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return Host(dir)
}

// Parts of scripts for newHost.
const (
	busReset   = "echo bus >$gpu/reset_method; "
	audioApart = "mkdir -p $root/8/devices; mv $root/7/devices/$audio $root/8/devices; " +
		"ln -sfn $root/8 $audio/iommu_group; "
)

func TestProblems(t *testing.T) {
	const noGroup = "rm $gpu/iommu_group; "
	for script, want := range map[string]string{
		"rm -r $gpu":                   gpu + " is missing",
		noGroup:                        "enable VT-d",
		noGroup + "touch $tables/DMAR": "add intel_iommu=on",
		noGroup + "echo ro amd_iommu=off >$root/proc/cmdline": "remove amd_iommu=off",
		"echo vfio-noiommu >$root/7/name":                     "needs an IOMMU",
		"bind $gpu nouveau":                                   "set-override " + gpu,
		"bind $audio snd_hda_intel":                           "set-override " + audio,
		"rm $gpu/reset":                                       "cannot be reset between tenants",
		"add $other 0x010802 nvme":                            other + ", which the host has",
		"add $other 0x010802 vfio-pci":                        other + ", which cannot be reset",
		"add $other 0x060000 k10temp":                         other + ", which the host has",
		busReset + audioApart + "bind $audio snd":             "reset only together with " + audio + ", which is not bound",
		busReset + "add 0000:01:01.0 0x060400 x":              "reset only together with 0000:01:01.0, which the host has",
	} {
		if _, p := newHost(t, script).Inspect(gpu, []string{gpu}); p == nil || !strings.Contains(p.Error()+p.Fix, want) {
			t.Errorf("%s: %#v, want %s", script, p, want)
		}
	}
	if _, p := newHost(t, "").Inspect(gpu, []string{gpu, audio}); !strings.Contains(fmt.Sprint(p), "also offered") {
		t.Errorf("two devices of one group: %v", p)
	}
}

func TestResetCoversTheGroup(t *testing.T) {
	h := newHost(t, "add $other 0x010802 vfio-pci; touch $other/reset")
	g, p := h.Inspect(gpu, nil)
	if p != nil || !slices.Equal(g.Functions, []string{gpu, audio, other}) {
		t.Fatal(g, p)
	}
	if err := h.Reset(g); err != nil || h.read(devicesDir, gpu, "reset")+h.read(devicesDir, other, "reset") != "11" {
		t.Errorf("not every card was reset; error %v", err)
	}
	os.Remove(h.path(devicesDir, other, "reset"))
	if p, ok := errors.AsType[*Problem](h.Reset(g)); !ok || p.Address != other {
		t.Errorf("a failed reset gives %v", p)
	}
}

func TestDiscoverOmitsTheConsole(t *testing.T) {
	h := newHost(t, "bind $gpu nouveau; bind $audio snd; add $other 0x030000 ast; echo 1 >$other/boot_vga")
	if got := h.Discover(); !slices.Equal(got, []string{gpu}) {
		t.Errorf("found %v, want only %s", got, gpu)
	}
}

func TestFunctions(t *testing.T) {
	for script, want := range map[string][]string{
		"add $other 0x060000 none; rm $other/driver":   {gpu, audio}, // AMD's dummy host bridge
		"add $other 0x060000 vfio-pci":                 {gpu, audio},
		audioApart + busReset:                          {gpu, audio},
		audioApart + "echo flr bus >$gpu/reset_method": {gpu},
	} {
		if g, p := newHost(t, script).Inspect(gpu, nil); p != nil || !slices.Equal(g.Functions, want) {
			t.Errorf("%s: %v, %v; want %v", script, g.Functions, p, want)
		}
	}
	if _, p := newHost(t, audioApart+busReset).Inspect(gpu, []string{gpu, audio}); p == nil {
		t.Error("a device is usable whose reset would hit another guest's")
	}
}

func TestCardID(t *testing.T) {
	h := newHost(t, "for a in $gpu $audio; do echo 0x10de >$a/vendor; echo 0x20b0 >$a/device; done; mkdir $audio/physfn")
	for address, want := range map[string]string{gpu: "10de:20b0", audio: "", other: ""} {
		if got := h.CardID(address); got != want {
			t.Errorf("%s has the ID %q, want %q", address, got, want)
		}
	}
}

func TestLimits(t *testing.T) {
	const bar32GiB, ports = "0x0000004000000000 0x00000047ffffffff 0x000000000014220c", "0x3000 0x307f 0x40101"
	for _, tt := range []struct {
		bar         string
		bits, cards int
		want        string
	}{
		{bar32GiB, 39, 1, "[]"},
		{bar32GiB, 39, 2, "[{1 true their BARs need over 64 GiB, and this CPU's 39 address bits leave 64 GiB}]"},
		{bar32GiB, 46, 16, "[]"},
		{ports, 39, 10, "[]"},
		{ports, 39, 16, "[{10 false more would exhaust its I/O ports}]"},
	} {
		h := newHost(t, fmt.Sprintf(`printf '0x0 0x0 0x0\n%s\n' >$gpu/resource
			printf 'address sizes\t: %d bits physical, 48 bits virtual\n' >$root/proc/cpuinfo`, tt.bar, tt.bits))
		g, _ := h.Inspect(gpu, nil)
		if got := fmt.Sprint(h.Limits(slices.Repeat([]Group{g}, tt.cards))); got != tt.want {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}

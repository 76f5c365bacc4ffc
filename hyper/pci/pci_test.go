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

package host

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"eucad/hyper/pci"
	"eucad/store/cloud"
)

func TestDoctorRecognizesGPUs(t *testing.T) {
	root := t.TempDir()
	out, err := exec.Command("sh", "-ec", `mkdir $0/proc; echo 'address sizes : 39 bits physical' >$0/proc/cpuinfo
		for n in 1 2 3; do
			a=0000:0$n:00.0; mkdir -p $0/$n/devices/$a $0/sys/bus/pci/devices/$a; cd $0/sys/bus/pci/devices/$a
			ln -s $0/$n iommu_group; ln -s vfio-pci driver; echo 0x10de >vendor; echo 0x27b8 >device; : >reset
			echo 0x800000000 0xfffffffff 0x14220c >resource
		done`, root).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	devices, _ := cloud.ParseNodeDevices("ada=01:00.0,ada=02:00.0")
	got := fmt.Sprint(checkPCI(pci.Host(root), devices))
	for _, want := range []string{"the ada devices suit EC2's g6 and gr6 types", "add l4=0000:03:00.0",
		"a UEFI guest can use at most 1 of the ada devices"} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q in %s", want, got)
		}
	}
}

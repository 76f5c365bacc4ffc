package libvirt

import (
	"os/exec"
	"strings"
	"testing"

	"eucad/hyper"
	"eucad/scripts/tier"
)

// Emulated guests get no enlightenments, so only libvirt's schema and parser check them here.
func TestWindowsDomainIsValid(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("virsh"); err != nil {
		tier.Missing(t, "virsh is not installed")
	}
	x := qemuDomain("kvm", hyper.Machine{ID: "windows", UUID: "ec200000-0000-4000-8000-000000000001", CPUs: 2,
		MemoryMiB: 512, Hardware: hyper.Hardware{Windows: true}}, "/machine")
	x.Type, x.OS.Type.Arch = "test", "i686" // all that libvirt's in-process test driver has
	text, err := x.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	virsh := exec.Command("virsh", "-c", "test:///default", "define --validate /dev/stdin; dumpxml windows")
	virsh.Stdin = strings.NewReader(text)
	out, err := virsh.CombinedOutput()
	for _, want := range []string{"<stimer state='on'/>", "'hypervclock' present='yes'", "offset='utc'", "'tablet'"} {
		if err != nil || !strings.Contains(string(out), want) {
			t.Fatalf("error = %v, want %s in:\n%s", err, want, out)
		}
	}
}

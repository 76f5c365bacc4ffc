package admin

import (
	"regexp"
	"testing"

	"eucad/store/cloud"
)

func TestDoctorNamesMachineFamilies(t *testing.T) {
	t.Parallel()
	nodes := []cloud.Node{
		{Name: "el", Zone: "a", MachineTypes: []string{"pc-q35-rhel9.4.0"}},
		{Name: "d13", Zone: "a", MachineTypes: []string{"pc-q35-10.0", "pc-q35-7.2"}},
		{Name: "d12", Zone: "a", MachineTypes: []string{"pc-q35-7.2"}},
		{Name: "xen", Zone: "a"},
		{Name: "far", Zone: "b", MachineTypes: []string{"pc-q35-rhel9.4.0"}},
	}
	if found := machineTypeFindings(nodes[1:]); len(found) != 0 {
		t.Errorf("with one family in each zone: %v", found)
	}
	found := machineTypeFindings(nodes)
	for n, want := range []string{"of d12, d13 cannot .* on el, .*-7.2$", "of el cannot .* on d12, d13, .*rhel9.4.0$"} {
		if len(found) != 2 || !regexp.MustCompile(want).MatchString(found[n].What) {
			t.Errorf("found %v, want %q", found, want)
		}
	}
}

package plan

import (
	"testing"

	"eucad/store/cloud"
)

func TestCommonMachineTypes(t *testing.T) {
	t.Parallel()
	hosts, _ := NewHosts(cloud.Site{}, []cloud.Node{
		{Name: "a", Zone: "mixed", MachineTypes: []string{"10.0", "9.2", "7.2", "7.1"}},
		{Name: "b", Zone: "mixed", MachineTypes: []string{"7.2", "7.1"}},
		{Name: "c", Zone: "mixed"}, // Xen, or an older eucad
		{Name: "d", Zone: "new", MachineTypes: []string{"10.0", "9.2"}},
		{Name: "e", Zone: "families", MachineTypes: []string{"10.0", "7.2"}},
		{Name: "f", Zone: "families", MachineTypes: []string{"rhel9.6.0", "rhel9.4.0"}},
		{Name: "g", Zone: "families", MachineTypes: []string{"7.2"}},
		{Name: "h", Zone: "families", MachineTypes: []string{"rhel9.4.0"}},
		{Name: "i", Zone: "families"},
		{Name: "j", Zone: "disjoint", MachineTypes: []string{"4.2"}},
		{Name: "k", Zone: "disjoint", MachineTypes: []string{"11.0"}},
	}, nil)
	want := map[string]string{"a": "7.2", "b": "7.2", "c": "7.2", "d": "10.0", "e": "7.2", "f": "rhel9.4.0", "g": "7.2",
		"h": "rhel9.4.0", "i": "", "j": "", "k": ""}
	for name, want := range want {
		if got := hosts[name].MachineType; got != want {
			t.Errorf("node %s: got %q, want %q", name, got, want)
		}
	}
}

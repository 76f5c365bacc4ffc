package cloud

import (
	"slices"
	"strings"
)

// DefaultType is the type of an instance that names none, as on EC2.
const DefaultType = "m1.small"

// Types is the table of instance types. The zero value is empty.
type Types struct {
	builtin bool   // it equals ec2Types, which is parsed on first use
	own     []Type // otherwise; sorted by name
}

// A Type is an instance type: what its instances get.
type Type struct {
	Name      string
	CPUs      int
	MemoryMiB int
	Arch      string // "x86_64"
	Burstable bool
	Current   bool // of the current generation

	DisksGiB  []int64 // of its instance store: ephemeral0, and so on
	AutoDisks bool    // instances get these without a mapping, like NVMe disks on EC2

	Hypervisor string // KVM or Xen, if a site wants it on those nodes alone

	Devices      Devices
	GPU          GPU
	GPUWorkloads []string // "graphics", "ml-ai"; only built-in types have them
}

// Runs reports whether the type can boot an image of an architecture.
func (t Type) Runs(arch string) bool { return (t.Arch == "arm64") == (arch == "arm64") }

// RunsOn returns a Fault unless instances of the type run on the hypervisor that they need ("": any).
func (t Type) RunsOn(hypervisor string) error {
	if t.Devices.Count > 0 && hypervisor == Xen {
		return Faultf("InvalidParameterCombination", "The type '%s' has PCI devices, which Xen guests cannot use.", t.Name)
	}
	if t.Hypervisor != "" && hypervisor != "" && t.Hypervisor != hypervisor {
		return Faultf("InvalidParameterCombination", "Instances of type '%s' run on %s, and this one needs %s.", t.Name,
			t.Hypervisor, hypervisor)
	}
	return nil
}

// MaxInterfaces returns how many network interfaces an instance may have. It
// follows EC2's table for general-purpose types ("Maximum IP addresses per
// network interface") by number of CPUs.
func (t Type) MaxInterfaces() int {
	switch {
	case t.CPUs <= 1:
		return 2
	case t.CPUs <= 2:
		return 3
	case t.CPUs <= 8:
		return 4
	case t.CPUs <= 48:
		return 8
	}
	return 15
}

// AutoDiskGiB returns the space that every instance of the type takes on its node.
func (t Type) AutoDiskGiB() int64 {
	if !t.AutoDisks {
		return 0
	}
	return int64(len(t.DisksGiB)) * t.DisksGiB[0] // such disks have one size
}

// NewTypes returns EC2's instance types.
func NewTypes() *Types { return &Types{builtin: true} }

func (t *Types) list() []Type {
	if t.builtin {
		all, _ := ec2Types()
		return all
	}
	return t.own
}

func findType(sorted []Type, name string) (int, bool) {
	return slices.BinarySearchFunc(sorted, name, func(t Type, name string) int { return strings.Compare(t.Name, name) })
}

// Get returns the type of this name, and whether there is one.
func (t *Types) Get(name string) (Type, bool) {
	all := t.list()
	if at, ok := findType(all, name); ok {
		return all[at], true
	}
	return Type{}, false
}

// All returns a copy of the types, sorted by name.
func (t *Types) All() []Type { return slices.Clone(t.list()) }

// Names returns the names of all types, sorted.
func (t *Types) Names() []string {
	names := make([]string, len(t.list()))
	for n, typ := range t.list() {
		names[n] = typ.Name
	}
	return names
}

// Add adds a type, or replaces the one of that name. Nobody else may be using t.
func (t *Types) Add(typ Type) {
	if t.builtin {
		*t = Types{own: t.All()}
	}
	if at, ok := findType(t.own, typ.Name); ok {
		t.own[at] = typ
	} else {
		t.own = slices.Insert(t.own, at, typ)
	}
}

package cloud

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"eucad/store/base/textfile"
)

// A typeEntry is one element of the --types file.
type typeEntry struct {
	Name            string
	CPUs, MemoryMiB int
	Arch            string  // optional
	DisksGiB        []int64 // optional
	Hypervisor      string  // optional
	Devices         Devices // optional
	GPU             GPU     // optional
}

const maxTypeDisks = minVolumes - 1 // beside the root device

var typeName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,31}\.[a-z0-9][a-z0-9-]{0,31}$`)

// LoadTypes returns EC2's instance types plus those of a JSON list. An entry replaces EC2's type of the
// same name.
func LoadTypes(f textfile.File) (*Types, error) {
	var entries []typeEntry
	doc, err := f.JSON(&entries)
	if err != nil {
		return nil, fmt.Errorf(`%w (example file: [{"Name": "x1.tiny", "CPUs": 1, "MemoryMiB": 256}])`, err)
	}
	t, seen := NewTypes(), map[string]int{}
	for i, e := range entries {
		if err := e.check(); err != nil {
			return nil, doc.At(i).Errorf("%w", err)
		}
		if first, ok := seen[e.Name]; ok {
			return nil, doc.At(i).Errorf("%s is defined twice, first on line %d", e.Name, doc.At(first).Line)
		}
		seen[e.Name] = i
		family, _, _ := strings.Cut(e.Name, ".")
		previous := func(o Type) bool { return !o.Current && strings.HasPrefix(o.Name, family+".") }
		t.Add(Type{Name: e.Name, CPUs: e.CPUs, MemoryMiB: e.MemoryMiB, Arch: cmp.Or(e.Arch, "x86_64"), DisksGiB: e.DisksGiB,
			Devices: e.Devices, GPU: e.GPU,
			Hypervisor: e.Hypervisor, Burstable: burstable(e.Name), Current: !slices.ContainsFunc(t.list(), previous)})
	}
	return t, nil
}

func (e typeEntry) check() error {
	switch {
	case !typeName.MatchString(e.Name):
		return fmt.Errorf("the name %q must have the form family.size, in lower-case letters and digits", e.Name)
	case e.CPUs < 1 || e.CPUs > 1024:
		return fmt.Errorf("%s has %d CPUs; the range is 1 to 1024", e.Name, e.CPUs)
	case e.MemoryMiB < 32 || e.MemoryMiB > 64<<20:
		return fmt.Errorf("%s has %d MiB of memory; the range is 32 MiB to 64 TiB", e.Name, e.MemoryMiB)
	case e.Hypervisor != "" && e.Hypervisor != KVM && e.Hypervisor != Xen:
		return fmt.Errorf("%s: Hypervisor must be kvm or xen, or omitted for both, not %q", e.Name, e.Hypervisor)
	case e.Arch != "" && e.Arch != "x86_64" && e.Arch != "arm64":
		return fmt.Errorf("%s: Arch must be x86_64 (the default) or arm64, not %q", e.Name, e.Arch)
	case len(e.DisksGiB) > maxTypeDisks || len(e.DisksGiB) > 0 && slices.Min(e.DisksGiB) < 1:
		return fmt.Errorf("%s: DisksGiB must list at most %d sizes of at least 1, not %v", e.Name, maxTypeDisks, e.DisksGiB)
	}
	return e.checkDevices()
}

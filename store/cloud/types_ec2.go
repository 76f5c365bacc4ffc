package cloud

import (
	_ "embed"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// scripts/gentypes writes this file, whose header gives its origin and its columns.
//
//go:embed types_ec2.txt
var ec2Table string

// ec2Types returns the built-in types by name, and at the same index the limits that AWS publishes for each.
var ec2Types = sync.OnceValues(func() ([]Type, []Share) { return ParseTypes(ec2Table, "x86_64") })

// ParseTypes reads a table that scripts/gentypes has written.
func ParseTypes(table, arch string) ([]Type, []Share) {
	size := strings.Count(table, "\n")
	types, shares := make([]Type, 0, size), make([]Share, 0, size)
	for line := range strings.Lines(table) {
		if line[0] == '#' {
			continue
		}
		f := strings.Fields(line)
		n := func(column int) uint64 {
			v, _ := strconv.ParseUint(f[column], 10, 64)
			return v
		}
		t := Type{Name: f[0], Current: f[1] == "c", CPUs: int(n(2)), MemoryMiB: int(n(3)), Arch: arch,
			Burstable: burstable(f[0]), AutoDisks: n(11) == 1}
		if n(9) > 0 {
			t.DisksGiB = slices.Repeat([]int64{int64(n(10))}, int(n(9)))
		}
		if len(f) > 12 {
			t.Devices, t.GPUWorkloads = Devices{Model: builtinPrefix + f[13], Count: int(n(12))}, strings.Split(f[15], ",")
			t.GPU = GPU{MemoryMiB: int(n(14)), Manufacturer: f[16], Name: strings.Join(f[17:], " ")}
		}
		types = append(types, t)
		shares = append(shares,
			Share{Network: n(4) * mbit, DiskBytes: Pace{n(5) * mbit, n(6) * mbit}, DiskOps: Pace{n(7), n(8)}})
	}
	return types, shares
}

package cloud

import (
	"cmp"
	"strings"
)

// A Share is what an instance may take of its host, beside memory. There are no
// credits to save for CPUs: what nobody else wants, it may have at any time.
type Share struct {
	CPU       int    // hundredths of one that it is sure to have while others want the CPUs, too
	Network   uint64 // bytes a second, of each interface and in each direction
	DiskBytes Pace   // of all volumes
	DiskOps   Pace   // reads and writes, of all volumes
}

// A Pace is so many a second: for as long as one likes, and at best, for half an hour
// a day.
type Pace struct{ Steady, Best uint64 }

// ShareOf returns what EC2 gives an instance of this type and with so many CPUs.
// Types of which AWS tells no figures, and an operator's own, have about what those
// of its general-purpose types are for each CPU.
// The device model tells a built-in GPU type from a site's own of the same name.
func ShareOf(typ string, cpus int, deviceModel string) Share {
	var s Share
	types, shares := ec2Types()
	if at, ok := findType(types, typ); ok && (types[at].GPUs() == 0 || types[at].Devices.Model == deviceModel) {
		s = shares[at]
	}
	s.CPU = 100 * cpus
	_, size, _ := strings.Cut(typ, ".")
	if percent, ok := baselines[size]; ok && burstable(typ) {
		s.CPU = percent * cpus
	}
	s.Network = cmp.Or(s.Network, uint64(cpus)*500*mbit)
	s.DiskBytes = cmp.Or(s.DiskBytes, Pace{uint64(cpus) * 1000 * mbit, uint64(cpus) * 1000 * mbit})
	s.DiskOps = cmp.Or(s.DiskOps, Pace{uint64(cpus) * 3000, uint64(cpus) * 3000})
	return s
}

// baselines are the percents of a CPU that burstable types are sure to have, by size
// (EC2 User Guide, "Key concepts for burstable performance instances").
var baselines = map[string]int{"nano": 5, "micro": 10, "small": 20, "medium": 20, "large": 30, "xlarge": 40,
	"2xlarge": 40}

// burstable reports whether the type of this name is.
func burstable(name string) bool {
	return strings.HasPrefix(name, "t") && !strings.HasPrefix(name, "t1.")
}

const mbit = 1_000_000 / 8 // bytes

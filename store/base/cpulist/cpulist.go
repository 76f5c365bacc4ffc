// Package cpulist reads and writes sets of CPUs in the list format of cpuset(7), such as 0-3,8.
package cpulist

import (
	"fmt"
	"strconv"
	"strings"
)

const maxCPUs = 8192 // Linux's largest NR_CPUS

// A List holds CPU numbers in ascending order, each once.
type List []int

// Parse reads a list that is not empty.
func Parse(text string) (List, error) {
	var chosen [maxCPUs]bool
	for part := range strings.SplitSeq(text, ",") {
		from, to, isRange := strings.Cut(strings.TrimSpace(part), "-")
		if !isRange {
			to = from
		}
		first, firstErr := strconv.ParseUint(from, 10, 16)
		last, lastErr := strconv.ParseUint(to, 10, 16)
		if firstErr != nil || lastErr != nil || first > last || last >= maxCPUs {
			return nil, fmt.Errorf("%q is not a list of CPU numbers, such as 4-15,20-31", text)
		}
		for cpu := first; cpu <= last; cpu++ {
			chosen[cpu] = true
		}
	}
	var l List
	for cpu, is := range chosen {
		if is {
			l = append(l, cpu)
		}
	}
	return l, nil
}

// String returns the list as the kernel prints it.
func (l List) String() string {
	var parts []string
	for len(l) > 0 {
		part, n := strconv.Itoa(l[0]), 1
		for n < len(l) && l[n] == l[0]+n {
			n++
		}
		if n > 1 {
			part += "-" + strconv.Itoa(l[n-1])
		}
		parts, l = append(parts, part), l[n:]
	}
	return strings.Join(parts, ",")
}

// Bitmap returns the list with CPU 0 in the lowest bit of the first byte.
func (l List) Bitmap() (bits []byte) {
	for _, cpu := range l {
		for len(bits) <= cpu/8 {
			bits = append(bits, 0)
		}
		bits[cpu/8] |= 1 << (cpu % 8)
	}
	return bits
}

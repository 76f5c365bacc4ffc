// Package cpulist reads and writes sets of CPUs in the list format of cpuset(7), such as 0-3,8.
package cpulist

import (
	"fmt"
	"strings"

	"k8s.io/utils/cpuset"

	"eucad/store/base/lazy"
)

// tooLarge finds a number above 9999. Linux has at most 8192 CPUs, and cpuset would fill the memory with such a range.
var tooLarge = lazy.Regexp(`\d{5}`)

// A List holds CPU numbers in ascending order, each once.
type List []int

// Parse reads a list that is not empty.
func Parse(text string) (List, error) {
	if !tooLarge().MatchString(text) {
		if set, err := cpuset.Parse(strings.ReplaceAll(strings.TrimSpace(text), ", ", ",")); err == nil && !set.IsEmpty() {
			return set.List(), nil
		}
	}
	return nil, fmt.Errorf("%q is not a list of CPU numbers, such as 4-15,20-31", text)
}

// String returns the list as the kernel prints it.
func (l List) String() string { return cpuset.New(l...).String() }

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

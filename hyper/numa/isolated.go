package numa

import (
	"slices"

	"eucad/store/base/cpulist"
)

// spread returns the CPUs of count vCPUs that share cpus with other guests. The kernel would leave all threads on one
// of the isolated CPUs, so if there are any, each vCPU gets one CPU in turn.
func (h *Host) spread(cpus cpulist.List, turn, count int) (vcpus []cpulist.List) {
	if len(intersect(cpus, h.Isolated)) == 0 {
		return slices.Repeat([]cpulist.List{cpus}, count)
	}
	for i := range count {
		vcpus = append(vcpus, cpulist.List{cpus[(turn+i)%len(cpus)]})
	}
	return vcpus
}

// bestTurn returns the Turn, from 1 on, with which a guest shares its CPUs with the fewest vCPUs of others.
func (h *Host) bestTurn(a Allocation, others []Allocation) int {
	vcpus := map[int]int{}
	for _, other := range others {
		for _, cpus := range h.Affinity(other, others).VCPUs {
			if len(cpus) == 1 {
				vcpus[cpus[0]]++
			}
		}
	}
	var shared []int
	for a.Turn = 1; a.Turn <= len(h.cpus()); a.Turn++ {
		sum := 0
		for _, cpus := range h.Affinity(a, others).VCPUs {
			sum += vcpus[cpus[0]]
		}
		shared = append(shared, sum)
	}
	return 1 + slices.Index(shared, slices.Min(shared))
}

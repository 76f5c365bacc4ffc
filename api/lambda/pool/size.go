package pool

import "eucad/api/serviceguest"

const (
	systemMiB     = 256  // of a guest's memory, for its kernel and supervisor
	codeMiB       = 1024 // of its scratch disk, for the archives, their content and the file system
	memoryPerCPU  = 1769 // MiB of a function for which AWS gives a whole vCPU
	maxSlots      = 6
	largeStepsMiB = 1024 // larger guests come in few sizes, because each needs its own template
)

// standardSize is that of spare guests.
var standardSize = serviceguest.Size{CPUs: 1, MemoryMiB: 1024, ScratchGiB: 4}

// sizeFor returns the guests that a function gets, and how many calls each takes at once.
func sizeFor(f *Function) (s serviceguest.Size, slots int) {
	roundUp := func(n, unit int) int { return (n + unit - 1) / unit }
	s = serviceguest.Size{
		CPUs:       roundUp(f.MemoryMiB, memoryPerCPU),
		MemoryMiB:  roundUp(f.MemoryMiB+systemMiB, largeStepsMiB) * largeStepsMiB,
		ScratchGiB: max(standardSize.ScratchGiB, int64(roundUp(f.TmpMiB+codeMiB, 1024))),
	}
	return s, min(maxSlots, (s.MemoryMiB-systemMiB)/f.MemoryMiB, (int(s.ScratchGiB)<<10-codeMiB)/f.TmpMiB)
}

// Spec returns that of the function's first guest.
func (f *Function) Spec() serviceguest.Spec {
	size, _ := sizeFor(f)
	return serviceguest.Spec{Tenant: f.Account, Service: "lambda", Pack: f.Pack, Size: size, Network: f.Network}
}

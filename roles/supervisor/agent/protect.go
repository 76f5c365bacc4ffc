package agent

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	engineCgroup = cgroupDir + "/engine"
	engineWeight = "20" // against 100 for each of the supervisor's threads

	// The engine leaves this much of the free memory, and a part of it, to the supervisor and the kernel.
	spareBytes = 48 << 20
	sparePart  = 64
)

// protectSupervisor keeps a busy engine from costing the supervisor its lease. It returns what puts a process into the
// engine's cgroup, which runs out of memory before the guest does. The kernel never picks init as a victim.
//
// Overcommit stays heuristic: with strict accounting, the supervisor's allocations could fail too.
func protectSupervisor() (confine func(*syscall.SysProcAttr), _ error) {
	var info unix.Sysinfo_t
	err := errors.Join(unix.Sysinfo(&info), pinProgram(),
		write(cgroupDir+"/cgroup.subtree_control", "+cpu +memory"), os.Mkdir(engineCgroup, 0o755))
	if err != nil {
		return nil, err
	}
	free := int64(info.Freeram)
	fd, err := unix.Open(engineCgroup, unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	return func(a *syscall.SysProcAttr) { a.UseCgroupFD, a.CgroupFD = true, fd }, errors.Join(err,
		write(engineCgroup+"/cpu.weight", engineWeight),
		write(engineCgroup+"/memory.max", strconv.FormatInt(free-free/sparePart-spareBytes, 10)))
}

// pinProgram keeps each page of this program in memory once it has been used. The heap stays anyway, without swap.
func pinProgram() error {
	const onFault = 1 // MLOCK_ONFAULT
	maps, err := os.ReadFile("/proc/self/maps")
	for line := range strings.Lines(string(maps)) {
		var from, to uintptr
		if n, _ := fmt.Sscanf(line, "%x-%x", &from, &to); n < 2 || !strings.HasSuffix(line, program+"\n") {
			continue
		}
		if _, _, errno := unix.Syscall(unix.SYS_MLOCK2, from, to-from, onFault); errno != 0 {
			return fmt.Errorf("lock the supervisor in memory: %w", errno)
		}
	}
	return err
}

//go:build linux

// Cputime reports the CPU time of a process and all its descendants, for scripts/test.
//
//	cputime PID
//
// It prints the milliseconds so far for each line of its input. A shell's own count misses daemons and guests, because
// nobody waits for them, so this uses a performance counter that children inherit. Where the kernel refuses that, as
// it may without root, it prints the shell's count, followed by "incomplete".
package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "cputime:", err)
		os.Exit(1)
	}
}

func run() error {
	pid, err := strconv.Atoi(strings.Join(os.Args[1:], " "))
	if err != nil {
		return errors.New("usage: cputime PID")
	}
	note := ""
	read, err := openCounter(pid)
	if err != nil {
		read, note = func() (time.Duration, error) { return reapedTime(pid) }, " incomplete"
	}
	in := bufio.NewScanner(os.Stdin)
	for in.Scan() {
		used, err := read()
		if err != nil {
			return err
		}
		fmt.Printf("%d%s\n", used.Milliseconds(), note)
	}
	return in.Err()
}

// openCounter counts the process and its future descendants, starting from its reapedTime.
func openCounter(pid int) (read func() (time.Duration, error), err error) {
	before, err := reapedTime(pid)
	if err != nil {
		return nil, err
	}
	clock := unix.PerfEventAttr{Type: unix.PERF_TYPE_SOFTWARE, Config: unix.PERF_COUNT_SW_TASK_CLOCK,
		Bits: unix.PerfBitInherit}
	fd, err := unix.PerfEventOpen(&clock, pid, -1, -1, 0)
	if err != nil {
		return nil, err
	}
	counter := os.NewFile(uintptr(fd), "task clock")
	return func() (time.Duration, error) {
		var used time.Duration
		err := binary.Read(counter, binary.NativeEndian, &used)
		return before + used, err
	}, nil
}

// reapedTime returns the CPU time of the process, and of the descendants that have been waited for.
func reapedTime(pid int) (time.Duration, error) {
	const tick = 10 * time.Millisecond // USER_HZ
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	afterName := string(stat[strings.LastIndexByte(string(stat), ')')+1:])
	var used time.Duration
	for _, field := range strings.Fields(afterName)[11:15] { // utime to cstime in proc_pid_stat(5)
		ticks, err := strconv.Atoi(field)
		if err != nil {
			return 0, err
		}
		used += time.Duration(ticks) * tick
	}
	return used, nil
}

//go:build linux

// Cputime reports the CPU time of a process and all its descendants, for scripts/test.
//
//	cputime PID
//
// For each line of input, which is the ID of the subshell that asks, it prints the milliseconds so far. A shell's own
// count misses daemons and guests, because nobody waits for them, so this uses a performance counter that children
// inherit. Where the kernel refuses that, as it may without root, it prints the shells' count and "incomplete".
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
	in, note := bufio.NewScanner(os.Stdin), ""
	read, err := openCounter(pid)
	if err != nil {
		read, note = func() (time.Duration, error) { return reapedTime(in.Text(), os.Args[1]) }, " incomplete"
	}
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
	before, err := reapedTime(strconv.Itoa(pid), strconv.Itoa(pid))
	if err != nil {
		return nil, err
	}
	clock := unix.PerfEventAttr{Type: unix.PERF_TYPE_SOFTWARE, Config: unix.PERF_COUNT_SW_TASK_CLOCK,
		Bits: unix.PerfBitInherit | unix.PerfBitExcludeKernel} // needs less privilege; this clock still counts system time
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

// reapedTime returns the CPU time of a process, of its ancestors up to top, and of the children that they waited for.
func reapedTime(pid, top string) (time.Duration, error) {
	const tick = 10 * time.Millisecond // USER_HZ
	var used time.Duration
	for {
		stat, err := os.ReadFile("/proc/" + pid + "/stat")
		if err != nil {
			return 0, err
		}
		afterName := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
		parent, times := afterName[1], afterName[11:15] // see proc_pid_stat(5)
		for _, field := range times {
			ticks, err := strconv.Atoi(field)
			if err != nil {
				return 0, err
			}
			used += time.Duration(ticks) * tick
		}
		if pid == top {
			return used, nil
		}
		pid = parent
	}
}

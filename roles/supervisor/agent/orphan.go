package agent

import (
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// reapOrphans is a reaper for an init that uses package os/exec, whose children it leaves alone.
func reapOrphans() {
	exited := make(chan os.Signal, 1)
	signal.Notify(exited, syscall.SIGCHLD)
	for range exited {
		for _, pid := range deadOrphans() {
			syscall.Wait4(pid, nil, syscall.WNOHANG, nil) // fails only if package os has just waited for it
		}
	}
}

// deadOrphans returns the children that have exited and that nobody will wait for. Package os has a pidfd for each of
// its own, from before it runs until it has been waited for, so the pidfds must be read last.
func deadOrphans() (pids []int) {
	zombieChild := fmt.Sprintf(" Z %d ", os.Getpid())
	for name, stat := range readFiles("/proc/[0-9]*/stat") {
		if strings.HasPrefix(stat[strings.LastIndexByte(stat, ')')+1:], zombieChild) {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(name)))
			pids = append(pids, pid)
		}
	}
	if pids == nil {
		return nil
	}
	for _, info := range readFiles("/proc/self/fdinfo/*") {
		isOwn := func(pid int) bool { return strings.Contains(info, fmt.Sprintf("\nPid:\t%d\n", pid)) }
		pids = slices.DeleteFunc(pids, isOwn)
	}
	return pids
}

// readFiles returns the content of those that match, by name. It is empty for one that has gone.
func readFiles(pattern string) map[string]string {
	all := map[string]string{}
	names, _ := filepath.Glob(pattern) // the patterns are valid
	for _, name := range names {
		content, _ := os.ReadFile(name)
		all[name] = string(content)
	}
	return all
}

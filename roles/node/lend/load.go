package lend

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	loadPeriod     = time.Minute // over which the load is averaged
	ticksPerSecond = 100         // USER_HZ, the unit of CPU times in /proc
)

// A loadMeter measures how many CPUs the host's programs use, apart from eucad and its guests. It counts only user
// time, because the kernel's work for guests' disks and networks cannot be told from its work for the owner.
type loadMeter struct {
	total   int64         // the host's user time at the last sample
	ours    map[int]int64 // that of eucad and its guests, by process ID
	samples []loadSample  // back to one loadPeriod ago
}

type loadSample struct {
	at    time.Time
	ticks int64 // of the owner's programs since the first sample
}

// measure takes a sample, and returns the mean load of the last loadPeriod.
func (m *loadMeter) measure(proc string, all []process, now time.Time) (cpus float64, err error) {
	total, err := hostTicks(proc)
	if err != nil {
		return 0, err
	}
	ours := ourTicks(proc, all)
	next := loadSample{at: now}
	if n := len(m.samples); n > 0 && now.After(m.samples[n-1].at) {
		used, exited := total-m.total, false
		for pid, ticks := range ours {
			used -= ticks - m.ours[pid]
		}
		for pid := range m.ours {
			_, alive := ours[pid]
			exited = exited || !alive
		}
		if next.ticks = m.samples[n-1].ticks; !exited { // else a guest's last seconds would count as the owner's
			next.ticks += used
		}
	} else {
		m.samples = nil // the first sample, or the clock was set back
	}
	m.total, m.ours, m.samples = total, ours, append(m.samples, next)
	for len(m.samples) > 1 && now.Sub(m.samples[1].at) >= loadPeriod {
		m.samples = m.samples[1:]
	}
	first := m.samples[0]
	return float64(next.ticks-first.ticks) / ticksPerSecond / max(now.Sub(first.at), loadPeriod).Seconds(), nil
}

// hostTicks returns the user time of all CPUs, which includes guests' time; see proc_stat(5).
func hostTicks(proc string) (int64, error) {
	path := filepath.Join(proc, "stat")
	b, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	var user, nice int64
	if _, err := fmt.Sscanf(string(b), "cpu %d %d", &user, &nice); err != nil {
		return 0, fmt.Errorf("parse %s: %w", path, err)
	}
	return user + nice, nil
}

// hypervisorDaemons work for guests. A guest that writes much to its console keeps some of them busy.
var hypervisorDaemons = []string{"libvirtd", "virtqemud", "virtxend", "virtlogd", "xenconsoled", "xenstored",
	"oxenstored"}

// ourTicks returns the user time of this process, of its children, which convert images and serve volumes, of the
// hypervisor's daemons, and of the emulators of its guests.
func ourTicks(proc string, all []process) map[int]int64 {
	ours, self := map[int]int64{}, os.Getpid()
	for _, p := range all {
		if p.pid == self || p.parent == self || slices.Contains(hypervisorDaemons, p.name) ||
			strings.HasPrefix(p.name, "qemu") && runsGuest(proc, strconv.Itoa(p.pid)) {
			ours[p.pid] = p.ticks
		}
	}
	return ours
}

// runsGuest tells the emulator of an instance from those of the owner's own virtual machines.
func runsGuest(proc, pid string) bool {
	b, _ := os.ReadFile(filepath.Join(proc, pid, "cmdline"))
	_, name, _ := strings.Cut(string(b), "\x00-name\x00")
	return strings.HasPrefix(strings.TrimPrefix(name, "guest="), "i-")
}

package lend

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

var noon = time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC)

func put(t *testing.T, root, name, text string) string {
	t.Helper()
	path := filepath.Join(root, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
	return path
}

func putProcess(t *testing.T, root string, p process) {
	t.Helper()
	put(t, root, fmt.Sprintf("proc/%d/stat", p.pid), fmt.Sprintf("%d (%s) S %d 1 1 %d -1 0 0 0 0 0 %d 7 0 0 20 0",
		p.pid, p.name, p.parent, int32(p.tty), p.ticks))
}

func TestTerminals(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		device    string
		tty       uint64 // the controlling terminal of the only process
		container bool
		counts    bool
	}{
		"console":                    {device: "tty2", counts: true},
		"shell":                      {device: "pts/3", tty: unix.Mkdev(136, 3), counts: true},
		"shell with a high number":   {device: "pts/300", tty: unix.Mkdev(136, 300), counts: true},
		"serial port of a guest":     {device: "pts/3"},
		"same number as a console":   {device: "pts/3", tty: unix.Mkdev(4, 3)},
		"same number in a container": {device: "pts/3", tty: unix.Mkdev(136, 3), container: true},
	} {
		a := activity{root: t.TempDir()}
		putProcess(t, a.root, process{pid: 7, name: "a) b", tty: tt.tty})
		mounts := "26 25 0:23 / /dev/pts rw - devpts devpts rw\n27 1 0:24 / /run rw - tmpfs tmpfs rw\n"
		put(t, a.root, "proc/self/mountinfo", mounts)
		if tt.container {
			mounts += "90 26 0:61 / /dev/pts rw - devpts devpts rw\n"
		}
		put(t, a.root, "proc/7/mountinfo", mounts)
		if err := os.Chtimes(put(t, a.root, "dev/"+tt.device, ""), noon, noon); err != nil {
			t.Fatal(err)
		}
		if got, err := a.last(t.Context(), noon); err != nil || got.Equal(noon) != tt.counts {
			t.Errorf("%s: last active at %s, %v; want it to count: %t", name, got, err, tt.counts)
		}
	}
}

func TestLoadLeavesOutWorkForGuests(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name   string
		parent int
		counts bool
	}{
		{"qemu-img", os.Getpid(), false},
		{"qemu-storage-da", os.Getpid(), false},
		{"virtlogd", 0, false},
		{"xenconsoled", 0, false},
		{"qemu-img", 0, true},
	} {
		a := activity{root: t.TempDir(), maxLoad: 0.5}
		for minute := range 2 {
			p := process{pid: os.Getpid() + 1, name: tt.name, parent: tt.parent, ticks: int64(minute) * 60 * ticksPerSecond}
			putProcess(t, a.root, p)
			put(t, a.root, "proc/stat", fmt.Sprintf("cpu  %d 0\n", p.ticks))
			now := noon.Add(time.Duration(minute) * time.Minute)
			if at, err := a.last(t.Context(), now); err != nil || at.Equal(now) != (tt.counts && minute > 0) {
				t.Errorf("%+v: at %s, last active at %s, %v", tt, now, at, err)
			}
		}
	}
}

func TestLogindIsInstalledButNotRunning(t *testing.T) {
	t.Parallel()
	a := activity{root: t.TempDir(), loginctl: func(context.Context, ...string) (string, error) {
		return "", errors.New("failed to connect to bus")
	}}
	if err := os.MkdirAll(filepath.Join(a.root, "run/systemd/seats"), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := a.desktops(t.Context(), noon); err != nil {
		t.Error(err)
	}
}

func TestSessions(t *testing.T) {
	t.Parallel()
	typed, left := noon.Add(-time.Hour), noon.Add(-20*time.Minute)
	session := func(class, kind, state, idle, locked string) string {
		return fmt.Sprintf("Id=2\nType=%s\nClass=%s\nState=%s\nIdleHint=%s\nIdleSinceHint=%d\nLockedHint=%s\n",
			kind, class, state, idle, left.UnixMicro(), locked)
	}
	idle := session("user", "wayland", "active", "yes", "no")
	for name, tt := range map[string]struct {
		sessions []string
		want     time.Time
	}{
		"nobody":         {nil, typed},
		"idle desktop":   {[]string{idle}, left},
		"desktop in use": {[]string{idle, session("user", "x11", "active", "no", "no")}, noon},
		"locked":         {[]string{session("user", "x11", "active", "no", "yes")}, typed},
		"switched away":  {[]string{session("user", "x11", "online", "no", "no")}, typed},
		"login screen":   {[]string{session("greeter", "wayland", "active", "no", "no")}, typed},
		"terminal":       {[]string{session("user", "tty", "active", "no", "no")}, typed},
	} {
		a := activity{root: t.TempDir(), loginctl: func(_ context.Context, args ...string) (string, error) {
			if args[0] == "list-sessions" {
				return strings.Repeat("  2 1000 owner seat0 tty2\n", len(tt.sessions)), nil
			}
			return strings.Join(tt.sessions[:len(args)-1], "\n"), nil
		}}
		put(t, a.root, "run/systemd/seats/seat0", "")
		putProcess(t, a.root, process{pid: 7, name: "bash", tty: unix.Mkdev(136, 3)})
		if err := os.Chtimes(put(t, a.root, "dev/pts/3", ""), typed, noon); err != nil { // output is no activity
			t.Fatal(err)
		}
		if got, err := a.last(t.Context(), noon); err != nil || !got.Equal(tt.want) {
			t.Errorf("%s: last active at %s, %v; want %s", name, got, err, tt.want)
		}
	}
}

func TestLoadLeavesOutGuests(t *testing.T) {
	t.Parallel()
	a := activity{root: t.TempDir(), maxLoad: 0.5} // without logind
	guest, own := os.Getpid()+1, os.Getpid()+2
	ticks, total, now := map[int]int{}, 0, noon
	commands := map[int]string{os.Getpid(): "eucad", guest: "qemu\x00-name\x00guest=i-0123,debug-threads=on\x00",
		own: "qemu\x00-name\x00guest=windows\x00"}
	// active runs processes on so many CPUs each.
	active := func(d time.Duration, cpus map[int]int) (is bool) {
		for end := now.Add(d); now.Before(end); {
			now = now.Add(senseEvery)
			for pid, command := range commands {
				ticks[pid] += 500 * cpus[pid]
				put(t, a.root, fmt.Sprintf("proc/%d/cmdline", pid), command)
				put(t, a.root, fmt.Sprintf("proc/%d/stat", pid), fmt.Sprintf(
					"%d (%.4s) x) S 0 1 1 0 -1 0 0 0 0 0 %d 7 0 0 20 0", pid, command, ticks[pid]))
			}
			for _, n := range cpus {
				total += 500 * n
			}
			put(t, a.root, "proc/stat", fmt.Sprintf("cpu  %d 100 9 9 9 0 0 0 0 0\ncpu0 1 1\n", total))
			at, err := a.last(t.Context(), now)
			if err != nil {
				t.Fatal(err)
			}
			is = is || at.Equal(now)
		}
		return is
	}
	if active(2*time.Minute, map[int]int{guest: 16, os.Getpid(): 2}) {
		t.Error("guests and eucad count as the owner")
	}
	delete(commands, guest)
	if err := os.RemoveAll(filepath.Join(a.root, "proc", fmt.Sprint(guest))); err != nil {
		t.Fatal(err)
	}
	if active(senseEvery, map[int]int{guest: 16}) {
		t.Error("the last seconds of a guest count as the owner")
	}
	if active(20*time.Second, map[int]int{own: 1}) {
		t.Error("a short burst counts as the owner")
	}
	if !active(20*time.Second, map[int]int{own: 1}) {
		t.Error("the owner's own virtual machine does not count")
	}
	if active(time.Minute, nil); active(time.Minute, nil) {
		t.Error("the load is never forgotten")
	}
}

func TestLoadOfThisHost(t *testing.T) {
	t.Parallel()
	total, err := hostTicks("/proc")
	if err != nil || total <= 0 {
		t.Errorf("user time of the host = %d, %v", total, err)
	}
	all, err := processes("/proc")
	ours := ourTicks("/proc", all)
	if _, ok := ours[os.Getpid()]; err != nil || !ok {
		t.Errorf("own processes = %v, %v; want this one among them", ours, err)
	}
}

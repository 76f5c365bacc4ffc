package lend

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// logindTime bounds one check of the sessions. It also delays the node's next look at its deadlines.
const logindTime = 3 * time.Second

const ptyMajor = 136 // the major device number of /dev/pts/N

// activity finds out when the owner last used this host.
type activity struct {
	root     string // of /dev, /proc and /run
	loginctl func(ctx context.Context, args ...string) (string, error)
	maxLoad  float64
	load     loadMeter
}

func newActivity(maxLoad float64) *activity {
	return &activity{root: "/", loginctl: loginctl, maxLoad: maxLoad}
}

// last returns the latest time that any signal gives. It is valid even with an error.
func (a *activity) last(ctx context.Context, now time.Time) (time.Time, error) {
	at, err := a.desktops(ctx, now)
	all, procErr := processes(filepath.Join(a.root, "proc"))
	at, err = later(at, a.terminals(all)), errors.Join(err, procErr)
	if a.maxLoad == 0 || procErr != nil {
		return at, err
	}
	cpus, loadErr := a.load.measure(filepath.Join(a.root, "proc"), all, now)
	if cpus > a.maxLoad {
		at = now
	}
	return at, errors.Join(err, loadErr)
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// terminals returns when any terminal last had input, as w(1) does. logind reads the same times, but only for the
// terminals of its sessions, and by default never calls such a session idle.
func (a *activity) terminals(all []process) (at time.Time) {
	consoles, _ := filepath.Glob(filepath.Join(a.root, "dev/tty[1-9]*")) // fails only for a bad pattern
	for _, path := range append(consoles, a.controllingPtys(all)...) {
		var s unix.Stat_t
		if unix.Stat(path, &s) == nil { // it may just have been closed
			at = later(at, time.Unix(s.Atim.Unix()))
		}
	}
	return at
}

// controllingPtys returns the pseudoterminals that control a process, as those of terminal windows and SSH logins do.
// The others include the serial ports of guests, which look as if they had input when they are created.
func (a *activity) controllingPtys(all []process) (paths []string) {
	ours := a.devpts("self")
	for _, p := range all {
		if unix.Major(p.tty) != ptyMajor {
			continue
		}
		path := filepath.Join(a.root, "dev/pts", fmt.Sprint(unix.Minor(p.tty)))
		if slices.Contains(paths, path) {
			continue
		}
		// A container numbers its own pseudoterminals, so its number may be that of a guest's on the host.
		if theirs := a.devpts(strconv.Itoa(p.pid)); theirs == "" || theirs == ours {
			paths = append(paths, path)
		}
	}
	return paths
}

// devpts returns the device of the file system that a process has at /dev/pts, or "" if that is unknown; see
// proc_pid_mountinfo(5). Looking through /proc/PID/root would need CAP_SYS_PTRACE, which the service lacks.
func (a *activity) devpts(pid string) (device string) {
	b, _ := os.ReadFile(filepath.Join(a.root, "proc", pid, "mountinfo")) // it may have exited
	for line := range strings.Lines(string(b)) {
		if fields := strings.Fields(line); len(fields) > 4 && fields[4] == "/dev/pts" {
			device = fields[2] // a later mount hides an earlier one
		}
	}
	return device
}

// desktops returns when a graphical session was last in use, according to logind. It asks for each session, because
// the hint of the whole host also counts terminals and login screens, which may never become idle.
func (a *activity) desktops(ctx context.Context, now time.Time) (at time.Time, err error) {
	if !hasLogind(a.root) {
		return at, nil
	}
	ctx, cancel := context.WithTimeout(ctx, logindTime)
	defer cancel()
	list, err := a.loginctl(ctx, "list-sessions", "--no-legend")
	if err != nil {
		return at, err
	}
	var ids []string
	for line := range strings.Lines(list) {
		if fields := strings.Fields(line); len(fields) > 0 {
			ids = append(ids, fields[0])
		}
	}
	if len(ids) == 0 {
		return at, nil
	}
	sessions, err := a.loginctl(ctx, append([]string{"show-session"}, ids...)...)
	for session := range strings.SplitSeq(sessions, "\n\n") {
		at = later(at, lastUse(session, now))
	}
	return at, err
}

// hasLogind reports whether logind runs. Installing systemd creates its directories, even where it never does.
func hasLogind(root string) bool {
	seats, _ := os.ReadDir(filepath.Join(root, "run/systemd/seats"))
	logins, _ := os.ReadDir(filepath.Join(root, "run/systemd/sessions"))
	return len(seats)+len(logins) > 0
}

// lastUse reads the properties of one session; see org.freedesktop.login1(5).
func lastUse(session string, now time.Time) time.Time {
	p := map[string]string{}
	for line := range strings.Lines(session) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		p[name] = value
	}
	if !strings.HasPrefix(p["Class"], "user") || !slices.Contains([]string{"x11", "wayland", "mir"}, p["Type"]) {
		return time.Time{}
	}
	if p["IdleHint"] == "yes" {
		micros, _ := strconv.ParseInt(p["IdleSinceHint"], 10, 64) // 0 is long ago
		return time.UnixMicro(micros)
	}
	if p["LockedHint"] == "yes" || p["State"] != "active" { // locked, switched away from, or logged out
		return time.Time{}
	}
	return now
}

func loginctl(ctx context.Context, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, "loginctl", args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("loginctl %s: %w: %s", args[0], err, strings.TrimSpace(stderr.String()))
	}
	return string(out), err
}

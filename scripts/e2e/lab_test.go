package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/hyper/libvirt/libvirttest"
	"eucad/roles/config/configtest"
)

// A lab is a cloud of several hosts, raised by scripts/lab.
type lab struct {
	t     testing.TB
	dir   string // scratch
	tiny  string // a guest
	env   []string
	owner *os.File // the hosts end when life does: with the test's process at the latest
	life  *os.File
}

// newLab raises the hosts of a layout of scripts/lab, its name or its text,
// until the test ends. Its front end gets the options of configtest.OneZone.
func newLab(t testing.TB, layout string) *lab {
	t.Helper()
	l := emptyLab(t, (*lab).printLogs)
	if !strings.Contains(layout, "\n") {
		text, err := os.ReadFile("../lab.d/layouts/" + layout)
		if err != nil {
			t.Fatal(err)
		}
		layout = string(text)
	}
	lines := strings.Split(layout, "\n")
	for n, line := range lines {
		words := strings.Fields(line)
		for _, word := range configtest.OneZone(words)[len(words):] {
			lines[n] += " " + word
		}
	}
	file := filepath.Join(l.dir, "layout")
	if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	l.do("up", file)
	return l
}

// emptyLab returns a lab that is not up yet. If the test fails, it calls report before it removes the lab.
func emptyLab(t testing.TB, report func(*lab)) *lab {
	t.Helper()
	files := needs(t)
	l := &lab{t: t, dir: libvirttest.Dir(t), tiny: files.tiny}
	l.env = []string{"EUCAD_LAB=" + filepath.Join(l.dir, "lab"), "EUCAD_BINARY=" + files.eucad, "EUCAD_LAB_OWNER=3"}
	var err error
	if l.owner, l.life, err = os.Pipe(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			report(l)
		}
		l.do("down")
		l.life.Close()
		l.owner.Close()
	})
	return l
}

func (l *lab) printLogs() {
	out, _ := l.try("list")
	l.t.Log(out)
	logs, _ := filepath.Glob(filepath.Join(l.dir, "lab/hosts/*/eucad.log"))
	consoles, _ := filepath.Glob(filepath.Join(l.dir, "lab/hosts/*/system.log"))
	for _, name := range append(logs, consoles...) {
		b, _ := os.ReadFile(name)
		l.t.Logf("%s:\n%s", name, b)
	}
}

// command is scripts/lab.
func (l *lab) command(ctx context.Context, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, "../lab", args...)
	c.Env = append(os.Environ(), l.env...)
	c.ExtraFiles = []*os.File{l.owner}
	c.WaitDelay = 5 * time.Second // what it runs may outlive it, and hold the other end of its output
	return c
}

func (l *lab) try(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*patience) // servers may have to be built first
	defer cancel()
	out, err := l.command(ctx, args...).CombinedOutput()
	return string(out), err
}

// do runs an order of scripts/lab, which must succeed.
func (l *lab) do(args ...string) {
	l.t.Helper()
	if out, err := l.try(args...); err != nil {
		l.t.Fatalf("lab %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

// host returns a host of the lab.
func (l *lab) host(name string) *machine {
	return &machine{
		t: l.t, eucad: "eucad",
		command: func(ctx context.Context, command string, args ...string) *exec.Cmd {
			return l.command(ctx, slices.Concat([]string{"run", name, command}, args)...)
		},
		env: slices.Clone(l.env),
		said: func() string {
			b, _ := os.ReadFile(filepath.Join(l.dir, "lab/hosts", name, "eucad.log"))
			return string(b)
		},
	}
}

// front returns the front end, whose first account AWS's tools use on it.
func (l *lab) front(name string) *machine {
	l.t.Helper()
	m := l.host(name)
	m.credentials()
	return m
}

// clean checks that nothing of instances is left on the hosts.
func (l *lab) clean(hosts ...string) {
	l.t.Helper()
	for _, name := range hosts {
		m := l.host(name)
		m.eventually("nothing is left on "+name, func() error {
			if left := m.ok("sh", "-ec", "ip netns; test ! -e /run/libvirt || virsh -q list --all"); left != "" {
				return errors.New(left)
			}
			return nil
		})
	}
}

// inService checks that the cloud uses nodes.
func inService(front *machine, nodes ...string) func() error {
	return func() error {
		list, err := front.try(front.eucad, "node", "list")
		if err != nil {
			return fmt.Errorf("%w: %s", err, list)
		}
		for _, name := range nodes {
			if !regexp.MustCompile(`(?m)^` + name + ` .*in service$`).MatchString(list) {
				return errors.New(list)
			}
		}
		return nil
	}
}

// simImage makes an image that simulated guests are as well off with as with any.
func simImage(front *machine) string {
	front.t.Helper()
	front.ok("qemu-img", "create", "-q", "-f", "qcow2", "/run/image", "1M")
	out := front.ok("eucad", "image", "import", "--name", "any", "/run/image")
	return out[strings.LastIndexByte(out, '\n')+1:] // after the warning that a blank disk cannot boot
}

// Package distro knows what each family of Linux distributions calls its packages, units, users and paths.
//
// The names are all in table.txt. Go reads it here. Scripts, which run before eucad is built or installed, read it with
// distro.sh. scripts/check verifies that no message names a package itself, and that the packages' dependencies and
// the Ansible role agree with the table.
package distro

import (
	"context"
	_ "embed"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"time"

	"al.essio.dev/pkg/shellescape"
)

var (
	//go:embed table.txt
	table string
	//go:embed distro.sh
	functions string
)

// A Family is a column of the table.
type Family struct{ cells map[string]string }

// Families returns all families, Debian first.
var Families = sync.OnceValue(func() (all []Family) {
	for line := range strings.Lines(table) {
		row, cells, ok := strings.Cut(line, "|")
		if !ok || strings.HasPrefix(line, "#") {
			continue
		}
		var value string
		for n, cell := range strings.Split(cells, "|") {
			if n == len(all) {
				all = append(all, Family{map[string]string{}})
			}
			if cell = strings.TrimSpace(cell); cell != "=" {
				value = strings.TrimPrefix(cell, "-")
			}
			all[n].cells[strings.TrimSpace(row)] = value
		}
	}
	return all
})

// Find returns the family of the first known ID among the ID and ID_LIKE of os-release(5), and the oldest supported
// release of that ID.
func Find(ids string) (f Family, oldest int, ok bool) {
	for id := range strings.FieldsSeq(ids) {
		for _, f := range Families() {
			for system := range strings.FieldsSeq(f.Get("systems")) {
				if release, ok := strings.CutPrefix(system, id+":"); ok {
					oldest, _ = strconv.Atoi(release)
					return f, oldest, true
				}
			}
		}
	}
	return Family{}, 0, false
}

// Host returns this host's family. An unknown distribution gets the one whose package manager it has, or Debian.
var Host = sync.OnceValue(func() Family {
	text, _ := os.ReadFile("/etc/os-release") // macOS has none
	return identify(string(text))
})

func identify(osRelease string) Family {
	values := map[string]string{}
	for line := range strings.Lines(osRelease) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		values[name] = strings.Trim(value, `"'`)
	}
	f, _, ok := Find(values["ID"] + " " + values["ID_LIKE"])
	if ok {
		return f
	}
	if _, err := exec.LookPath("dnf"); err != nil {
		return Families()[0]
	}
	f, _, _ = Find("rhel")
	return f
}

// Get returns the family's cell of a row, or "" if it has no such thing.
func (f Family) Get(row string) string { return f.cells[row] }

// Install returns advice for a missing package, such as "run apt install ovmf" for the row "firmware".
func (f Family) Install(row string) string {
	if f.Get(row) == "" {
		return f.Get("name") + " has no package for it; Debian's is " + Families()[0].Get(row)
	}
	return "run " + f.Get("install") + " " + f.Get(row)
}

// Install is Family.Install for this host.
func Install(row string) string { return Host().Install(row) }

// Script returns distro.sh with the table, for Bash on any host.
func Script() string {
	return "distro_table=" + shellescape.Quote(table) + "\n" + functions
}

// StartLibvirt returns the command that starts the libvirt daemons that this host uses. It asks systemd each time.
func StartLibvirt(ctx context.Context) string {
	if !hasSystemd() {
		return strings.ReplaceAll(defaultDaemons(), " ", " -d; ") + " -d"
	}
	return "systemctl start " + ask(ctx, "libvirt_units")
}

// RestartLibvirt returns advice to restart libvirt's main daemon, which disturbs no guest.
func RestartLibvirt(ctx context.Context) string {
	daemon, _, _ := strings.Cut(ask(ctx, "libvirt_daemons"), " ")
	if !hasSystemd() {
		return "restart " + daemon
	}
	return "systemctl restart " + daemon
}

func hasSystemd() bool {
	_, err := os.Stat("/run/systemd/system")
	return err == nil
}

func defaultDaemons() string { return Host().Get(strings.Fields(Host().Get("layouts"))[0]) }

// ask returns what a function of distro.sh prints, or failing that the family's default daemons.
func ask(ctx context.Context, function string) string {
	// Callers want advice after a failure, which may have used up their time.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*time.Second)
	defer cancel()
	c := exec.CommandContext(ctx, "bash", "-c", Script()+function)
	c.WaitDelay = time.Second
	out, err := c.Output()
	if err != nil {
		return defaultDaemons()
	}
	return strings.TrimSpace(string(out))
}

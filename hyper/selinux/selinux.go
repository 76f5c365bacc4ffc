// Package selinux has eucad's SELinux policy module, and the labels that keep guests apart.
//
// eucad stays unconfined. QEMU and swtpm run in the distribution's svirt_t, at a level of two categories that only
// their guest has on this host. The same level is on the guest's directories and sockets. Levels never leave a host.
//
// eucad sets labels only while its module is loaded, whether the host enforces or not. The module exempts those
// files from restorecon, which knows no levels and would cut running guests off.
package selinux

import (
	"os"
	"strings"
)

const (
	selinuxFS = "/sys/fs/selinux/"

	// SitePolicyFile is created by operators who maintain a policy of their own instead of the module.
	SitePolicyFile = "/etc/eucad/selinux-policy-installed"
)

// A State describes SELinux on a host.
type State struct {
	Enabled    bool
	Enforcing  bool
	SitePolicy bool // see SitePolicyFile
	Loaded     bool // any version of the module
	Current    bool // this version, for this state directory
}

// Inspect returns the state of this host, whose state directory is dir.
func Inspect(dir string) State {
	_, version := module(dir)
	return State{Enabled: hasPolicy(), Enforcing: Enforcing(), SitePolicy: exists(SitePolicyFile),
		Loaded: Loaded(), Current: hasType(version)}
}

// Enforcing reports whether the kernel enforces its policy.
func Enforcing() bool { return read(selinuxFS+"enforce") == "1" }

// Loaded reports whether the kernel's policy includes the module.
func Loaded() bool { return hasType(Machine) }

// BooleanOff reports whether the policy has a boolean, and it is off.
func BooleanOff(name string) bool { return strings.HasPrefix(read(selinuxFS+"booleans/"+name), "0") }

// HasEmulatorDomain reports whether the policy has a domain for guests without KVM, as Enterprise Linux's does.
func HasEmulatorDomain() bool { return hasType("svirt_tcg_t") }

// hasPolicy reports whether a policy is loaded. A kernel can run SELinux without one, as Debian's does with apparmor=0,
// and then accepts any context.
func hasPolicy() bool { return exists(selinuxFS + "class/file") }

// hasType asks the kernel, as security_check_context(3) does.
func hasType(name string) bool {
	return hasPolicy() && write(selinuxFS+"context", Context(name, Everyone)+"\x00") == nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// read returns "" for a file that is missing, as all are without SELinux.
func read(path string) string {
	b, _ := os.ReadFile(path)
	return strings.TrimRight(string(b), "\x00\n")
}

// write passes a value to one of the kernel's files.
func write(path, value string) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.WriteString(value)
	return err
}

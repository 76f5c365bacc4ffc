package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// An enforcingCloud has one host, "stock": the Debian 13 server of scripts/image/selinux.
type enforcingCloud struct {
	*stockServer
	key, group string // for launches
	audited    int    // lines of the audit log that newDenials has read
}

const selinuxCard = "0000:01:00.0"

// startEnforcingCloud boots the server, installs the package and runs eucad setup. It starts no guest.
func startEnforcingCloud(t *testing.T) *enforcingCloud {
	t.Helper()
	needs(t)
	c := bootSELinuxServer(t, buildImage(t, "selinux"))
	c.prints("getenforce", "Enforcing")
	c.install()
	c.prints("! eucad doctor", "eucad's module is missing", "eucad setup-selinux")
	c.newDenials() // from before the module
	c.start()
	c.prints("eucad doctor", "SELinux is enforcing, and eucad's module is loaded")
	return c
}

// bootSELinuxServer boots the server on Debian 13's QEMU, with a PCI card for guests.
func bootSELinuxServer(t *testing.T, image string) *enforcingCloud {
	root := buildImage(t, "trixie")
	emulator := fmt.Sprintf("env QEMU_MODULE_DIR=%[2]s/qemu %[2]s/ld-linux-x86-64.so.2 --library-path %[2]s "+
		"%[1]s/usr/bin/qemu-system-x86_64 -L %[1]s/usr/share/qemu -L %[1]s/usr/share/seabios",
		root, root+"/usr/lib/x86_64-linux-gnu")
	return &enforcingCloud{stockServer: bootServer(t, image, emulator,
		"security=selinux intel_iommu=on iommu=pt mitigations=off",
		"-device intel-iommu,intremap=on,caching-mode=on -device pcie-root-port,id=rp,chassis=1 -device edu,bus=rp")}
}

// start sets up a new cloud.
func (c *enforcingCloud) start() {
	c.ok(`echo '[{"Name": "plain.nano", "CPUs": 1, "MemoryMiB": 256}, ` +
		`{"Name": "card.nano", "CPUs": 2, "MemoryMiB": 128, "Devices": {"Model": "card", "Count": 1}}]' ` +
		">/etc/eucad/types.json")
	_, c.key, c.group = c.setUp("--types /etc/eucad/types.json")
}

// prints runs a command on the server, whose output must have all the words.
func (c *enforcingCloud) prints(command string, words ...string) {
	c.t.Helper()
	out := c.ok(command)
	for _, want := range words {
		if !strings.Contains(out, want) {
			c.t.Errorf("%s: want %q in:\n%s", command, want, out)
		}
	}
}

var (
	// Debian's policy also denies things to its own services, which have nothing to do with eucad.
	watchedDenial = regexp.MustCompile(`eucad|virt|:initrc_t:`)

	// Debian's semodule has denials whenever it runs. For the others, see scripts/image/selinux.d and canOpen.
	expectedDenial = regexp.MustCompile(`:(semanage|lab)_t:|comm="probe"`)
)

// newDenials returns the unexpected denials since its last call.
func (c *enforcingCloud) newDenials() (denials string) {
	for line := range strings.Lines(c.ok(fmt.Sprintf(
		"cat $(ls -r /var/log/audit/audit.log*) | grep -aE 'avc: +denied|SELINUX_ERR' | tail -n +%d", c.audited+1))) {
		if c.audited++; watchedDenial.MatchString(line) && !expectedDenial.MatchString(line) {
			denials += line
		}
	}
	return denials
}

// step runs a subtest, which also fails if SELinux has denied something.
func (c *enforcingCloud) step(name string, f func(t *testing.T)) bool {
	return c.stockServer.step(name, func(t *testing.T) {
		defer func() {
			if denials := c.newDenials(); denials != "" {
				t.Errorf("SELinux denied:\n%s", denials)
			}
		}()
		f(t)
	})
}

var guestContext = regexp.MustCompile(`^system_u:system_r:svirt_t:s0:c\d+,c\d+$`)

// contextOf returns the context of a guest's QEMU, which must be confined.
func (c *enforcingCloud) contextOf(id string) string {
	c.t.Helper()
	context := c.ok("ps -o label= -p $(cat /run/libvirt/qemu/" + id + ".pid)")
	if !guestContext.MatchString(context) {
		c.t.Fatalf("%s runs as %s", id, context)
	}
	return context
}

// canOpen reports whether a process with a guest's context can open a file or connect to a socket. It runs as the
// file's owner, so that only SELinux can refuse.
func (c *enforcingCloud) canOpen(context, path string) bool {
	c.t.Helper()
	return c.ok(`set -e; p=/usr/local/bin/probe; [ -e $p ] || cp /usr/bin/socat $p; chcon -t qemu_exec_t $p
		f=$(ls -d `+path+`); a=OPEN:$f,rdonly; [ ! -S $f ] || a=UNIX-CONNECT:$f
		systemd-run -q --wait -p SELinuxContext=system_u:system_r:lab_t:s0 setpriv --reuid $(stat -c %u $f) \
			runcon `+context+` $p -u /dev/null $a && echo yes || echo no`) == "yes"
}

package host

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"eucad/api/admin"
	"eucad/hyper/disk"
	"eucad/hyper/libvirt"
	"eucad/hyper/pci"
	"eucad/net/linux"
	"eucad/roles/config"
	space "eucad/roles/frontend/capacity"
	"eucad/roles/frontend/database"
	"eucad/store/base/distro"
	"eucad/store/base/trouble"
)

// doctorTime bounds what the host is given to answer.
const doctorTime = 15 * time.Second

// Doctor looks at this host and says what is broken, and how to fix it: of what its roles need, or
// without any, of what each would.
func Doctor(ctx context.Context, c config.Config) []admin.Finding {
	ctx, cancel := context.WithTimeout(ctx, doctorTime)
	defer cancel()
	var out, daemon, backups []admin.Finding
	var asking sync.WaitGroup
	asking.Go(func() { // or a libvirt that uses up the time would make eucad look dead too
		daemon = askRunning(ctx, c.Dir)
		backups = doctorBackup(ctx, c.Dir)
	})
	say := collectInto(&out)
	if c.Hypervisor != "sim" {
		say(os.Geteuid() == 0, "running as root", "run with sudo: guests and their networks need root")
	}
	if c.Hypervisor != "sim" && os.Geteuid() == 0 {
		out = append(out, CheckFirewall(ctx, c)...)
	}
	for _, need := range []struct {
		roles []string
		look  func(say func(bool, string, string))
	}{
		{[]string{"frontend", "node"}, lookAtTools},
		{[]string{"cluster", "node"}, lookAtKernel},
		{[]string{"node"}, func(say func(bool, string, string)) { lookAtHypervisor(ctx, say) }},
		{[]string{"node"}, func(say func(bool, string, string)) { lookAtLibvirt(ctx, c, say, &out) }},
	} {
		has := func(role string) bool { return role == "all" || slices.Contains(need.roles, role) }
		if c.Hypervisor != "sim" && (len(c.Roles) == 0 || slices.ContainsFunc(c.Roles, has)) {
			need.look(func(ok bool, what, fix string) { say(ok, strings.Join(need.roles, ", ")+": "+what, fix) })
		}
	}
	isNode := len(c.Roles) == 0 || slices.Contains(c.Roles, "all") || slices.Contains(c.Roles, "node")
	if c.Hypervisor != "sim" && isNode && os.Geteuid() == 0 {
		out = append(out, checkSELinux(ctx, c)...)
		out = append(out, checkCgroups())
		if !jobsHaveDevices() {
			out = append(out, checkPCI(pci.System, c.PCIDevices)...)
		}
		out = append(out, checkBatch(ctx)...)
	}
	if c.Hypervisor != "sim" && (isNode || slices.Contains(c.Roles, "frontend")) {
		out = append(out, sandboxFinding(disk.CheckLandlock()))
	}
	lookAtDir(c, say)
	if !database.HasFrontEnd(c.Dir) { // a front end watches its own disk
		out = append(out, space.CheckDisk(c.Dir)...)
	}
	asking.Wait()
	return slices.Concat(out, daemon, doctorSharing(ctx, c), backups, doctorContent(ctx, c))
}

func collectInto(found *[]admin.Finding) func(ok bool, what, fix string) {
	return func(ok bool, what, fix string) {
		if ok {
			fix = ""
		}
		*found = append(*found, admin.Finding{OK: ok, What: what, Fix: fix})
	}
}

// ownDoctor returns Doctor for a front end on the host that has this name.
func ownDoctor(c config.Config, name string) func(context.Context) []admin.Finding {
	return func(ctx context.Context) []admin.Finding {
		found := Doctor(ctx, c)
		for i := range found {
			found[i].Host = name
		}
		return found
	}
}

// lookForTool looks for one of some programs, whose package is in that row of the table of distributions.
func lookForTool(say func(bool, string, string), programs, row string) {
	all := strings.Fields(programs)
	at := slices.IndexFunc(all, func(program string) bool {
		_, err := exec.LookPath(program)
		return err == nil
	})
	say(at >= 0, all[max(at, 0)]+" is installed", distro.Install(row))
}

func lookAtTools(say func(bool, string, string)) {
	lookForTool(say, "qemu-img", "qemu-img")
	lookForTool(say, "prlimit", "prlimit")
}

func lookAtKernel(say func(bool, string, string)) {
	_, err := os.Stat("/dev/net/tun")
	say(err == nil, "the kernel supports TAP devices", "modprobe tun")
	say(linux.CanFilter(), "the kernel has nftables", "modprobe nf_tables")
	if !linux.KernelHasIPv6() {
		say(true, "IPv6 is disabled in the kernel: guests here get only IPv4, also in VPCs with IPv6", "")
	}
}

func lookAtHypervisor(ctx context.Context, say func(bool, string, string)) {
	if libvirt.OnXen() {
		lookForTool(say, "xenstore-read", "xenstore")
		lookForTool(say, "ip", "ip")
		return
	}
	lookForTool(say, distro.Host().Get("qemu-program"), "qemu")
	lookAtKVM(ctx, say)
}

// lookAtKVM knows of a trap: where /dev/kvm is there and libvirt's QEMU can't
// open it, libvirt probes QEMU anew at each start of a guest, for most of a minute.
func lookAtKVM(ctx context.Context, say func(bool, string, string)) {
	info, err := os.Stat("/dev/kvm")
	if errors.Is(err, fs.ErrNotExist) {
		say(true, "there is no /dev/kvm: guests are emulated", "")
		return
	}
	open := err == nil && info.Mode().Perm()&0o006 == 0o006
	if st, ok := sys(info); err == nil && !open && ok {
		open = mayOpen(distro.Host().Get("qemu-user"), st)
	}
	say(open, "libvirt's QEMU user can open /dev/kvm",
		"run chmod 0666 /dev/kvm and "+distro.RestartLibvirt(ctx)+
			"; otherwise each guest takes almost a minute to start")
}

func sys(info fs.FileInfo) (*syscall.Stat_t, bool) {
	if info == nil {
		return nil, false
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	return st, ok
}

// mayOpen reports whether the user may read and write a file, by being in its group.
func mayOpen(name string, st *syscall.Stat_t) bool {
	u, err := user.Lookup(name)
	if err != nil || st.Mode&0o060 != 0o060 {
		return false
	}
	groups, err := u.GroupIds()
	return err == nil && slices.Contains(groups, strconv.Itoa(int(st.Gid)))
}

func lookAtLibvirt(ctx context.Context, c config.Config, say func(bool, string, string), found *[]admin.Finding) {
	scratch, err := os.MkdirTemp("", "eucad-doctor") // a doctor leaves nothing in the patient
	if err != nil {
		say(false, "can create temporary files: "+err.Error(), "check the permissions of "+os.TempDir())
		return
	}
	defer os.RemoveAll(scratch)
	quiet := slog.New(slog.DiscardHandler)
	d, err := libvirt.Open(libvirt.Options{Dir: scratch, Socket: c.Libvirt, Log: quiet})
	if err != nil {
		say(false, "can query libvirt: "+err.Error(), "fix the error shown")
		return
	}
	defer d.Close()
	host, err := d.Host(ctx)
	if err != nil {
		say(false, "libvirtd answers: "+err.Error(), distro.StartLibvirt(ctx))
		return
	}
	say(true, fmt.Sprintf("libvirtd answers: %d CPUs, %d MiB of memory, guests run by %s", host.CPUs,
		host.MemoryMiB, host.Kind), "")
	lookAtFirmware(ctx, d, say)
	switch {
	case host.Warning != "" && libvirt.OnXen():
		say(false, host.Warning, "")
	case host.Warning != "":
		*found = append(*found, emulationFinding(host.Warning, c.Dir, "/dev/kvm"))
	}
}

// emulationFinding is only a note on a trial cloud, and on a host without the KVM device. If an installed host has the
// device and libvirt does not use it, something is broken.
func emulationFinding(warning, dir, device string) admin.Finding {
	_, err := os.Stat(device)
	allowed := errors.Is(err, fs.ErrNotExist) || admin.IsTrial(dir)
	return admin.Finding{OK: allowed, Note: allowed, What: "node: " + warning,
		Fix: "this affects only speed; on a CPU with vmx or svm, load kvm_intel or kvm_amd"}
}

func lookAtDir(c config.Config, say func(bool, string, string)) {
	dir := c.Dir
	for at := dir; c.Hypervisor != "sim" && at != "/" && at != "."; at = filepath.Dir(at) {
		if info, err := os.Stat(at); err == nil && info.Mode().Perm()&0o001 == 0 {
			say(false, "QEMU's user can traverse "+at, "chmod o+x "+at)
		}
	}
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err == nil && fs.Blocks > 0 {
		free := int(fs.Bavail * 100 / fs.Blocks)
		say(free >= hostDiskPercent, fmt.Sprintf("the file system of %s has %d %% free", dir, free),
			"free disk space, or move --dir to a larger file system")
	}
}

// askRunning asks the eucad that runs here what it leaves out, for something is wrong
// with it, and for guests that its plan does not know.
func askRunning(ctx context.Context, dir string) (found []admin.Finding) {
	say := collectInto(&found)
	var troubles []trouble.Trouble
	cl := admin.NewClient(dir)
	if err := cl.Call(ctx, "GET", "/troubles", &troubles); err != nil {
		say(false, "eucad answers in "+dir+": "+err.Error(),
			admin.StartAdvice(dir)+"; if it should be running, see its log (the service's: journalctl -u eucad)")
		return found
	}
	say(true, "eucad runs in "+dir, "")
	for _, t := range troubles {
		found = append(found, admin.TroubleFinding(t))
	}
	var orphans []string
	if err := cl.Call(ctx, "GET", "/orphans", &orphans); err != nil {
		say(false, "eucad can list this host's guests: "+err.Error(), distro.StartLibvirt(ctx))
	}
	if len(orphans) > 0 {
		say(false, fmt.Sprintf("%d guests on this host are unknown to the cloud and were left untouched: %s", len(orphans),
			strings.Join(orphans, ", ")),
			"on the front end: eucad orphan list --long, then eucad orphan adopt ID or eucad orphan remove ID "+
				"(docs/operate/restore.md)")
	}
	return found
}

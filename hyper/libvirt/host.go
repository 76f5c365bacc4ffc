package libvirt

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"

	golibvirt "github.com/digitalocean/go-libvirt"
	"golang.org/x/sys/unix"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/store/base/crash"
	"eucad/store/base/file"
)

// Host reports what the host has; see hyper.Driver.
func (d *Driver) Host(ctx context.Context) (hyper.Host, error) {
	kind, err := d.kind(ctx)
	if err != nil {
		return hyper.Host{}, err
	}
	h, err := d.host(ctx)
	if err != nil {
		return h, err
	}
	h.Kind, h.Warning = kind, d.warning
	h.MachineTypes = d.reportedMachineTypes(ctx)
	d.reportCPU(ctx, &h)
	if err := d.measureExclusive(ctx, &h); err != nil {
		return hyper.Host{}, err
	}
	h.TPM, h.SecureBoot = d.offersTPM(ctx), CheckSecureBoot() == nil
	// libvirt adds up what the kernel shows of NUMA nodes, where memory that
	// was plugged in later may be missing.
	var mem unix.Sysinfo_t
	if err := unix.Sysinfo(&mem); err != nil {
		return hyper.Host{}, fmt.Errorf("measure the host's memory: %w", err)
	}
	total := mem.Totalram * uint64(mem.Unit)
	h.MemoryMiB = int((total - min(total/spareMemory, spareMost)) >> 20)
	return h, nil
}

// host returns the host's CPUs and disk.
func (d *machines) host(ctx context.Context) (hyper.Host, error) {
	h := hyper.Host{Arch: "x86_64"}
	err := d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) error {
		_, _, cpus, _, _, _, _, _, err := l.NodeGetInfo()
		h.CPUs = int(cpus)
		return err
	})
	if err != nil {
		return hyper.Host{}, fmt.Errorf("ask libvirt about the host: %w", err)
	}
	var fs syscall.Statfs_t
	if err := syscall.Statfs(d.dir, &fs); err != nil {
		return hyper.Host{}, fmt.Errorf("measure the file system of %s: %w", d.dir, err)
	}
	h.DiskBytes = file.Room(fs) + usage(d.dir)
	return h, nil
}

// What guests leave the host of its memory, for eucad, libvirt and whoever works
// there: one part in so many, but not more than that.
const (
	spareMemory = 8
	spareMost   = 2 << 30
)

// usage returns the bytes that the machines' files take up.
func usage(dir string) (total int64) {
	files, _ := filepath.Glob(filepath.Join(dir, "*", "*"))
	for _, path := range files {
		var st syscall.Stat_t
		if syscall.Lstat(path, &st) == nil {
			total += st.Blocks * 512
		}
	}
	return total
}

// kind returns "kvm" where that really works, else "qemu". It finds out once.
func (d *Driver) kind(ctx context.Context) (string, error) {
	d.mu.Lock()
	known := d.virt
	d.mu.Unlock()
	if known != "" {
		return known, nil
	}
	if runtime.GOARCH != "amd64" {
		return "", fmt.Errorf("hosts of architecture %s are not supported", runtime.GOARCH)
	}
	why := noKVM()
	if why == "" {
		err := d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) error {
			_, err := l.ConnectGetDomainCapabilities(nil, golibvirt.OptString{"x86_64"}, golibvirt.OptString{"q35"},
				golibvirt.OptString{"kvm"}, 0)
			return err
		})
		if err != nil && !isAnswer(err) {
			return "", fmt.Errorf("ask libvirt for its capabilities: %w", err)
		}
		if err != nil {
			why = "libvirt says: " + err.Error()
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.virt != "" {
		return d.virt, nil
	}
	d.virt = "kvm"
	if why != "" {
		d.virt = "qemu"
		d.warning = "KVM is unavailable, so guests are emulated and slow: " + why + "."
		d.log.Warn("guests are emulated and slow: KVM is unavailable", "err", why)
	}
	return d.virt, nil
}

var virtFlag = regexp.MustCompile(`(?m)^flags\s*:.*\b(vmx|svm)\b`)

// kvmCreateVM is KVM_CREATE_VM of linux/kvm.h.
const kvmCreateVM = 0xae01

// noKVM says why the kernel's KVM doesn't work, or "" when it does. That
// /dev/kvm exists proves nothing: it may be there without a CPU that can.
func noKVM() string {
	info, err := os.ReadFile("/proc/cpuinfo")
	if err != nil || !virtFlag.Match(info) {
		return "the CPU shows neither vmx nor svm (if this is a virtual machine, enable nested virtualisation; " +
			"otherwise enable VT-x or AMD-V in the BIOS)"
	}
	f, err := os.OpenFile("/dev/kvm", os.O_RDWR, 0)
	if err != nil {
		return err.Error() + " (is the module kvm_intel or kvm_amd loaded?)"
	}
	defer f.Close()
	vm, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), kvmCreateVM, 0)
	if errno != 0 {
		return "/dev/kvm cannot create a virtual machine: " + errno.Error()
	}
	unix.Close(int(vm))
	return ""
}

// lend lets QEMU's group read what the machine shares with others: the images
// under its disks, kernels. Nobody else may. The machine's own files are libvirt's
// to give.
func (d *Driver) lend(ctx context.Context, m hyper.Machine) error {
	if err := checkDisksExist(m); err != nil {
		return err
	}
	shared := m.SharedFiles()
	for _, disk := range m.Disks {
		if disk.Epoch == 0 {
			shared = append(shared, disk.Base)
		}
	}
	if err := d.lendSockets(ctx, m); err != nil {
		return err
	}
	for _, path := range shared {
		if path == "" {
			continue
		}
		qemu, err := d.qemuAccount(ctx)
		if err != nil {
			return err
		}
		if may(path, qemu, 4) {
			continue
		}
		crash.Before("lend", path)
		if err := errors.Join(os.Chown(path, -1, int(qemu.gid)), os.Chmod(path, 0o640)); err != nil {
			return fmt.Errorf("let QEMU's group %d read an image: %w", qemu.gid, err)
		}
		crash.After("lend", path)
	}
	return nil
}

// lendSockets lets QEMU's user, and nobody else, connect to the servers of m's disks.
func (d *Driver) lendSockets(ctx context.Context, m hyper.Machine) error {
	served := slices.DeleteFunc(slices.Clone(m.Disks), func(disk hyper.Disk) bool { return disk.Epoch == 0 })
	for _, disk := range append(served, m.Leaving...) {
		qemu, err := d.qemuAccount(ctx)
		if err != nil {
			return err
		}
		if err := os.Chown(disk.Path, int(qemu.uid), int(qemu.gid)); err != nil {
			return fmt.Errorf("let QEMU connect to disk %s: %w", disk.ID, err)
		}
	}
	return nil
}

// explain adds what would mend a start that failed with err, as far as that
// can be seen from here.
func (d *Driver) explain(ctx context.Context, m hyper.Machine, err error) error {
	if !strings.Contains(err.Error(), "ermission denied") {
		return nil
	}
	d.mu.Lock()
	d.qemu = nil // it may be another one since
	d.mu.Unlock()
	qemu, err := d.qemuAccount(ctx)
	if err != nil {
		return nil
	}
	paths := m.SharedFiles()
	for _, disk := range m.Disks {
		if paths = append(paths, disk.Path); disk.Epoch == 0 {
			paths = append(paths, disk.Base)
		}
	}
	for _, path := range paths {
		if path == "" {
			continue
		}
		for dir := filepath.Dir(path); dir != "/"; dir = filepath.Dir(dir) {
			if !may(dir, qemu, 1) {
				return fmt.Errorf("QEMU's user (uid %d) can't search %s: run \"chmod o+x %s\", or use another state "+
					"directory", qemu.uid, dir, dir)
			}
		}
	}
	return explainSELinux()
}

// An account is the user and group that a process runs as.
type account struct{ uid, gid uint32 }

// may says whether a process of the account has the right (4 read, 1 search).
func may(path string, a account, right uint32) bool {
	var st syscall.Stat_t
	if err := syscall.Stat(path, &st); err != nil {
		return false
	}
	switch {
	case a.uid == 0:
		return true
	case st.Uid == a.uid:
		return st.Mode>>6&right != 0
	case st.Gid == a.gid:
		return st.Mode>>3&right != 0
	default:
		return st.Mode&right != 0
	}
}

// qemuAccount returns what libvirt runs QEMU as, from its capabilities; the
// superuser when they don't say.
func (d *Driver) qemuAccount(ctx context.Context) (account, error) {
	d.mu.Lock()
	known := d.qemu
	d.mu.Unlock()
	if known != nil {
		return *known, nil
	}
	caps, err := d.capabilities(ctx)
	if err != nil {
		return account{}, fmt.Errorf("get the QEMU user from libvirt: %w", err)
	}
	a := accountOf(caps)
	d.mu.Lock()
	d.qemu = &a
	d.mu.Unlock()
	return a, nil
}

func accountOf(caps libvirtxml.Caps) (a account) {
	for _, model := range caps.Host.SecModel {
		if model.Name != "dac" {
			continue
		}
		for _, label := range model.Labels {
			if n, _ := fmt.Sscanf(label.Value, "+%d:+%d", &a.uid, &a.gid); n == 2 {
				return a
			}
		}
	}
	return account{}
}

func (d *machines) capabilities(ctx context.Context) (caps libvirtxml.Caps, err error) {
	var text string
	err = d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) (err error) {
		text, err = l.ConnectGetCapabilities()
		return err
	})
	if err == nil {
		err = xml.Unmarshal([]byte(text), &caps)
	}
	return caps, err
}

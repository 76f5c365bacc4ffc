package host

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"eucad/api/admin"
	"eucad/hyper/libvirt"
	"eucad/hyper/selinux"
	"eucad/roles/config"
)

// maxExamples limits the files, guests or denials that one finding names.
const maxExamples = 3

func readLabelling(dir string) (libvirt.Labelling, error) {
	l, err := libvirt.ReadLabelling(filepath.Join(dir, "node"))
	// Disks that have outlived their machines keep levels that other guests can get.
	l.Labels = append(l.Labels,
		selinux.Label{Path: filepath.Join(dir, "node", "volumes"), Type: selinux.Machine, Level: selinux.Nobody})
	return l, err
}

// RepairLabels sets the SELinux labels of a node's files, and returns how many were wrong. Guests may be running.
func RepairLabels(dir string) (int, error) {
	if !selinux.Loaded() {
		return 0, nil
	}
	l, err := readLabelling(dir)
	if err != nil {
		return 0, err
	}
	return selinux.Apply(slices.Concat(l.Labels, l.Unassigned)...)
}

// requireModule installs the module on a node that enforces SELinux and that no eucad setup has prepared, such as a
// diskless one. No guest with a volume could start there.
func requireModule(ctx context.Context, dir string) error {
	if !selinux.Enforcing() || selinux.Loaded() {
		return nil
	}
	if _, err := selinux.Install(ctx, dir); err != nil {
		return fmt.Errorf("%w; SELinux is enforcing, so run eucad setup-selinux here or in the boot image", err)
	}
	return nil
}

// repairLabelsAtStart only logs a failure, because running guests need eucad for their volumes.
func repairLabelsAtStart(dir string) {
	if _, err := RepairLabels(dir); err != nil {
		slog.Warn("cannot set SELinux labels", "err", err)
	}
}

// checkSELinux checks a node's policy module, labels and recent denials.
func checkSELinux(ctx context.Context, c config.Config) []admin.Finding {
	s := selinux.Inspect(c.Dir)
	found := []admin.Finding{moduleFinding(s)}
	if s.Loaded {
		found = slices.Concat(found, labelFindings(c.Dir), booleanFindings(c))
	}
	if s.Enabled {
		found = append(found, denialFinding(ctx))
	}
	for i := range found {
		f := &found[i]
		f.What = "node: " + f.What
		if !s.Enforcing && !f.OK && !f.Skipped { // guests work all the same
			f.OK, f.Note = true, true
		}
	}
	return found
}

func moduleFinding(s selinux.State) admin.Finding {
	const fix = "run eucad setup-selinux, and restart eucad"
	mode := "SELinux is permissive"
	if s.Enforcing {
		mode = "SELinux is enforcing"
	}
	switch {
	case !s.Enabled:
		return admin.Finding{OK: true, What: "SELinux is not enforcing"}
	case s.Current:
		return admin.Finding{OK: true, What: mode + ", and eucad's module is loaded"}
	case s.SitePolicy:
		return admin.Finding{OK: true, What: mode + " with the site's own policy"}
	case s.Loaded:
		return admin.Finding{What: mode + ", and eucad's module is outdated or for another state directory", Fix: fix}
	}
	return admin.Finding{What: mode + ", and eucad's module is missing", Fix: fix}
}

func labelFindings(dir string) []admin.Finding {
	l, err := readLabelling(dir)
	if err != nil {
		return []admin.Finding{{Skipped: true, What: "cannot check SELinux labels: " + err.Error()}}
	}
	var wrong []string
	for _, label := range l.Labels {
		if err := label.Check(); err != nil {
			wrong = append(wrong, err.Error())
		}
	}
	found := []admin.Finding{{OK: true, What: "guests' files have the right SELinux labels"}}
	if len(wrong) > 0 {
		found[0] = admin.Finding{What: "wrong SELinux labels: " + examples(wrong), Fix: "run eucad setup-selinux"}
	}
	if len(l.Unconfined) > 0 {
		found = append(found, admin.Finding{What: "SELinux does not confine " + examples(l.Unconfined),
			Fix: `set security_driver = "selinux" in /etc/libvirt/qemu.conf, restart libvirt, and stop and start them`})
	}
	return found
}

// booleanFindings names the booleans that guests need. They affect the host's other guests, so eucad sets none.
func booleanFindings(c config.Config) (found []admin.Finding) {
	need := func(name, what string) {
		if selinux.BooleanOff(name) {
			found = append(found, admin.Finding{What: "SELinux's policy forbids " + what,
				Fix: "run setsebool -P " + name + " on"})
		}
	}
	if len(c.PCIDevices) > 0 {
		need("virt_use_vfio", "PCI passthrough")
	}
	if _, err := os.Stat("/dev/kvm"); err != nil && !selinux.HasEmulatorDomain() {
		need("virt_use_execmem", "emulated guests")
	}
	return found
}

// denialFinding is only a note, because a denial may be harmless, or its cause already fixed.
func denialFinding(ctx context.Context) admin.Finding {
	denials, err := selinux.Denials(ctx, time.Now().Add(-time.Hour))
	switch {
	case err != nil:
		return admin.Finding{Skipped: true, What: "cannot read SELinux's denials: " + err.Error()}
	case len(denials) == 0:
		return admin.Finding{OK: true, What: "SELinux has denied nothing to eucad, libvirt or guests in the last hour"}
	}
	return admin.Finding{OK: true, Note: true, What: "SELinux denied in the last hour: " + examples(denials),
		Fix: "if guests fail, run eucad setup-selinux; if denials continue, see docs/install/selinux.md"}
}

func examples(all []string) string {
	if len(all) > maxExamples {
		return fmt.Sprintf("%s; and %d more", strings.Join(all[:maxExamples], "; "), len(all)-maxExamples)
	}
	return strings.Join(all, "; ")
}

package host

import (
	"context"
	"errors"

	"eucad/api/admin"
	"eucad/hyper/libvirt"
	"eucad/roles/command/slurm"
	"eucad/roles/config"
	"eucad/roles/node/lend"
)

// openGate tells the batch system's hooks whether this host is a batch node, and returns its gate if so.
func openGate(c config.Config) (libvirt.Gate, error) {
	switch {
	case c.Lend.Batch == nil:
		return nil, lend.HostGate().Disable()
	case libvirt.OnXen():
		return nil, errors.New("--lend-batch needs KVM, because a reclaim cannot end Xen's guests without libvirt")
	}
	return c.Lend.Batch, c.Lend.Batch.Enable(lend.Rebinder{Program: c.Lend.Rebind, Addresses: pciAddresses(c.PCIDevices)})
}

// jobsHaveDevices reports whether this is a batch node whose PCI devices are rightly not bound to vfio-pci.
func jobsHaveDevices() bool {
	g := lend.HostGate()
	return g.Enabled() && g.Job() == ""
}

// checkBatch checks how a batch node is lent and reclaimed.
func checkBatch(ctx context.Context) []admin.Finding {
	g := lend.HostGate()
	if !g.Enabled() {
		return nil
	}
	return slurm.Check(ctx, slurm.Exec, g)
}

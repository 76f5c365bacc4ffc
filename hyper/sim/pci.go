package sim

import (
	"slices"

	"eucad/hyper"
)

// SetMissingPCI replaces the list of PCI devices that the host lacks. It has all others.
func (d *Driver) SetMissingPCI(addresses ...string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.missingPCI = addresses
}

// PCI returns the devices with which a machine last started.
func (d *Driver) PCI(id string) []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if m := d.machines[id]; m != nil {
		return m.PCI
	}
	return nil
}

// checkPCI refuses a start as VFIO would. It holds d.mu.
func (d *Driver) checkPCI(m hyper.Machine) error {
	for _, address := range m.PCI {
		if address == "" || slices.Contains(d.missingPCI, address) {
			return hyper.UnusablePCI(address, "is missing")
		}
		for _, other := range d.machines {
			if other.State == hyper.Running && slices.Contains(other.PCI, address) {
				return hyper.BusyPCI(address)
			}
		}
	}
	return nil
}

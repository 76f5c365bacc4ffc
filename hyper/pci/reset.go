package pci

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
)

func bus(address string) string { return address[:strings.LastIndex(address, ":")+1] }

// resetWith returns all functions on a device's bus if only a reset of that bus resets the device.
func (h Host) resetWith(address string) []string {
	if h.read(devicesDir, address, "reset_method") != "bus" {
		return nil
	}
	return slices.DeleteFunc(h.list(devicesDir), func(a string) bool { return bus(a) != bus(address) })
}

// allowsBusReset is false if the kernel or the operator has ruled that method out. Before 5.15, Linux lists no methods.
func (h Host) allowsBusReset(address string) bool {
	return !h.exists(devicesDir, address, "reset_method") ||
		slices.Contains(strings.Fields(h.read(devicesDir, address, "reset_method")), "bus")
}

// Reset resets a group before a guest gets it. VFIO also tries that, but goes on if it fails. The error is ErrBusy, a
// Problem, or one of opening the group.
func (h Host) Reset(g Group) error {
	// The open groups keep guests out: a reset must never hit one that still runs.
	v, err := h.openVFIO(g.Functions)
	if errors.Is(err, syscall.EBUSY) {
		err = ErrBusy
	}
	if err != nil {
		return fmt.Errorf("open the PCI device %s: %w", g.Device, err)
	}
	defer v.close()
	resetBuses := map[string]bool{}
	others := slices.DeleteFunc(slices.Clone(g.Functions), func(a string) bool { return a == g.Device })
	for _, a := range append([]string{g.Device}, others...) {
		if resetBuses[bus(a)] {
			continue
		}
		err := h.resetFunction(a)
		refused := errors.Is(err, syscall.ENOTTY)
		switch {
		case a != g.Device && Slot(a) == Slot(g.Device) && (refused || errors.Is(err, os.ErrNotExist)):
			continue // a card's other functions, such as a GPU's audio, often have no reset of their own
		case refused && h.allowsBusReset(a): // sysfs resets only a bus with a single function (pci_parent_bus_reset)
			err, resetBuses[bus(a)] = v.hotReset(a), true
		}
		if err != nil {
			return fmt.Errorf("%w: %w", &Problem{Address: a, What: "could not be reset"}, err)
		}
	}
	return nil
}

func (h Host) resetFunction(address string) error {
	f, err := os.OpenFile(h.path(devicesDir, address, "reset"), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.WriteString("1")
	return err
}

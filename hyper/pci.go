package hyper

import (
	"fmt"
	"time"
)

// UnusablePCI returns the permanent error of a start without the device at an address, which may be "" if the machine
// was assigned none. why is a phrase such as "is missing".
func UnusablePCI(address, why string) error {
	if address == "" {
		return fmt.Errorf("%w: %w", ErrInvalid, Refusal("its host no longer has a free PCI device for it"))
	}
	return fmt.Errorf("%w: %w", ErrInvalid, Refusal("the PCI device "+address+" "+why))
}

// BusyPCI returns the error of a start that must wait until another guest has released a device.
func BusyPCI(address string) error { return Refusal("the PCI device " + address + " is still in use") }

// PinTime returns by how much PCI devices can delay a machine's start. QEMU first pins all guest memory for them, which
// takes some hosts 3.5 seconds for each GiB.
func PinTime(memoryMiB, devices int) time.Duration {
	if devices == 0 {
		return 0
	}
	return time.Duration(memoryMiB) * 4 * time.Second / 1024
}

package hyper

import "fmt"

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

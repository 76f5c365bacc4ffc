package link

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// CheckEthernet returns an error unless d can carry Ethernet's ARP and macvlans.
func (d Device) CheckEthernet() error {
	switch d.Type {
	case unix.ARPHRD_ETHER:
		return nil
	case unix.ARPHRD_INFINIBAND:
		return fmt.Errorf("the interface %s is InfiniBand (IPoIB), not Ethernet", d.Name)
	}
	return fmt.Errorf("the interface %s is not Ethernet", d.Name)
}

// Find returns the device of that name in the calling thread's namespace, and whether there is one.
func Find(name string) (Device, bool, error) {
	ns, err := Here()
	if err != nil {
		return Device{}, false, err
	}
	defer ns.Close()
	c, err := ns.Dial()
	if err != nil {
		return Device{}, false, err
	}
	defer c.Close()
	return c.Device(name)
}

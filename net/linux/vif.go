package linux

import (
	"bytes"
	"cmp"
	"fmt"
	"net"

	"eucad/net/fabric"
	"eucad/net/link"
)

// vifMAC is the address that Xen's netback gives the host's end of each interface.
var vifMAC = net.HardwareAddr{0xfe, 0xff, 0xff, 0xff, 0xff, 0xff}

// takeVif brings the port's vif into the router, if there is one on the host: a guest has a new one
// after each reboot. It is down until plug, when its filters stand.
func (r *router) takeVif(p fabric.Port) error {
	d, ok, err := r.f.links.Device(p.Tap)
	if err != nil || !ok {
		return err
	}
	if d.Kind != "" || !bytes.Equal(d.MAC, vifMAC) && !bytes.Equal(d.MAC, routerMAC) {
		return fmt.Errorf("the host has a device %s that is not one of eucad's Xen interfaces", p.Tap)
	}
	r.forget(p.ID)
	if err := r.f.links.Down(d.Index); err != nil { // a network manager may have found it
		return err
	}
	if err := r.f.links.Dress(link.Tap{Name: p.Tap, MTU: cmp.Or(p.MTU, r.f.opt.MTU), MAC: routerMAC}); err != nil {
		return err
	}
	return r.f.links.Move(p.Tap, r.ns)
}

// dropPort takes the device of a port out of service. A vif can't be deleted, and goes when its
// guest lets go of it.
func (r *router) dropPort(name string) error {
	d, ok, err := r.links.Device(name)
	if err != nil || !ok {
		return err
	}
	if !r.f.opt.Vifs && d.Kind == "tun" && d.Carrier {
		return r.detachTap(d)
	}
	if !r.f.opt.Vifs || d.Kind == "veth" { // a veth is that of a load balancer's node
		return r.links.Delete(name)
	}
	return r.links.Down(d.Index)
}

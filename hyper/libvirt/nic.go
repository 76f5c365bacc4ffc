package libvirt

import (
	"context"
	"errors"
	"fmt"
	"slices"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/store/crash"
)

// errHolds says that a guest has yet to let go of an interface.
var errHolds = errors.New("the guest has not let go of its network interface yet")

// setNICs gives a running domain the network interfaces that m has, and takes the others
// away. What the record says may have been interrupted, so the domain is asked.
func (d *machines) setNICs(
	ctx context.Context, r record, m hyper.Machine, dom golibvirt.Domain,
	describe func(...hyper.NIC) []libvirtxml.DomainInterface,
) error {
	have, err := d.nics(ctx, dom)
	if err != nil {
		return err
	}
	for _, n := range m.NICs {
		if !slices.Contains(have, n.MAC) {
			if err := d.changeNIC(ctx, m.ID, "attach", describe(n)[0], func(l *golibvirt.Libvirt, xml string) error {
				return l.DomainAttachDeviceFlags(dom, xml, uint32(golibvirt.DomainDeviceModifyLive))
			}); err != nil {
				return err
			}
		}
	}
	gone := false
	for _, mac := range have {
		if slices.ContainsFunc(m.NICs, func(n hyper.NIC) bool { return n.MAC == mac }) {
			continue
		}
		gone = true
		x := describe(hyper.NIC{MAC: mac})[0]
		if err := d.changeNIC(ctx, m.ID, "detach", x, func(l *golibvirt.Libvirt, xml string) error {
			return l.DomainDetachDeviceFlags(dom, xml, uint32(golibvirt.DomainDeviceModifyLive))
		}); err != nil {
			return err
		}
	}
	if gone { // libvirt only asks the guest
		if have, err = d.nics(ctx, dom); err != nil {
			return err
		}
		if len(have) > len(m.NICs) {
			return fmt.Errorf("machine %s: %w", m.ID, errHolds)
		}
	}
	r.machine.Machine.NICs = m.NICs
	return d.keepMachine(r)
}

// nics returns the MAC addresses of a domain's interfaces.
func (d *machines) nics(ctx context.Context, dom golibvirt.Domain) ([]string, error) {
	x, err := d.devices(ctx, dom)
	if err != nil {
		return nil, err
	}
	var out []string
	for _, n := range x.Interfaces {
		if n.MAC != nil {
			out = append(out, n.MAC.Address)
		}
	}
	return out, nil
}

// devices returns what a domain has now.
func (d *machines) devices(ctx context.Context, dom golibvirt.Domain) (*libvirtxml.DomainDeviceList, error) {
	var text string
	err := d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) (err error) {
		text, err = l.DomainGetXMLDesc(dom, 0)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("describe machine %s: %w", dom.Name, err)
	}
	var x libvirtxml.Domain
	if err := x.Unmarshal(text); err != nil {
		return nil, fmt.Errorf("describe machine %s: %w", dom.Name, err)
	}
	if x.Devices == nil {
		return &libvirtxml.DomainDeviceList{}, nil
	}
	return x.Devices, nil
}

// changeNIC calls do with an interface's XML.
func (d *machines) changeNIC(
	ctx context.Context, id, verb string, x libvirtxml.DomainInterface, do func(*golibvirt.Libvirt, string) error,
) error {
	xml, err := x.Marshal()
	if err != nil {
		return err
	}
	crash.Before(verb+" an interface of", id)
	err = d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) error { return do(l, xml) })
	crash.After(verb+" an interface of", id)
	if err != nil {
		return fmt.Errorf("%s the interface %s of machine %s: %w", verb, x.MAC.Address, id, err)
	}
	return nil
}

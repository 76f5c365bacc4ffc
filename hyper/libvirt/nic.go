package libvirt

import (
	"context"
	"errors"
	"fmt"
	"slices"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/store/base/crash"
)

// errHolds says that a guest has yet to let go of an interface.
var errHolds = errors.New("the guest has not released its network interface yet")

// setNICs gives a running domain the network interfaces that m has, and detaches the others. It
// detaches first, to free ports, and records what it achieved even if some interfaces fail. An
// earlier call may have been interrupted, so it asks the domain what it has.
func (d *machines) setNICs(
	ctx context.Context, r record, m hyper.Machine, dom golibvirt.Domain,
	describe func(...hyper.NIC) []libvirtxml.DomainInterface,
) error {
	have, err := d.nics(ctx, dom)
	if err != nil {
		return err
	}
	unwanted := func(mac string) bool {
		return !slices.ContainsFunc(m.NICs, func(n hyper.NIC) bool { return n.MAC == mac })
	}
	var errs []error
	for _, mac := range have {
		if !unwanted(mac) {
			continue
		}
		x := describe(hyper.NIC{MAC: mac})[0]
		errs = append(errs, d.changeNIC(ctx, m.ID, "detach", x, func(l *golibvirt.Libvirt, xml string) error {
			return l.DomainDetachDeviceFlags(dom, xml, uint32(golibvirt.DomainDeviceModifyLive))
		}))
	}
	if len(errs) > 0 { // libvirt only asks the guest
		if have, err = d.nics(ctx, dom); err != nil {
			return err
		}
	}
	var now []hyper.NIC
	for _, n := range m.NICs {
		var err error
		if !slices.Contains(have, n.MAC) {
			err = d.changeNIC(ctx, m.ID, "attach", describe(n)[0], func(l *golibvirt.Libvirt, xml string) error {
				return l.DomainAttachDeviceFlags(dom, xml, uint32(golibvirt.DomainDeviceModifyLive))
			})
		}
		if errs = append(errs, err); err == nil {
			now = append(now, n)
		}
	}
	for _, mac := range have {
		if unwanted(mac) {
			errs = append(errs, fmt.Errorf("machine %s: %w", m.ID, errHolds))
			now = append(now, hyper.NIC{MAC: mac}) // so that the next Apply looks again
		}
	}
	if !slices.Equal(r.machine.Machine.NICs, now) {
		r.machine.Machine.NICs = now
		errs = append(errs, d.keepMachine(r))
	}
	return errors.Join(errs...)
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
	x, err := d.definition(ctx, dom)
	if err != nil {
		return nil, err
	}
	if x.Devices == nil {
		return &libvirtxml.DomainDeviceList{}, nil
	}
	return x.Devices, nil
}

// definition returns the live definition of a domain.
func (d *machines) definition(ctx context.Context, dom golibvirt.Domain) (*libvirtxml.Domain, error) {
	var text string
	err := d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) (err error) {
		text, err = l.DomainGetXMLDesc(dom, 0)
		return err
	})
	var x libvirtxml.Domain
	if err == nil {
		err = x.Unmarshal(text)
	}
	if err != nil {
		return nil, fmt.Errorf("describe machine %s: %w", dom.Name, err)
	}
	return &x, nil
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

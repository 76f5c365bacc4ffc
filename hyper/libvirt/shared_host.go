package libvirt

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"os"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"
)

// confine keeps a new domain on Options.CPUs. With QEMU, that includes the threads that work for the guest.
func (d *machines) confine(x *libvirtxml.Domain) {
	if len(d.cpus) == 0 {
		return
	}
	x.VCPU.Placement, x.VCPU.CPUSet = "static", d.cpus.String()
	if x.Type != "xen" {
		return
	}
	if x.CPUTune == nil {
		x.CPUTune = &libvirtxml.DomainCPUTune{}
	}
	x.CPUTune.VCPUPin = make([]libvirtxml.DomainCPUTuneVCPUPin, x.VCPU.Value) // libvirt's Xen driver reads only these
	for i := range x.VCPU.Value {
		x.CPUTune.VCPUPin[i] = libvirtxml.DomainCPUTuneVCPUPin{VCPU: i, CPUSet: x.VCPU.CPUSet}
	}
}

// ConfineRunning moves the machines that an earlier process has started to Options.CPUs. They keep running.
func (d *machines) ConfineRunning(ctx context.Context) error {
	if len(d.cpus) == 0 {
		return nil
	}
	running, err := d.domains(ctx)
	errs := []error{err}
	for id, dom := range running {
		if !d.hasRecord(id) {
			continue
		}
		err := d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) error {
			_, _, _, vcpus, _, err := l.DomainGetInfo(dom)
			for i := uint32(0); err == nil && i < uint32(vcpus); i++ {
				err = l.DomainPinVcpu(dom, i, d.cpus.Bitmap())
			}
			if err != nil || OnXen() {
				return err
			}
			return repinQEMU(l, dom, d.cpus)
		})
		if err != nil && !isCode(err, golibvirt.ErrNoDomain) {
			errs = append(errs, fmt.Errorf("move %s to the CPUs %s: %w", id, d.cpus, err))
		}
	}
	return errors.Join(errs...)
}

func (d *machines) hasRecord(id string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.recs[id] != nil
}

// ReservedMiB returns how much of the memory that Host reports is in huge pages, or belongs to running domains that
// are not eucad's.
func (d *Driver) ReservedMiB(ctx context.Context) (int, error) {
	huge, err := hugePagesKiB()
	if err != nil {
		return 0, fmt.Errorf("measure the host's huge pages: %w", err)
	}
	var foreign uint
	err = d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) error {
		all, _, err := l.ConnectListAllDomains(1, golibvirt.ConnectListDomainsActive)
		for _, dom := range all {
			if d.hasRecord(dom.Name) {
				continue
			}
			kib, err := foreignKiB(l, dom)
			if err != nil && !isCode(err, golibvirt.ErrNoDomain) {
				return fmt.Errorf("%s: %w", dom.Name, err)
			}
			foreign += kib
		}
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("measure libvirt's other domains: %w", err)
	}
	return int((huge + foreign) >> 10), nil
}

// ReservedMiB returns 0, because Host counts only the memory that Xen has left.
func (x *Xen) ReservedMiB(context.Context) (int, error) { return 0, nil }

// foreignKiB returns the most memory that a domain can take outside huge pages, or 0 if it is eucad's.
func foreignKiB(l *golibvirt.Libvirt, dom golibvirt.Domain) (uint, error) {
	text, err := l.DomainGetXMLDesc(dom, 0)
	if err != nil || strings.Contains(text, metadataURI) {
		return 0, err
	}
	var x struct { // not libvirtxml.Domain, which refuses devices that it does not know
		KiB       uint      `xml:"memory"`
		HugePages *struct{} `xml:"memoryBacking>hugepages"`
	}
	if err := xml.Unmarshal([]byte(text), &x); err != nil || x.HugePages != nil {
		return 0, err
	}
	return x.KiB, nil
}

// hugePagesKiB returns the size of the pools of all page sizes.
func hugePagesKiB() (kib uint, err error) {
	info, err := os.ReadFile("/proc/meminfo")
	if _, rest, ok := strings.Cut(string(info), "\nHugetlb:"); ok {
		_, err = fmt.Sscan(rest, &kib)
	}
	return kib, err
}

package libvirt

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/hyper/selinux"
	"eucad/store/base/file"
)

// The driver chooses each guest's SELinux level. libvirt would choose one only while it starts QEMU, which must
// connect to its labelled sockets at once. A machine keeps its level until it is removed, because its files have it.

const selinuxModel = "selinux"

// confine gives a domain that is about to start a level, and labels its files.
func (d *Driver) confine(ctx context.Context, x *libvirtxml.Domain, m hyper.Machine) error {
	if !selinux.Loaded() {
		return nil
	}
	caps, err := d.capabilities(ctx)
	if err != nil {
		return err
	}
	level := selinux.Everyone
	if domain := guestDomain(caps, x.Type); domain != "" {
		taken, err := d.unrecordedLevels(ctx)
		if err != nil {
			return err
		}
		level = d.reserveLevel(m.ID, taken)
		setSecLabels(x, domain, level)
	}
	if err := d.keepLevel(m.ID, level); err != nil {
		return err
	}
	if m.TPM { // to close it to other guests before libvirt manufactures the TPM
		dir := d.swtpmDir(m)
		if err := errors.Join(file.MakeDir(filepath.Dir(dir), 0o711), file.MakeDir(dir, 0o711)); err != nil {
			return err
		}
	}
	return d.label(runningLabels(d.machineDir(m.ID), m, level)...)
}

// confineRunning labels the files of a running domain. eucad may have recreated its sockets, and libvirt has chosen
// its level if it started without the module.
func (d *Driver) confineRunning(ctx context.Context, m hyper.Machine, dom golibvirt.Domain) error {
	if !selinux.Loaded() {
		return nil
	}
	x, err := d.definition(ctx, dom)
	if isCode(err, golibvirt.ErrNoDomain) {
		return nil
	}
	if err != nil {
		return err
	}
	level := levelOf(x)
	if r := d.record(m.ID).machine; r.Level != level && r.Machine.UUID != "" { // adopt replaces a lost record
		if err := d.keepLevel(m.ID, level); err != nil { // a full disk must not cut the guest off from its volumes
			d.log.Warn("cannot record a guest's SELinux level", "instance", m.ID, "err", err)
		}
	}
	return d.label(runningLabels(d.machineDir(m.ID), m, level)...)
}

// labelForGuest lets only the QEMU of dom use a socket or a directory.
func (d *Driver) labelForGuest(ctx context.Context, dom golibvirt.Domain, path string) error {
	if !selinux.Loaded() {
		return nil
	}
	x, err := d.definition(ctx, dom)
	if err != nil {
		return err
	}
	return d.label(selinux.Label{Path: path, Type: selinux.Image, Level: levelOf(x)})
}

// label sets labels. On a permissive host, guests run without them.
func (d *Driver) label(labels ...selinux.Label) error {
	_, err := selinux.Apply(labels...)
	if err != nil && !selinux.Enforcing() {
		d.log.Warn("cannot set SELinux labels", "err", err)
		return nil
	}
	return err
}

func (d *Driver) keepLevel(id string, level selinux.Level) error {
	r := d.record(id)
	r.machine.Level = level
	return d.keepMachine(r)
}

// reserveLevel returns a level that no other machine has and that is not taken: if possible, the machine's last one.
func (d *Driver) reserveLevel(id string, taken map[selinux.Level]bool) selinux.Level {
	d.mu.Lock()
	defer d.mu.Unlock()
	for other, r := range d.recs {
		if other != id {
			taken[r.machine.Level] = true
		}
	}
	level := &d.recs[id].machine.Level
	if *level == "" || *level == selinux.Everyone || taken[*level] {
		*level = selinux.NewLevel(taken)
	}
	return *level
}

// unrecordedLevels returns the levels of running domains that no record has, such as those of the host's own guests.
func (d *Driver) unrecordedLevels(ctx context.Context) (map[selinux.Level]bool, error) {
	var all []golibvirt.Domain
	err := d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) (err error) {
		all, _, err = l.ConnectListAllDomains(1, golibvirt.ConnectListDomainsActive)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list the SELinux levels in use: %w", err)
	}
	levels := map[selinux.Level]bool{}
	for _, dom := range all {
		if d.record(dom.Name).machine.Level != "" {
			continue
		}
		if x, err := d.definition(ctx, dom); err == nil {
			levels[levelOf(x)] = true
		} else if !isCode(err, golibvirt.ErrNoDomain) {
			return nil, err
		}
	}
	return levels, nil
}

// guestDomain returns the context of guests of a kind up to their level, or "" if libvirt does not use SELinux.
func guestDomain(caps libvirtxml.Caps, kind string) string {
	for _, model := range caps.Host.SecModel {
		for _, label := range model.Labels {
			if model.Name == selinuxModel && label.Type == kind {
				_, level := selinux.Split(label.Value)
				return strings.TrimSuffix(label.Value, string(level))
			}
		}
	}
	return ""
}

func levelOf(x *libvirtxml.Domain) selinux.Level {
	for _, l := range x.SecLabel {
		if _, level := selinux.Split(l.Label); l.Model == selinuxModel && level != "" {
			return level
		}
	}
	return selinux.Everyone
}

func setSecLabels(x *libvirtxml.Domain, domain string, level selinux.Level) {
	x.SecLabel = []libvirtxml.DomainSecLabel{
		{Type: "static", Model: selinuxModel, Relabel: "yes", Label: domain + string(level)}}
	for _, disk := range x.Devices.Disks {
		if disk.ReadOnly != nil && disk.Source.File != nil { // libvirt would let all guests read it, even a seed
			disk.Source.File.SecLabel = []libvirtxml.DomainDeviceSecLabel{{Model: selinuxModel, Relabel: "no"}}
		}
	}
}

// explainSELinux returns advice for a start that was denied, if SELinux can be the cause.
func explainSELinux() error {
	switch {
	case !selinux.Enforcing():
		return nil
	case !selinux.Loaded():
		return errors.New("SELinux is enforcing without eucad's module: run eucad doctor on the node for the fix")
	}
	return errors.New("SELinux is enforcing: run eucad doctor on the node to see what it has denied")
}
